package io.sluicemq.api.auth;

import java.util.Locale;

/** An operation on exchanges and queues that a user can be granted, as in RabbitMQ's access control. */
public enum Permission {
    /** Declare and delete exchanges and queues. */
    CONFIGURE,
    /** Publish to an exchange or address; use a queue or exchange as a binding's destination. */
    WRITE,
    /** Consume from or purge a queue; use an exchange as a binding's source; subscribe to a topic. */
    READ;

    public String label() {
        return name().toLowerCase(Locale.ROOT);
    }
}
