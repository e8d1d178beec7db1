package io.sluicemq.broker.queue.slowconsumer;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.observe.metrics.SlowConsumerReporter;
import io.sluicemq.broker.queue.pending.QueueState;
import java.util.concurrent.TimeUnit;

/** Counts messages dropped by the {@code cycle} policy for a periodic log line. Each drop is reported once. */
@LoopOwned
final class RingDropCounter {

    private long messages;
    private long bytes;
    private long sinceNanos;
    /** Drops since the queue was last seen empty: the extra capacity that would have avoided them. */
    private long shortfallMessages;
    private long shortfallBytes;

    void onDropped(long count, long sizeBytes, long nowNanos) {
        if (messages == 0) {
            sinceNanos = nowNanos;
        }
        messages += count;
        bytes += sizeBytes;
        shortfallMessages += count;
        shortfallBytes += sizeBytes;
    }

    /** Reports and resets the unreported drops, unless there are none or the interval has not elapsed. */
    void report(QueueState queue, SlowConsumerReporter listener, long nowNanos, long intervalNanos) {
        if (messages > 0 && nowNanos - sinceNanos >= intervalNanos) {
            long sinceMillis = TimeUnit.NANOSECONDS.toMillis(nowNanos - sinceNanos);
            listener.onRingDrops(queue.toString(), messages, bytes, sinceMillis, shortfallMessages, shortfallBytes);
            messages = 0;
            bytes = 0;
        }
    }

    void onQueueEmpty() {
        if (messages == 0) {
            shortfallMessages = 0;
            shortfallBytes = 0;
        }
    }
}
