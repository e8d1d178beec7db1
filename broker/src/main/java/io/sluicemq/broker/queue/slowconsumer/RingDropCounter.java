package io.sluicemq.broker.queue.slowconsumer;

import io.sluicemq.base.LoopOwned;
import org.jspecify.annotations.Nullable;

/** Counts messages dropped by the {@code cycle} policy for a periodic log line. Each drop is reported once. */
@LoopOwned
final class RingDropCounter {

    private long messages;
    private long bytes;
    private long sinceNanos;
    /** Drops since the queue was last seen empty: the extra capacity that would have avoided them. */
    private long shortfallMessages;
    private long shortfallBytes;

    /** The drops since the previous report, the first of which happened at {@code sinceNanos}. */
    record DropReport(long messages, long bytes, long sinceNanos, long shortfallMessages, long shortfallBytes) {}

    void onDropped(long count, long sizeBytes, long nowNanos) {
        if (messages == 0) {
            sinceNanos = nowNanos;
        }
        messages += count;
        bytes += sizeBytes;
        shortfallMessages += count;
        shortfallBytes += sizeBytes;
    }

    /** Returns and resets the unreported drops; null if there are none or the interval has not elapsed. */
    @Nullable DropReport take(long nowNanos, long intervalNanos) {
        if (messages == 0 || nowNanos - sinceNanos < intervalNanos) {
            return null;
        }
        DropReport report = new DropReport(messages, bytes, sinceNanos, shortfallMessages, shortfallBytes);
        messages = 0;
        bytes = 0;
        return report;
    }

    void onQueueEmpty() {
        if (messages == 0) {
            shortfallMessages = 0;
            shortfallBytes = 0;
        }
    }
}
