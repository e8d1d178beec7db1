package io.sluicemq.campaign;

import java.net.URI;

/** The target of a test or campaign: an embedded SluiceMQ or any external broker. Thread-safe. */
public sealed interface BrokerUnderTest extends AutoCloseable permits EmbeddedBroker, ExternalBroker {

    String host();

    int port();

    String user();

    String password();

    String virtualHost();

    /** The broker's URI without credentials. */
    default String describe() {
        return "amqp://" + host() + ":" + port();
    }

    @Override
    void close();

    /** Returns the broker at {@code uri}, or starts an embedded one if it is null or blank. */
    static BrokerUnderTest at(String uri) {
        if (uri == null || uri.isBlank()) {
            return EmbeddedBroker.start();
        }
        return ExternalBroker.at(URI.create(uri));
    }
}
