package io.sluicemq.interop.management;

import static org.assertj.core.api.Assertions.assertThat;

import com.rabbitmq.client.Channel;
import io.sluicemq.server.InternalBroker;
import io.sluicemq.testkit.TestDeadline;
import jakarta.jms.Connection;
import jakarta.jms.ConnectionFactory;
import jakarta.jms.JMSException;
import jakarta.jms.Message;
import jakarta.jms.MessageConsumer;
import jakarta.jms.Session;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import org.apache.activemq.ActiveMQConnectionFactory;
import org.apache.activemq.artemis.jms.client.ActiveMQJMSConnectionFactory;
import org.apache.qpid.jms.JmsConnectionFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/** Starts a broker for each test, with a user for each admin role, and closes the test's clients before it. */
abstract class ManagedBroker {

    static final String PASSWORD = "secret";

    private static final String CONFIGURATION = """
            storage: {segment-size: 4MiB}
            virtual-hosts: [/, other]
            address-settings:
              - {match: small, max-size-messages: 1, address-full-policy: block}
            users:
              - {name: operator, password: secret, role: operator}
              - {name: monitor, password: secret, role: monitor}
              - {name: app, password: secret}
              - {name: peer, password: secret, link: true}
              - name: limited
                password: secret
                role: operator
                permissions: [{virtual-host: /, configure: ['own.#'], write: ['own.#'], read: ['own.#']}]
            """;

    enum Client {
        OPENWIRE,
        CORE,
        AMQP_1_0
    }

    private final Deque<AutoCloseable> clients = new ArrayDeque<>();
    private Path directory;
    InternalBroker broker;

    @BeforeEach
    void start(@TempDir Path temporary) throws Exception {
        directory = temporary;
        Path file = Files.writeString(directory.resolve("sluicemq.yaml"), CONFIGURATION);
        broker = InternalBroker.builder().config(file).port(0).ioThreads(2).data(directory.resolve("data")).start();
    }

    @AfterEach
    void stop() throws Exception {
        try (InternalBroker running = broker) {
            while (!clients.isEmpty()) {
                clients.pop().close();
            }
            assertThat(running.failedTasks()).isZero();
        }
    }

    void restart() throws Exception {
        stop();
        start(directory);
    }

    String url() {
        return "tcp://127.0.0.1:" + broker.amqpPort();
    }

    Connection connect(Client client, String user) throws JMSException {
        ConnectionFactory factory = switch (client) {
            case OPENWIRE -> new ActiveMQConnectionFactory(url() + "?jms.alwaysSyncSend=true");
            case CORE -> new ActiveMQJMSConnectionFactory(url());
            case AMQP_1_0 -> new JmsConnectionFactory("amqp://127.0.0.1:" + broker.amqpPort());
        };
        return connect(factory, user);
    }

    Connection connect(ConnectionFactory factory, String user) throws JMSException {
        if (factory instanceof AutoCloseable closeable) {
            clients.push(closeable);
        }
        Connection connection = factory.createConnection(user, PASSWORD);
        clients.push(connection);
        connection.start();
        return connection;
    }

    Session session(Client client, String user) throws JMSException {
        return connect(client, user).createSession(false, Session.AUTO_ACKNOWLEDGE);
    }

    Channel channel(String user, String virtualHost) throws Exception {
        var factory = new com.rabbitmq.client.ConnectionFactory();
        factory.setUri(broker.amqpUri(user, PASSWORD, virtualHost));
        var connection = factory.newConnection();
        clients.push(connection::abort);
        return connection.createChannel();
    }

    static Message next(MessageConsumer consumer) throws JMSException {
        Message message = consumer.receive(TestDeadline.MILLIS);
        assertThat(message).as("the next message").isNotNull();
        return message;
    }
}
