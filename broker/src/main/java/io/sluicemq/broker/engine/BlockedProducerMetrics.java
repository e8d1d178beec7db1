package io.sluicemq.broker.engine;

import io.sluicemq.base.Histogram;
import io.sluicemq.base.HistogramData;
import io.sluicemq.base.LoopOwned;

/** Counts one loop's producers blocked on an account, with messages or for credit. Owned by that loop. */
@LoopOwned
final class BlockedProducerMetrics {

    private final Histogram durationNanos = Histogram.ofWaits();
    private long current;
    private long total;

    void onBlocked() {
        current++;
        total++;
    }

    void onUnblocked(long blockedNanos) {
        current--;
        durationNanos.record(blockedNanos);
    }

    long current() {
        return current;
    }

    long total() {
        return total;
    }

    /** The durations of completed waits. */
    HistogramData durationNanos() {
        return durationNanos.snapshot();
    }
}
