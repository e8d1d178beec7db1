package io.sluicemq.interop.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.sluicemq.interop.contract.CoreClient;
import io.sluicemq.server.SluiceMQ;
import jakarta.jms.Connection;
import jakarta.jms.JMSException;
import jakarta.jms.Message;
import jakarta.jms.MessageConsumer;
import jakarta.jms.Session;
import jakarta.jms.TextMessage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.io.TempDir;

/** A broker for each test, and JMS connections to it. */
abstract class CoreTestBase {
    static final String USER = "guest";
    static final long TIMEOUT_MILLIS = 15_000;

    final List<AutoCloseable> resources = new ArrayList<>();

    @TempDir
    Path directory;

    SluiceMQ server;

    private String settings = "";

    void start(String yaml) throws IOException {
        settings = yaml;
        listen(0);
    }

    private void listen(int port) throws IOException {
        Path file = Files.writeString(directory.resolve("sluicemq.yaml"), "storage: {segment-size: 4MiB}\n" + settings);
        server = SluiceMQ.builder().config(file).port(port).data(directory.resolve("data")).start();
    }

    void restart() throws IOException {
        int port = server.amqpPort();
        server.close();
        listen(port);
    }

    /** The connection must have no consumers. */
    void restartAndReconnect(Connection connection) throws Exception {
        Session witness = connection.createSession();
        witness.createConsumer(witness.createQueue("witness"));
        restart();
        await().until(() -> server.counters().consumers() == 1);
        connection.createSession().close(); // waits until the client has restored all sessions
    }

    @AfterEach
    void stop() throws Exception {
        try (SluiceMQ stopped = server) {
            stopped.addressSettings(List.of());
            for (AutoCloseable resource : resources.reversed()) {
                resource.close();
            }
            assertThat(stopped.failedTasks()).isZero();
        }
    }

    Connection connect(CoreClient client, Map<String, Object> properties) throws Exception {
        Connection connection = client.connect(server.amqpPort(), USER, USER, properties);
        resources.add(connection);
        return connection;
    }

    Session session(CoreClient client, Map<String, Object> properties) throws Exception {
        Connection connection = connect(client, properties);
        connection.start();
        return connection.createSession(false, Session.AUTO_ACKNOWLEDGE);
    }

    static String receive(MessageConsumer consumer) throws JMSException {
        Message message = consumer.receive(TIMEOUT_MILLIS);
        assertThat(message).isNotNull();
        return ((TextMessage) message).getText();
    }
}
