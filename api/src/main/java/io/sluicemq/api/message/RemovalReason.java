package io.sluicemq.api.message;

import java.util.Locale;

/**
 * Why a message left a queue. Except for {@link #CORRUPT}, each reason is an acknowledgement, a request or a policy that
 * the user chose. A dead-lettered message is counted under its cause. {@code docs/reference/message-removal.md} lists
 * them all.
 */
public enum RemovalReason {
    /** A consumer, a linked broker or an operator's get or move acknowledged the message. */
    ACKNOWLEDGED,
    /** The message was dispatched to a consumer that asked for pre-settled deliveries. */
    AUTO_ACKNOWLEDGED,
    REJECTED,
    DELIVERY_LIMIT,
    EXPIRED,
    LENGTH_LIMIT,
    /** The ring policy of the address or of its slow-consumer settings evicted the message. */
    RING,
    /** The queue's own selector did not match the message. */
    FILTERED,
    /** A newer message with the same key replaced the message in a last-value queue. */
    REPLACED,
    PURGED,
    QUEUE_DELETED,
    /** The message's journal record was quarantined. */
    CORRUPT;

    public static RemovalReason of(DeadLetterEvent.Reason reason) {
        return switch (reason) {
            case REJECTED, POISONED -> REJECTED;
            case EXPIRED -> EXPIRED;
            case MAX_LENGTH -> LENGTH_LIMIT;
            case DELIVERY_LIMIT -> DELIVERY_LIMIT;
        };
    }

    /** Returns the name used in metrics and the HTTP API, such as {@code length-limit}. */
    public String label() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
