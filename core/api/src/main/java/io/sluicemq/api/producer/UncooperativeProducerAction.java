package io.sluicemq.api.producer;

/** The action taken when a blocked producer keeps publishing beyond its connection's limit for parked publishes. */
public enum UncooperativeProducerAction {
    /** Read from its connection only as capacity becomes available. */
    PAUSE,
    /** {@link #PAUSE}, unless that would delay other traffic. The producer's further blocked publishes are then rejected. */
    REJECT,
    CLOSE_CHANNEL
}
