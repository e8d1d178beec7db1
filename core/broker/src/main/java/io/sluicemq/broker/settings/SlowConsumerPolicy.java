package io.sluicemq.broker.settings;

/** The action taken when a slow consumer is detected. */
public enum SlowConsumerPolicy {
    /** Disconnect the consumer and delete its private subscription queue. */
    DELETE,
    /** Limit the queue and drop its oldest messages. */
    CYCLE,
    /** Block the queue's producers until the consumer catches up. */
    FLOW,
    /** Only report the consumer. */
    NOTIFY
}
