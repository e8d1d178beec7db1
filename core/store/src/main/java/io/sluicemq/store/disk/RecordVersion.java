package io.sluicemq.store.disk;

/**
 * A set of journal and checkpoint record formats. A release that adds a record type, or a field that older builds
 * cannot skip, adds a version.
 */
public enum RecordVersion {
    /** The version of release 0.1.0. Lower numbers belong to development builds. */
    V4(4);

    public static final RecordVersion CURRENT = V4;

    /** A build reads and writes every version from this one to {@link #CURRENT}. */
    public static final RecordVersion OLDEST = V4;

    private final int number;

    RecordVersion(int number) {
        this.number = number;
    }

    /** The number that operators see and nodes exchange. */
    public int number() {
        return number;
    }
}
