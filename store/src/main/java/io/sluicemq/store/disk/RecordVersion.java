package io.sluicemq.store.disk;

/**
 * A set of journal and checkpoint record formats. A build reads every version up to {@link #CURRENT}. A release that
 * adds a record type, or a field that older builds cannot skip, adds a version.
 */
public enum RecordVersion {
    V1,
    V2;

    public static final RecordVersion CURRENT = V2;

    /** The number that operators see and nodes exchange, from 1. */
    public int number() {
        return ordinal() + 1;
    }

    /** Explains to a client why a feature that needs this version is not available yet. */
    public String refusal(String feature) {
        return "cannot store " + feature + " until all cluster members can read record version " + number()
                + "; complete the upgrade";
    }
}
