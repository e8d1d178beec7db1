package io.sluicemq.api.diagnosis;

/** The effect of an unhealthy flow on its messages. The most serious symptom comes first. */
public enum Symptom {
    /** Messages leave without being consumed, and are not kept. */
    DISCARDED,
    /** Publishes wait or are refused. */
    BLOCKED,
    /** The same messages are delivered again and again. */
    CIRCLING,
    /** Messages leave for a dead-letter queue. */
    DEAD_LETTERED,
    /** Messages wait. */
    ACCUMULATING,
    /** Messages reach no queue. */
    UNROUTED
}
