package io.sluicemq.api.auth;

/** An operation on exchanges and queues that a user can be granted, as in RabbitMQ's access control. */
public enum Permission {
    /** Declare and delete exchanges and queues. */
    CONFIGURE("configure"),
    /** Publish to an exchange or address; use a queue or exchange as a binding's destination. */
    WRITE("write"),
    /** Consume from or purge a queue; use an exchange as a binding's source; subscribe to a topic. */
    READ("read");

    private final String label;

    Permission(String label) {
        this.label = label;
    }

    public String label() {
        return label;
    }
}
