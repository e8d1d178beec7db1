package io.sluicemq.server;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.rabbitmq.client.Channel;
import com.rabbitmq.client.Connection;
import com.rabbitmq.client.ConnectionFactory;
import com.rabbitmq.client.MessageProperties;
import io.sluicemq.management.AdminSocketClient;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.server.StandbyProcess.Consent;
import io.sluicemq.testkit.TestCertificates;
import java.io.PrintWriter;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
class StandbyIT {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    private final PrintWriter out = new PrintWriter(System.out, true);

    @TempDir
    Path directory;

    @Test
    void shouldSwitchThereAsPlannedAndBackAfterALoss() throws Exception {
        try (var first = new ServerSocket(0); var second = new ServerSocket(0)) {
            configure("a", first.getLocalPort(), second.getLocalPort());
            configure("b", second.getLocalPort(), first.getLocalPort());
        }
        try (SluiceMQ a = serve("a"); StandbyProcess b = standby("b")) {
            assertThat(publish(a, 100)).isEqualTo(100);
            awaitCopy(b);
            assertThat(promote("b", Consent.LOSSLESS)).isEqualTo(1);
            publish(a, 5);
            assertThat(AdminSocketClient.request(data("a"), "POST", "/api/fence", ApiJson.object()).status())
                    .isEqualTo(200);
            assertThatThrownBy(() -> publish(a, 1)).isInstanceOf(java.io.IOException.class);
            await().atMost(TIMEOUT).until(() -> b.standby().status().orElseThrow().isFinal());
            assertThat(promote("b", Consent.LOSSLESS)).isZero();
        }
        try (SluiceMQ a = serve("a")) {
            assertThatThrownBy(() -> publish(a, 1)).isInstanceOf(java.io.IOException.class);
        }
        try (SluiceMQ b = serve("b")) {
            assertThat(publish(b, 1)).isEqualTo(106);
            try (StandbyProcess a = standby("a")) {
                awaitCopy(a);
                assertThat(AdminSocketClient.request(data("b"), "GET", "/api/overview", null).json().has("standby"))
                        .isTrue();
            }
            assertThat(data("a").resolve("former-site-1")).doesNotExist();
            publish(b, 3);
        }
        assertThatThrownBy(() -> serve("a")).isInstanceOf(StartupException.class);
        assertThat(promote("a", Consent.ACCEPT_LOSS)).isZero();
        try (SluiceMQ a = serve("a"); StandbyProcess b = standby("b")) {
            assertThat(publish(a, 0)).isEqualTo(106);
            awaitCopy(b);
        }
        Path export = directory.resolve("export");
        assertThat(UnreplicatedExport.run(data("b").resolve("former-site-1"), export, out, out)).isZero();
        assertThat(Files.readAllLines(export.resolve("1-orders.jsonl")))
                .filteredOn(line -> !line.startsWith("{\"body\"")).hasSize(3);

        Path segment = data("b").resolve("standby/log/0000000000000000.log");
        byte[] bytes = Files.readAllBytes(segment);
        bytes[50_000] ^= 1;
        Files.write(segment, bytes);
        assertThat(promote("b", Consent.ACCEPT_LOSS)).isEqualTo(1);
        assertThat(segment).hasBinaryContent(bytes);
    }

