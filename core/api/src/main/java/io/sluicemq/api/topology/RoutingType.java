package io.sluicemq.api.topology;

import java.util.Locale;

/** How an address distributes a message among its queues. */
public enum RoutingType {
    /** One of the queues whose filter matches receives the message. */
    ANYCAST,
    /** Every queue whose filter matches receives the message. */
    MULTICAST;

    /** Returns the name that the configuration and the HTTP API use. */
    public String label() {
        return name().toLowerCase(Locale.ROOT);
    }
}
