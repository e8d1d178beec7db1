package io.sluicemq.broker.memory;

import io.sluicemq.broker.queue.Queue;
import java.util.Collection;

/**
 * The queues that use the most message memory, for the memory alarm's log line. Immutable.
 *
 * @param ready describes the queue with the most ready bytes in memory; null if there is none
 * @param unsettled describes the queue with the most unacknowledged messages; null if there is none
 */
record LargestQueueReport(String ready, long readyBytes, String unsettled, int unsettledMessages) {

    static final LargestQueueReport NONE = new LargestQueueReport(null, 0, null, 0);

    /** Call on the loop that owns the queues. */
    static LargestQueueReport of(Collection<Queue> queues) {
        Queue ready = null;
        Queue unsettled = null;
        for (Queue queue : queues) {
            if (queue.ready() > 0 && (ready == null || queue.residentBytes() > ready.residentBytes())) {
                ready = queue;
            }
            if (queue.unsettled() > 0 && (unsettled == null || queue.unsettled() > unsettled.unsettled())) {
                unsettled = queue;
            }
        }
        return new LargestQueueReport(
                ready == null
                        ? null
                        : ready + " (" + ready.ready() + " messages, " + (ready.residentBytes() >> 20)
                                + " MiB, consumers: " + ready.status().consumers() + ")",
                ready == null ? 0 : ready.residentBytes(),
                unsettled == null ? null : unsettled + " (" + unsettled.unsettled() + " messages)",
                unsettled == null ? 0 : unsettled.unsettled());
    }

    LargestQueueReport merge(LargestQueueReport other) {
        boolean keepReady = ready != null && (other.ready == null || readyBytes >= other.readyBytes);
        boolean keepUnsettled = unsettledMessages >= other.unsettledMessages;
        return new LargestQueueReport(
                keepReady ? ready : other.ready,
                keepReady ? readyBytes : other.readyBytes,
                keepUnsettled ? unsettled : other.unsettled,
                keepUnsettled ? unsettledMessages : other.unsettledMessages);
    }

    /** A suffix for the log line; may be empty. */
    String describe() {
        String text = ready == null ? "" : "; most ready messages: " + ready;
        return unsettled == null ? text : text + "; most unacknowledged messages: " + unsettled;
    }
}
