package io.sluicemq.broker.queue;

import io.sluicemq.api.Charge;
import io.sluicemq.api.Message;
import java.nio.ByteBuffer;

/** A message with a future delivery time; only an index entry if it is in the journal. */
final class Delayed implements Comparable<Delayed> {

    /** Heap size, excluding the message. */
    static final int BYTES = 74;

    static final int ENCODED_BYTES = Short.BYTES + Long.BYTES + 3 * Integer.BYTES + 2 * Long.BYTES;

    final int level;
    /** A {@link Backlog} location; changed by compaction. */
    long place;
    final int share;
    final int headerBytes;
    final int bodyBytes;
    final long expiresAtMillis;
    final long notBeforeMillis;
    /** Null if the message is in the journal. */
    final Message message;
    /** Its charge to accounts other than the queue's; may be null. */
    final Charge charge;
    long number;

    Delayed(
            int level, long place, int share, int headerBytes, int bodyBytes, long expiresAtMillis,
            long notBeforeMillis,
            Message message, Charge charge) {
        this.level = level;
        this.place = place;
        this.share = share;
        this.headerBytes = headerBytes;
        this.bodyBytes = bodyBytes;
        this.expiresAtMillis = expiresAtMillis;
        this.notBeforeMillis = notBeforeMillis;
        this.message = message;
        this.charge = charge;
    }

    /** Returns the delivery time or the expiry time, whichever is earlier. */
    long endsAtMillis() {
        return Math.min(notBeforeMillis, expiresAtMillis);
    }

    int sizeBytes() {
        return headerBytes + bodyBytes + Message.OVERHEAD_BYTES;
    }

    boolean isLogged() {
        return place >= 0 && !Backlog.isPaged(place);
    }

    @Override
    public int compareTo(Delayed other) {
        int order = Long.compare(endsAtMillis(), other.endsAtMillis());
        return order == 0 ? Long.compare(number, other.number) : order;
    }

    void encode(ByteBuffer out) {
        out.putShort((short) level).putLong(place).putInt(share).putInt(headerBytes).putInt(bodyBytes)
                .putLong(expiresAtMillis).putLong(notBeforeMillis);
    }

    /** Decodes the fields that follow the level. */
    static Delayed decode(int level, ByteBuffer in) {
        return new Delayed(
                level, in.getLong(), in.getInt(), in.getInt(), in.getInt(), in.getLong(), in.getLong(), null, null);
    }
}
