package io.sluicemq.broker.queue.index;

import io.sluicemq.broker.queue.entry.CompactLongIntMap;
import org.jspecify.annotations.Nullable;

/**
 * One message in an {@link IndexBlock}.
 *
 * @param sequence its sequence number in its priority level or, if it is scheduled, its order of arrival
 * @param location a journal position, optionally flagged {@link PagedIndex#TRANSIENT}
 * @param expiresAtMillis in a stream, the time of the append
 * @param level 0 unless it is scheduled, as is {@code notBeforeMillis}
 * @param deliveryCount a value of {@link PagedDeliveryCounts}, or {@link CompactLongIntMap#ABSENT}
 * @param redelivery null unless it is scheduled because of a redelivery delay
 */
public record IndexEntry(
        long sequence, long location, int portion, int headerBytes, int bodyBytes, long expiresAtMillis, int level,
        long notBeforeMillis, int deliveryCount, @Nullable DelayedRedelivery redelivery) {

    /** Creates an entry that is not in a redelivery delay. */
    public IndexEntry(long sequence, long location, int portion, int headerBytes, int bodyBytes, long expiresAtMillis,
            int level, long notBeforeMillis, int deliveryCount) {
        this(sequence, location, portion, headerBytes, bodyBytes, expiresAtMillis, level, notBeforeMillis,
                deliveryCount, null);
    }

    /** Creates an entry without a delivery count. */
    public IndexEntry(long sequence, long location, int portion, int headerBytes, int bodyBytes, long expiresAtMillis,
            int level, long notBeforeMillis) {
        this(sequence, location, portion, headerBytes, bodyBytes, expiresAtMillis, level, notBeforeMillis,
                CompactLongIntMap.ABSENT);
    }

    /** Creates the entry of a ready message. */
    public IndexEntry(long sequence, long location, int portion, int headerBytes, int bodyBytes, long expiresAtMillis) {
        this(sequence, location, portion, headerBytes, bodyBytes, expiresAtMillis, 0, 0);
    }

    public long position() {
        return PagedIndex.position(location);
    }

    public boolean isDurable() {
        return !PagedIndex.isTransient(location);
    }

    /** Returns when the message expires or, if that is earlier, when a scheduled one becomes ready. */
    public long dueAtMillis() {
        return notBeforeMillis == 0 ? expiresAtMillis : Math.min(notBeforeMillis, expiresAtMillis);
    }

    IndexEntry withRedelivery(@Nullable DelayedRedelivery state) {
        return new IndexEntry(sequence, location, portion, headerBytes, bodyBytes, expiresAtMillis, level,
                notBeforeMillis, deliveryCount, state);
    }

    IndexEntry withDeliveryCount(int count) {
        return new IndexEntry(sequence, location, portion, headerBytes, bodyBytes, expiresAtMillis, level,
                notBeforeMillis, count, redelivery);
    }

    public IndexEntry numbered(long number) {
        return new IndexEntry(number, location, portion, headerBytes, bodyBytes, expiresAtMillis, level,
                notBeforeMillis, deliveryCount, redelivery);
    }

    /** Returns the entry of a copy in another journal, where every imported message is part of the checkpoints. */
    public IndexEntry copiedTo(long position) {
        return new IndexEntry(sequence, position, portion, headerBytes, bodyBytes, expiresAtMillis, level,
                notBeforeMillis, deliveryCount, redelivery);
    }

    public IndexEntry movedTo(long position) {
        return new IndexEntry(sequence, location - position() + position, portion, headerBytes, bodyBytes,
                expiresAtMillis, level, notBeforeMillis, deliveryCount, redelivery);
    }
}
