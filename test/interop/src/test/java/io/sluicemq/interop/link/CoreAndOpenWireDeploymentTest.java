package io.sluicemq.interop.link;

import static io.sluicemq.testkit.MetricsAssertions.awaitMetrics;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.server.InternalBroker;
import io.sluicemq.testkit.TestCertificates;
import io.sluicemq.testkit.TestDeadline;
import jakarta.jms.Connection;
import jakarta.jms.ConnectionFactory;
import jakarta.jms.Message;
import jakarta.jms.MessageConsumer;
import jakarta.jms.MessageProducer;
import jakarta.jms.Queue;
import jakarta.jms.Session;
import jakarta.jms.TextMessage;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.URLConnection;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.List;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.apache.activemq.ActiveMQSslConnectionFactory;
import org.apache.activemq.artemis.jms.client.ActiveMQConnectionFactory;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Core and OpenWire clients across a bridge, over TLS and in the management API. */
@Tag("full")
class CoreAndOpenWireDeploymentTest extends LinkedBrokers {

    private static final String BLOCKED = "\"waiting\":[{";
    private static final String LARGE = "x".repeat(300_000);

    @ParameterizedTest
    @CsvSource({"Core, Core", "Core, OpenWire", "OpenWire, Core", "OpenWire, OpenWire"})
    void shouldRequestAndReplyAcrossABridge(String clientProtocol, String serverProtocol) throws Exception {
        Node b = start("b", "").declare("requests");
        Node a = start("a", entry("bridges", b.port(), "queues: [requests]")).declare("requests");
        Session client = session(plain(clientProtocol, a.port()));
        Session server = session(plain(serverProtocol, b.port()));
        Queue replyTo = client.createTemporaryQueue();
        MessageConsumer replies = client.createConsumer(replyTo);
        MessageConsumer requests = server.createConsumer(server.createQueue("requests"));

        for (String body : List.of("small", LARGE)) {
            Message sent = client.createTextMessage(body);
            sent.setJMSReplyTo(replyTo);
            sent.setJMSCorrelationID("order-1");
            sent.setIntProperty("quantity", 3);
            client.createProducer(client.createQueue("requests")).send(sent);

            Message request = expect(requests, body);
            assertThat(request.getObjectProperty("quantity")).isEqualTo(3);
            Message reply = server.createTextMessage(body);
            reply.setJMSCorrelationID(request.getJMSCorrelationID());
            server.createProducer(request.getJMSReplyTo()).send(reply);

            assertThat(expect(replies, body).getJMSCorrelationID()).isEqualTo("order-1");
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"Core", "OpenWire"})
    void shouldReportABlockedTlsProducer(String protocol) throws Exception {
        TestCertificates certificates = TestCertificates.in(directory);
        Path config = Files.writeString(directory.resolve("broker.yaml"), """
                listeners: {amqp: {port: 0}, amqps: {port: 0, tls: {certificate: '%s', key: '%s'}}}
                address-settings: [{match: orders, max-size-messages: 1, address-full-policy: block}]
                """.formatted(certificates.certificate("server"), certificates.key("server")));
        InternalBroker broker = closing(InternalBroker.builder().config(config).httpPort(0).start());
        ConnectionFactory factory = secure(protocol, broker.port("amqps"), certificates.trustStore());
        Session sending = session(factory);
        Queue orders = sending.createQueue("orders");
        MessageConsumer consumer = session(factory).createConsumer(orders);
        MessageProducer producer = sending.createProducer(orders);
        producer.send(sending.createTextMessage("first"));
        FutureTask<Void> blocked = new FutureTask<>(() -> {
            producer.send(sending.createTextMessage(LARGE));
            return null;
        });
        Thread.ofPlatform().daemon().start(blocked);

        eventually(() -> assertThat(get(broker, "/api/why"))
                .contains("orders", BLOCKED));
        String connections = get(broker, "/api/connections");
        awaitMetrics(path -> get(broker, path), metrics -> assertThat(metrics.lines()).contains(
                "sluicemq_connections{protocol=\"" + protocol + "\"} 2.0",
                "sluicemq_consumers{protocol=\"" + protocol + "\"} 1.0",
                "sluicemq_producers_blocked 1.0"));
        expect(consumer, "first");
        expect(consumer, LARGE);
        blocked.get(TestDeadline.MILLIS, TimeUnit.MILLISECONDS);

        assertThat(connections).contains("\"protocol\":\"" + protocol + "\"", "\"state\":\"flow\"",
                "\"blocked_by\":\"capacity in 'orders' (max-size-messages 1)\"");
        eventually(() -> assertThat(get(broker, "/api/why")).doesNotContain(BLOCKED));
        assertThat(get(broker, "/api/why/history"))
                .contains("\"name\":\"orders\"", "\"reason\":\"max-size-messages 1\"", "1 consumer");
    }

    private ConnectionFactory plain(String protocol, int port) {
        String url = "tcp://127.0.0.1:" + port;
        return protocol.equals("Core")
                ? closing(new ActiveMQConnectionFactory(url))
                : new org.apache.activemq.ActiveMQConnectionFactory(url);
    }

    private ConnectionFactory secure(String protocol, int port, Path trustStore) throws Exception {
        if (protocol.equals("Core")) {
            return closing(new ActiveMQConnectionFactory("tcp://localhost:" + port + "?sslEnabled=true&trustStorePath="
                    + trustStore + "&trustStorePassword=" + TestCertificates.PASSWORD));
        }
        ActiveMQSslConnectionFactory factory = new ActiveMQSslConnectionFactory("ssl://localhost:" + port);
        factory.setTrustStore(trustStore.toString());
        factory.setTrustStorePassword(TestCertificates.PASSWORD);
        return factory;
    }

    private Session session(ConnectionFactory factory) throws Exception {
        Connection connection = closing(factory.createConnection("guest", "guest"));
        connection.start();
        return connection.createSession(false, Session.AUTO_ACKNOWLEDGE);
    }

    private static Message expect(MessageConsumer consumer, String body) throws Exception {
        Message message = consumer.receive(TestDeadline.MILLIS);
        assertThat(message).isInstanceOf(TextMessage.class);
        assertThat(((TextMessage) message).getText()).isEqualTo(body);
        return message;
    }

    private static String get(InternalBroker broker, String path) throws IOException {
        URLConnection request = URI.create(broker.httpUri().orElseThrow()).resolve(path).toURL().openConnection();
        request.setRequestProperty(
                "Authorization", "Basic " + Base64.getEncoder().encodeToString("guest:guest".getBytes(UTF_8)));
        try (InputStream body = request.getInputStream()) {
            return new String(body.readAllBytes(), UTF_8);
        }
    }
}
