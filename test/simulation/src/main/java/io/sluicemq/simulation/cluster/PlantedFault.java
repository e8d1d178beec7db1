package io.sluicemq.simulation.cluster;

/** A deliberate defect that the history checker must detect. */
public enum PlantedFault {
    NONE,
    /** The journal's writes return before they are committed. */
    EARLY_CONFIRM,
    /** Every committed entry counts, whatever its epoch, term and sequence number. */
    NO_APPLY_RULE,
    /** Deliveries do not wait for replication. */
    EARLY_DELIVERY
}
