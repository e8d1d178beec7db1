package io.sluicemq.api.topology;

/** An operation of a client or an operator on a named queue. Each {@link QueueKind} states who may perform it. */
public enum QueueOperation {
    /** Create the queue, or declare it again. */
    DECLARE("declaring"),
    /** Learn its definition, depth and bindings, as a passive declaration does. */
    INSPECT("inspecting"),
    /** Add or remove a binding to it. */
    BIND("binding"),
    /** Send a message to its name: as a producer, in a reply, as a dead letter, by a divert, a move or a replay. */
    PUBLISH("publishing"),
    /** Return a dead letter that came from it. */
    RETRY("retrying dead letters"),
    CONSUME("consuming"),
    GET("getting single messages (basic.get)"),
    /** Read its messages without removing them. */
    BROWSE("browsing"),
    /** Let a bridge or federation take its messages. */
    TRANSFER("links that take its messages"),
    /** Read or replay the history of its messages. */
    TRACE("tracing"),
    /** Move or delete chosen messages. */
    REMOVE("moving or deleting messages"),
    PURGE("purging"),
    /** Pause its deliveries, or lock it against other connections. */
    SUSPEND("pausing or locking"),
    DELETE("deleting");

    private final String label;

    QueueOperation(String label) {
        this.label = label;
    }

    /** Returns the operation as an error message names it. */
    public String label() {
        return label;
    }
}
