package io.sluicemq.broker.queue.index;

/**
 * The state that a returned message keeps while it waits among the scheduled ones for the end of its redelivery delay.
 *
 * @param sequence its sequence number in its priority level, which is valid only until the level is renumbered
 * @param failedAtMillis when its delay began, on the queue's clock, or {@link #FIXED_DELAY}
 * @param deliveryCount a value of {@link PagedDeliveryCounts}
 */
public record DelayedRedelivery(long sequence, long failedAtMillis, int deliveryCount) {
    /** In place of a time: its consumer has chosen the delay, so a changed back-off does not apply. */
    public static final long FIXED_DELAY = -1;
}
