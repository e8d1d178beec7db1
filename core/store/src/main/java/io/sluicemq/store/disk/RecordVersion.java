package io.sluicemq.store.disk;

/**
 * A set of journal and checkpoint record formats. A release that adds a record type, or a field that older builds
 * cannot skip, adds a version.
 */
public enum RecordVersion {
    /** The version of the first release. */
    V3(3);

    public static final RecordVersion CURRENT = V3;

    /** A build reads and writes every version from this one to {@link #CURRENT}. */
    public static final RecordVersion OLDEST = V3;

    private final int number;

    RecordVersion(int number) {
        this.number = number;
    }

    /** The number that operators see and nodes exchange. */
    public int number() {
        return number;
    }
}
