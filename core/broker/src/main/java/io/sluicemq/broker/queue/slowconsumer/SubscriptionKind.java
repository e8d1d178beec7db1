package io.sluicemq.broker.queue.slowconsumer;

/** Whether a queue is a topic subscription, and its lifetime. */
public enum SubscriptionKind {
    /** An ordinary queue. */
    NONE,
    /** Deleted with its connection or last consumer, or after a period without use. */
    TRANSIENT,
    /** Kept while no consumer is attached. */
    DURABLE
}
