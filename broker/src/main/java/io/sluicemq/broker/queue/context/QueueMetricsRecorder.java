package io.sluicemq.broker.queue.context;

import io.sluicemq.api.message.DeadLetterEvent;
import io.sluicemq.api.message.RemovalReason;

/** Records queue activity in the broker's metrics. Called on the queue's loop. */
public interface QueueMetricsRecorder {

    void onDelivered(boolean redelivered);

    void onDequeued(RemovalReason reason, long messages);

    /** Counts and audits work that the queue refused because of a limit. */
    void onLimitExceeded(String details);

    /** Logs that a consumer skips messages that exceed its limit. */
    void onSkipped(String queue, String connection, String limit);

    /** Counts a message that was dropped instead of dead-lettered. */
    void onDropped(DeadLetterEvent.Reason reason);

    /** Counts a new message dropped by the address-full policy. */
    void onDroppedByPolicy();

    void onPagedOut(long bytes);

    /** Adds signed changes to the gauges. */
    void addCounts(int consumers, int ready, int unsettled);

    void addScheduled(int delta);
}
