package io.sluicemq.store;

import java.nio.ByteBuffer;

/**
 * A batch of records from a segment being compacted. Event loops may call {@link #keep} concurrently for different
 * records; one of them then calls {@link #complete}.
 */
public final class CompactionRecordBatch {

    /** A record at its current position, with at most the first MiB of its little-endian payload. */
    public record Candidate(long position, int type, ByteBuffer payload) {}

    private final Candidate[] records;
    private final boolean[] kept;
    private final Runnable wake;
    private volatile boolean completed;

    CompactionRecordBatch(java.util.List<Candidate> records, Runnable wake) {
        this.records = records.toArray(Candidate[]::new);
        this.kept = new boolean[this.records.length];
        this.wake = wake;
    }

    public int size() {
        return records.length;
    }

    public Candidate get(int index) {
        return records[index];
    }

    /** Marks a record as live. */
    public void keep(int index) {
        kept[index] = true;
    }

    /** Reverses {@link #keep} for a record that must stay where it is. */
    public void skip(int index) {
        kept[index] = false;
    }

    /** Completes the batch. All {@link #keep} calls must happen before this call. */
    public void complete() {
        completed = true;
        wake.run();
    }

    boolean isComplete() {
        return completed;
    }

    boolean isKept(int index) {
        return kept[index];
    }
}
