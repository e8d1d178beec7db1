package io.sluicemq.api.message;

/**
 * Marks the copy that a history saves of a message when it leaves a queue.
 *
 * @param tag connects the copy to the event of its removal
 * @param enqueuedMillis when the message entered that queue, in epoch milliseconds
 * @param failedDeliveries the delivery count to restore, or {@link #NOT_DELIVERED}
 */
public record SavedCopy(long tag, long enqueuedMillis, int failedDeliveries) {
    public static final int ENCODED_BYTES = 2 * Long.BYTES + Integer.BYTES;
    public static final int NOT_DELIVERED = -1;
}
