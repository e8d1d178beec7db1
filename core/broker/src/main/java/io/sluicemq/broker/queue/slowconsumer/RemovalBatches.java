package io.sluicemq.broker.queue.slowconsumer;

import io.sluicemq.base.LoopOwned;

/**
 * Measures the rate of a reader over its own period, because one that acknowledges in batches removes nothing in between.
 * The period is the time between the starts of the last two batches.
 */
@LoopOwned
final class RemovalBatches {

    /** A reader has stalled if it misses its next batch by a whole period. */
    private static final int MAX_PERIODS = 2;

    private final long batchNanos;
    private long startNanos;
    private long periodNanos;
    private long removedBefore;
    private long removed;

    /**
     * @param batchNanos how long after its start a removal still belongs to a batch
     * @param removed the queue's total of removed messages
     */
    RemovalBatches(long batchNanos, long nowNanos, long removed) {
        this.batchNanos = batchNanos;
        this.startNanos = nowNanos;
        this.removedBefore = removed;
        this.removed = removed;
    }

    boolean hasSampled(long total) {
        return total == removed;
    }

    /** Records a total that has changed. */
    void sample(long nowNanos, long total) {
        if (nowNanos - startNanos >= batchNanos) {
            periodNanos = nowNanos - startNanos;
            startNanos = nowNanos;
            removedBefore = removed;
        }
        removed = total;
    }

    /** Returns whether the reader has removed nothing for a duration, and has also missed its next batch. */
    boolean hasStalledFor(long nanos, long nowNanos) {
        return nowNanos - startNanos >= Math.max(nanos, MAX_PERIODS * periodNanos);
    }

    /** Returns how many messages the reader is expected to remove within a duration. */
    double expectedWithin(long nanos, long nowNanos) {
        return nowNanos - startNanos < MAX_PERIODS * periodNanos
                ? (double) (removed - removedBefore) * nanos / periodNanos
                : 0;
    }
}
