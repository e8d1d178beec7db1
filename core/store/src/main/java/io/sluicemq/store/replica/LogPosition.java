package io.sluicemq.store.replica;

/** The term and index of an entry in the consensus log. */
public record LogPosition(long term, long index) {
    /** Precedes all entries. */
    public static final LogPosition NONE = new LogPosition(0, -1);
}
