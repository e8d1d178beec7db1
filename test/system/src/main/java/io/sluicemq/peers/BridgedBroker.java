package io.sluicemq.peers;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.sluicemq.api.link.LinkStatus;
import io.sluicemq.server.InternalBroker;
import io.sluicemq.testkit.TestDeadline;
import jakarta.jms.JMSContext;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.function.Consumer;
import org.apache.qpid.jms.JmsConnectionFactory;

/** An embedded SluiceMQ with one entry that points to the peer, and a JMS connection to each broker. */
final class BridgedBroker implements AutoCloseable {

    /** Differs from the link's user, because brokers validate the user-id of a message. */
    static final String USER = "app";

    final InternalBroker broker;
    final JMSContext local;
    final JMSContext remote;

    private final Path config;

    /** @param keys YAML keys of the entry, in flow style */
    BridgedBroker(PeerBroker peer, String list, String password, String keys) throws IOException {
        config = Files.writeString(Files.createTempFile("sluicemq-link", ".yaml"), """
                limits: {max-message-size: 2MiB}
                users: [{name: app, password: app}]
                %s: [{name: peer, urls: ["amqp://127.0.0.1:%d"], user: guest, password: %s, max-retry-interval: 500ms, %s}]
                """.formatted(list, peer.port(), password,
                peer.protocol().isEmpty() ? keys : "protocol: " + peer.protocol() + ", " + keys));
        broker = InternalBroker.builder().config(config).port(0).ioThreads(1).start();
        local = connect(broker.amqpPort(), USER);
        remote = connect(peer.port(), "guest");
        local.start();
        remote.start();
    }

    private static JMSContext connect(int port, String user) {
        String options = "?jms.populateJMSXUserID=true&jms.prefetchPolicy.all=5";
        return new JmsConnectionFactory(user, user, "amqp://127.0.0.1:" + port + options).createContext();
    }

    LinkStatus status() {
        return broker.links().getFirst();
    }

    String describe() {
        try {
            return status().toString();
        } catch (IllegalStateException stopped) {
            return stopped.toString();
        }
    }

    void awaitStatus(Consumer<LinkStatus> assertion) {
        await().pollDelay(Duration.ZERO).atMost(TestDeadline.DURATION).untilAsserted(() -> assertion.accept(status()));
    }

    @Override
    public void close() throws IOException {
        try (broker; remote; local) {
            Files.delete(config);
        }
        assertThat(broker.failedTasks()).as("internal errors").isZero();
    }
}
