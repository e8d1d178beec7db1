package io.sluicemq.broker.queue;

import io.sluicemq.api.Message;
import io.sluicemq.api.MessageCharge;
import java.nio.ByteBuffer;

/** A message with a future delivery time; only an index entry if it is in the journal. */
final class ScheduledMessage implements Comparable<ScheduledMessage> {

    /** Heap size, excluding the message. */
    static final int HEAP_BYTES = 74;

    static final int ENCODED_BYTES = Short.BYTES + Long.BYTES + 3 * Integer.BYTES + 2 * Long.BYTES;

    final int level;
    /** A {@link PagedIndex} location; changed by compaction. */
    long location;
    final int share;
    final int headerBytes;
    final int bodyBytes;
    final long expiresAtMillis;
    final long notBeforeMillis;
    /** Null if the message is in the journal. */
    final Message message;
    /** Its charge to accounts other than the queue's; may be null. */
    final MessageCharge charge;
    long arrivalOrder;

    ScheduledMessage(
            int level, long location, int share, int headerBytes, int bodyBytes, long expiresAtMillis,
            long notBeforeMillis,
            Message message, MessageCharge charge) {
        this.level = level;
        this.location = location;
        this.share = share;
        this.headerBytes = headerBytes;
        this.bodyBytes = bodyBytes;
        this.expiresAtMillis = expiresAtMillis;
        this.notBeforeMillis = notBeforeMillis;
        this.message = message;
        this.charge = charge;
    }

    /** Returns the delivery time or the expiry time, whichever is earlier. */
    long dueAtMillis() {
        return Math.min(notBeforeMillis, expiresAtMillis);
    }

    int sizeBytes() {
        return headerBytes + bodyBytes + Message.OVERHEAD_BYTES;
    }

    boolean isJournaled() {
        return location >= 0 && !PagedIndex.isTransient(location);
    }

    @Override
    public int compareTo(ScheduledMessage other) {
        int order = Long.compare(dueAtMillis(), other.dueAtMillis());
        return order == 0 ? Long.compare(arrivalOrder, other.arrivalOrder) : order;
    }

    void encode(ByteBuffer out) {
        out.putShort((short) level).putLong(location).putInt(share).putInt(headerBytes).putInt(bodyBytes)
                .putLong(expiresAtMillis).putLong(notBeforeMillis);
    }

    /** Decodes the fields that follow the level. */
    static ScheduledMessage decode(int level, ByteBuffer in) {
        return new ScheduledMessage(
                level, in.getLong(), in.getInt(), in.getInt(), in.getInt(), in.getLong(), in.getLong(), null, null);
    }
}