    @Test
    void shouldFollowAClusterOverTlsAndSwitchFromIt() throws Exception {
        TestCertificates certificates = TestCertificates.in(directory);
        String tls = "tls: {certificate: '%s', key: '%s', ca: '%s'}"
                .formatted(certificates.certificate("server"), certificates.key("server"),
                        certificates.certificate("ca"));
        List<ServerSocket> reserved = new ArrayList<>();
        while (reserved.size() < 9) {
            reserved.add(new ServerSocket(0));
        }
        Object[] ports = reserved.stream().map(ServerSocket::getLocalPort).toArray();
        String node = "{host: 127.0.0.1, port: %d, transfer-port: %d, forward-port: %d}";
        String nodes = ("nodes: {x: " + node + ", y: " + node + "}").formatted(ports);
        configure("x", "standby: {port: %d, %s}\ncluster: {node: x, election-timeout: 3s, %s}".formatted(ports[6], tls,
                nodes));
        configure("y", "standby: {port: %d, %s}\ncluster: {node: y, election-timeout: 3s, %s}".formatted(ports[7], tls,
                nodes));
        configure("b", "standby: {port: %d, %s, sources: ['127.0.0.1:%d', '127.0.0.1:%d']}"
                .formatted(ports[8], tls, ports[6], ports[7]));
        for (ServerSocket socket : reserved) {
            socket.close();
        }
        try (SluiceMQ x = serve("x"); SluiceMQ y = serve("y"); StandbyProcess b = standby("b")) {
            x.cluster().orElseThrow().init();
            awaitCopy(b);
            publish(x, 40);
            x.cluster().orElseThrow().transfer("y");
            awaitCopy(b);
            await().atMost(TIMEOUT).ignoreExceptions().until(() -> publish(y, 0) == 40);
            publish(y, 2);
            assertThat(AdminSocketClient.request(data("y"), "POST", "/api/fence", ApiJson.object()).status())
                    .isEqualTo(200);
            await().atMost(TIMEOUT).until(() -> b.standby().status().orElseThrow().isFinal());
            await().atMost(TIMEOUT).until(
                    () -> AdminSocketClient.request(data("x"), "GET", "/health/ready", null).status() == 503);
            assertThat(promote("b", Consent.LOSSLESS)).isZero();
        }
        try (SluiceMQ b = serve("b")) {
            assertThat(publish(b, 0)).isEqualTo(42);
        }
    }

    private void configure(String site, int port, int source) throws Exception {
        configure(site, "standby: {port: %d, sources: ['127.0.0.1:%d']}".formatted(port, source));
    }

    private void configure(String site, String keys) throws Exception {
        Files.writeString(directory.resolve(site + ".yaml"), """
                data: '%s'
                io-threads: 1
                listeners: {amqp: {port: 0}}
                http: {enabled: false}
                storage: {segment-size: 1MiB}
                %s
                """.formatted(data(site), keys));
    }

    private Path data(String site) {
        return directory.resolve(site);
    }

    private SluiceMQ serve(String site) {
        return SluiceMQ.builder().config(directory.resolve(site + ".yaml")).start();
    }

    private StandbyProcess standby(String site) throws Exception {
        return StandbyProcess.start(
                new ServeOptions(directory.resolve(site + ".yaml"), null, null, null, null, List.of(), Map.of()));
    }

    private int promote(String site, Consent consent) {
        return StandbyProcess.promote(data(site), consent, false, out, out);
    }

    private static void awaitCopy(StandbyProcess process) {
        long now = System.currentTimeMillis();
        await().atMost(TIMEOUT)
                .until(() -> process.standby().status().filter(each -> each.recoveryPointMillis() > now).isPresent());
        process.standby().copyNow().join();
    }

    /** Returns the queue's length. A hundred messages fill several segments. */
    private static int publish(SluiceMQ broker, int count) throws Exception {
        ConnectionFactory factory = new ConnectionFactory();
        factory.setPort(broker.amqpPort());
        factory.setAutomaticRecoveryEnabled(false);
        try (Connection connection = factory.newConnection()) {
            Channel channel = connection.createChannel();
            channel.queueDeclare("orders", true, false, false, null);
            channel.confirmSelect();
            for (int i = 0; i < count; i++) {
                channel.basicPublish("", "orders", MessageProperties.PERSISTENT_BASIC,
                        "x".repeat(30_000).getBytes(UTF_8));
            }
            channel.waitForConfirmsOrDie(TIMEOUT.toMillis());
            return channel.queueDeclarePassive("orders").getMessageCount();
        }
    }
}
