package io.sluicemq.broker.journal;

import io.sluicemq.api.DeadLetterEvent;
import java.util.List;

/**
 * Marks a message that has left its queue, and that recovery must dead-letter instead of delivering it. Queue updates
 * and checkpoints store the mark in place of the count of failed deliveries, as one of the highest values.
 */
public final class DeadLetterMark {

    /** The order is part of the on-disk format. */
    private static final List<DeadLetterEvent.Reason> REASONS = List.of(
            DeadLetterEvent.Reason.REJECTED, DeadLetterEvent.Reason.EXPIRED, DeadLetterEvent.Reason.MAX_LENGTH,
            DeadLetterEvent.Reason.DELIVERY_LIMIT, DeadLetterEvent.Reason.POISONED);

    private DeadLetterMark() {}

    public static int encode(DeadLetterEvent.Reason reason) {
        return Integer.MAX_VALUE - REASONS.indexOf(reason);
    }

    /** Returns null if the value is a count of failed deliveries. */
    public static DeadLetterEvent.Reason decode(int value) {
        return value > Integer.MAX_VALUE - REASONS.size() ? REASONS.get(Integer.MAX_VALUE - value) : null;
    }
}
