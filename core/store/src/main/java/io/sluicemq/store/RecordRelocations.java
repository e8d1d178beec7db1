package io.sluicemq.store;

/** The old and new positions of a batch of records copied by compaction. */
public final class RecordRelocations {

    private final long[] from;
    private final long[] to;
    private final int[] payloadBytes;
    private final int size;
    private final Runnable wake;
    private volatile boolean applied;

    RecordRelocations(long[] from, long[] to, int[] payloadBytes, int size, Runnable wake) {
        this.from = from;
        this.to = to;
        this.payloadBytes = payloadBytes;
        this.size = size;
        this.wake = wake;
    }

    public int size() {
        return size;
    }

    public long from(int index) {
        return from[index];
    }

    public long to(int index) {
        return to[index];
    }

    /** The original payload size, excluding the relocation prefix. */
    public int payloadBytes(int index) {
        return payloadBytes[index];
    }

    /** Signals that the old positions are no longer referenced. */
    public void markApplied() {
        applied = true;
        wake.run();
    }

    boolean isApplied() {
        return applied;
    }
}
