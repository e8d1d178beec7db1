package io.sluicemq.store.disk;

/**
 * A set of journal and checkpoint record formats. A build reads every version up to {@link #CURRENT}. A release that
 * adds a record type, or a field that older builds cannot skip, adds a version.
 */
public enum RecordVersion {
    V1,
    /** Adds chunked bodies, declared addresses, paused queues, queue ownership and MQTT sessions. */
    V2,
    /** Adds the extension fields of a message. This is the version of the first release. */
    V3;

    public static final RecordVersion CURRENT = V3;

    /** The oldest version that this build can write, and so the oldest that another cluster member must read. */
    public static final RecordVersion OLDEST_WRITABLE = V3;

    /** The number that operators see and nodes exchange, from 1. */
    public int number() {
        return ordinal() + 1;
    }
}
