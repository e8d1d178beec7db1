package io.sluicemq.api.message;

/**
 * The queues of a message's address that it is routed to besides those that its exchange selects. The address is the
 * routing key for the default exchange and {@code amq.topic}, and otherwise the name of the exchange.
 */
public enum AddressScope {
    NONE,
    /** One anycast queue. For the default exchange, it replaces the queue that has the address's name. */
    ANYCAST,
    /** The subscriptions of a topic that has the name of the exchange. */
    MULTICAST,
    BOTH,

    /** The queue of retained messages, where the message replaces its topic's value, or deletes it if it is empty. */
    RETAINED;

    public static AddressScope of(boolean anycast, boolean multicast) {
        return anycast ? (multicast ? BOTH : ANYCAST) : (multicast ? MULTICAST : NONE);
    }

    public boolean includesAnycast() {
        return this == ANYCAST || this == BOTH;
    }

    public boolean includesMulticast() {
        return this == MULTICAST || this == BOTH;
    }
}
