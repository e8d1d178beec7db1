package io.sluicemq.broker.queue;

import io.sluicemq.base.LoopOwned;

/** Counts messages dropped by the {@code cycle} policy for a periodic log line. Each drop is reported once. */
@LoopOwned
final class Cycled {

    private long messages;
    private long bytes;
    private long sinceNanos;
    /** Drops since the queue was last seen empty: the extra capacity that would have avoided them. */
    private long lackedMessages;
    private long lackedBytes;

    /** The drops since the previous report, the first of which happened at {@code sinceNanos}. */
    record Report(long messages, long bytes, long sinceNanos, long lackedMessages, long lackedBytes) {}

    void dropped(long count, long theirBytes, long nowNanos) {
        if (messages == 0) {
            sinceNanos = nowNanos;
        }
        messages += count;
        bytes += theirBytes;
        lackedMessages += count;
        lackedBytes += theirBytes;
    }

    /** Returns and resets the unreported drops; null if there are none or the interval has not elapsed. */
    Report take(long nowNanos, long intervalNanos) {
        if (messages == 0 || nowNanos - sinceNanos < intervalNanos) {
            return null;
        }
        Report report = new Report(messages, bytes, sinceNanos, lackedMessages, lackedBytes);
        messages = 0;
        bytes = 0;
        return report;
    }

    void emptied() {
        if (messages == 0) {
            lackedMessages = 0;
            lackedBytes = 0;
        }
    }
}
