package io.sluicemq.broker.queue.entry;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * The scan position of a filtering consumer or browser in each priority level, plus the messages requeued before that
 * position. It lets the consumer examine each message once, in order. Owned by the queue's loop.
 */
public final class ConsumerCursor {

    /** With more requeued messages in a level, the cursor rewinds to the first of them. */
    private static final int MAX_REQUEUED = 1024;
    /** A queue with more levels has a lower limit for each. */
    private static final int JMS_LEVELS = 10;

    private long[] positions = {};

    /** See {@link #lowerOnRewind}. */
    private long[] scannedBefore = positions;
    /** Sequence numbers requeued before the position, by level; elements may be null. */
    private final List<CompactLongIntMap> requeued = new ArrayList<>(0);
    /** The level for which it awaits a journal read; negative if none. */
    private int readLevel = -1;
    /** Serial number of the last read made for this consumer. */
    private long lastRead;
    /** Size of its next read, in messages. */
    private int batch = MIN_BATCH;

    public static final int MIN_BATCH = 16;

    /** Whether the scan budget ran out, so that it continues in a later loop iteration. */
    private boolean yielded;
    /** The matching work that its last turn paid for and that it has not used yet. */
    private long prepaidCost;

    public int readLevel() {
        return readLevel;
    }

    public void setReadLevel(int readLevel) {
        this.readLevel = readLevel;
    }

    public long lastRead() {
        return lastRead;
    }

    public void setLastRead(long lastRead) {
        this.lastRead = lastRead;
    }

    public int batch() {
        return batch;
    }

    public void setBatch(int batch) {
        this.batch = batch;
    }

    public boolean yielded() {
        return yielded;
    }

    public void setYielded(boolean yielded) {
        this.yielded = yielded;
    }

    public long prepaidCost() {
        return prepaidCost;
    }

    public void setPrepaidCost(long prepaidCost) {
        this.prepaidCost = prepaidCost;
    }

    public boolean awaitsRead() {
        return readLevel >= 0;
    }

    /** Returns the sequence number below which only requeued messages can match. */
    public long position(int level) {
        return level < positions.length ? positions[level] : 0;
    }

    /** Returns the lowest requeued sequence number; {@link Long#MAX_VALUE} if none. */
    public long firstRequeued(int level) {
        CompactLongIntMap sequences = level < requeued.size() ? requeued.get(level) : null;
        return sequences == null ? Long.MAX_VALUE : sequences.firstKey();
    }

    /** Returns the lowest sequence number not yet scanned. */
    public long next(int level) {
        return Math.min(position(level), firstRequeued(level));
    }

    /** Marks this message, and all earlier ones that were not requeued, as scanned. */
    public void markScanned(int level, long sequence) {
        if (sequence >= position(level)) {
            advanceTo(level, sequence + 1);
        } else if (level < requeued.size() && requeued.get(level) != null) {
            requeued.get(level).remove(sequence);
        }
    }

    public void advanceTo(int level, long sequence) {
        if (level >= positions.length) {
            positions = Arrays.copyOf(positions, level + 1);
        }
        positions[level] = Math.max(positions[level], sequence);
    }

    /** Marks all messages below a sequence number as scanned, and returns how many numbers that skips. */
    public long skipTo(int level, long sequence) {
        long skipped = Math.max(0, sequence - position(level));
        for (; firstRequeued(level) < sequence; skipped++) {
            requeued.get(level).remove(firstRequeued(level));
        }
        advanceTo(level, sequence);
        return skipped;
    }

    /** Returns whether everything below each level's end has been scanned. */
    public boolean hasReached(long[] ends) {
        for (int level = 0; level < ends.length; level++) {
            if (next(level) < ends[level]) {
                return false;
            }
        }
        return true;
    }

    /** Lowers the caller's position of a level whenever a message before it must be examined again. */
    public void lowerOnRewind(long[] scanned) {
        scannedBefore = scanned;
    }

    /** Continues at these positions, none of which may be after a message that must still be examined. */
    public void moveTo(long[] next) {
        positions = next;
        requeued.clear();
    }

    public void onRequeued(int level, long sequence) {
        if (level < scannedBefore.length) {
            scannedBefore[level] = Math.min(scannedBefore[level], sequence);
        }
        if (sequence >= position(level)) {
            return;
        }
        while (requeued.size() <= level) {
            requeued.add(null);
        }
        CompactLongIntMap sequences = requeued.get(level);
        if (sequences == null) {
            sequences = new CompactLongIntMap();
            requeued.set(level, sequences);
        }
        sequences.put(sequence, 0);
        if (sequences.size() > MAX_REQUEUED / Math.ceilDiv(requeued.size(), JMS_LEVELS)) {
            positions[level] = sequences.firstKey();
            sequences.clear();
        }
    }

    public void reset() {
        moveTo(new long[0]);
        Arrays.fill(scannedBefore, 0);
    }
}
