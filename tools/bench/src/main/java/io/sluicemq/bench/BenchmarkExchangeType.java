package io.sluicemq.bench;

/** The exchange through which a benchmark publishes. */
public enum BenchmarkExchangeType {
    /** The default exchange; each message goes to one queue. */
    DIRECT,
    /** A dedicated fanout exchange; each message goes to every queue. */
    FANOUT,
    /** A dedicated topic exchange; every queue is bound to the same topic. */
    TOPIC;

    /** Returns the number of deliveries per published message. */
    int copies(int queues) {
        return this == DIRECT ? 1 : queues;
    }
}
