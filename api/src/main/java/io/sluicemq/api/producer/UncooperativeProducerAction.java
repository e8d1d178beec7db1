package io.sluicemq.api.producer;

/** The action taken when a blocked producer keeps publishing beyond its connection's limit for parked publishes. */
public enum UncooperativeProducerAction {
    /** {@link #PAUSE}, unless that would delay other traffic. The producer's blocked publishes are then rejected. */
    AUTO,
    /** Read from its connection only as capacity becomes available. */
    PAUSE,
    CLOSE_CHANNEL
}
