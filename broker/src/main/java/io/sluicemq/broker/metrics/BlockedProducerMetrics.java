package io.sluicemq.broker.metrics;

import io.sluicemq.base.Histogram;
import io.sluicemq.base.HistogramData;
import io.sluicemq.base.LoopOwned;

/** Counts one loop's producers blocked on an account, with messages or for credit. Owned by that loop. */
@LoopOwned
public final class BlockedProducerMetrics {

    private final Histogram durationNanos = Histogram.ofWaitTimes();
    private long current;
    private long total;

    public void onBlocked() {
        current++;
        total++;
    }

    public void onUnblocked(long blockedNanos) {
        current--;
        durationNanos.record(blockedNanos);
    }

    public long current() {
        return current;
    }

    public long total() {
        return total;
    }

    /** The durations of completed waits. */
    public HistogramData durationNanos() {
        return durationNanos.snapshot();
    }
}
