package io.sluicemq.peers;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.nio.file.Files;
import java.nio.file.Path;

/** The RabbitMQ that {@code test/run rabbitmq-links} installs. Tests are skipped without it. */
final class InstalledRabbitMq {

    private static final Path BIN =
            Path.of(System.getProperty("user.home"), ".cache", "sluicemq-peers", "rabbitmq-4.2", "bin");

    private InstalledRabbitMq() {}

    /** @param protocol see {@link PeerBroker#protocol} */
    static PeerBroker start(String protocol) throws Exception {
        assumeTrue(Files.exists(BIN), "test/run rabbitmq-links installs RabbitMQ");
        RabbitMqPeer peer = new RabbitMqPeer("classic", protocol);
        try {
            peer.start(BIN);
            return peer;
        } catch (Exception e) {
            peer.stop();
            throw e;
        }
    }
}
