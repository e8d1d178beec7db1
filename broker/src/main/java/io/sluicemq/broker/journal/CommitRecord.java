package io.sluicemq.broker.journal;

import io.sluicemq.api.Message;
import java.nio.ByteBuffer;
import java.util.List;

/**
 * Commits a transaction atomically: references to its earlier message records, followed by its queue updates.
 *
 * <pre>
 *  payload = publishes(i32) publish* updates
 *
 *  publish:
 *  0          8              12         13      14           16          20                28          36
 *  +----------+--------------+----------+-------+------------+-----------+-----------------+-----------+- - - - - - -+
 *  | position | payloadBytes | priority | flags | queueCount | bodyBytes | publishedMillis | ttlMillis | ids (i64)   |
 *  |   i64    |     i32      |    u8    |  u8   |    u16     |    i32    |       i64       |    i64    |             |
 *  +----------+--------------+----------+-------+------------+-----------+-----------------+-----------+- - - - - - -+
 *  +- - - - - - - - - - - - -+
 *  | [notBeforeMillis (i64)] |
 *  +- - - - - - - - - - - - -+
 *
 *  flags     1: notBeforeMillis is present
  *  updates   the payload of a {@link TurnRecord}
  * </pre>
 */
public final class CommitRecord {

    private static final int PUBLISH_BYTES = 36;
    private static final int DELAYED = 1;

    private CommitRecord() {}

    /**
     * A message published by the transaction. Timestamps are epoch milliseconds.
     *
     * @param position the position of the {@link MessageRecord}
     * @param ttlMillis the time to live, or {@link Message#NO_TTL}
     * @param notBeforeMillis the earliest delivery time, or 0
     * @param queueIds the target queues; must not be modified
     */
    public record Publish(
            long position,
            int payloadBytes,
            int priority,
            int bodyBytes,
            long publishedMillis,
            long ttlMillis,
            long notBeforeMillis,
            long[] queueIds) {}

    /** Returns the payload size in bytes. */
    public static int length(List<Publish> publishes, TurnRecord turn) {
        long length = Integer.BYTES + (long) turn.length();
        for (Publish publish : publishes) {
            length += PUBLISH_BYTES + (long) Long.BYTES * publish.queueIds.length
                    + (publish.notBeforeMillis == 0 ? 0 : Long.BYTES);
        }
        return Math.toIntExact(length);
    }

    /**
     * Writes the payload, advancing {@code target}.
     *
     * @throws IllegalArgumentException if a publish exceeds {@link MessageRecord#MAX_QUEUES} or priority 255
     */
    public static void encode(ByteBuffer target, List<Publish> publishes, TurnRecord turn) {
        Numbers.putInt(target, publishes.size());
        for (Publish publish : publishes) {
            int queues = publish.queueIds.length;
            if (queues > MessageRecord.MAX_QUEUES || publish.priority < 0 || publish.priority > 0xFF) {
                throw new IllegalArgumentException(
                        "cannot encode a message with " + queues + " queues and priority " + publish.priority);
            }
            Numbers.putLong(target, publish.position);
            Numbers.putInt(target, publish.payloadBytes);
            target.put((byte) publish.priority).put((byte) (publish.notBeforeMillis == 0 ? 0 : DELAYED));
            Numbers.putShort(target, queues);
            Numbers.putInt(target, publish.bodyBytes);
            Numbers.putLong(target, publish.publishedMillis);
            Numbers.putLong(target, publish.ttlMillis);
            for (long queueId : publish.queueIds) {
                Numbers.putLong(target, queueId);
            }
            if (publish.notBeforeMillis != 0) {
                Numbers.putLong(target, publish.notBeforeMillis);
            }
        }
        turn.writeTo(target);
    }

    /**
     * Decodes the remaining bytes of {@code in}.
     *
     * @throws BadRecord if the payload is malformed; earlier entries have already been visited
     */
    public static void read(ByteBuffer in, Visitor visitor) throws BadRecord {
        int publishes = Numbers.readInt(in);
        if (publishes < 0) {
            throw new BadRecord("invalid publish count in commit record: " + publishes);
        }
        for (int i = 0; i < publishes; i++) {
            visitor.published(readPublish(in));
        }
        TurnRecord.read(in, visitor);
    }

    private static Publish readPublish(ByteBuffer in) throws BadRecord {
        long position = Numbers.readLong(in);
        int payloadBytes = Numbers.readInt(in);
        int priority = Numbers.readByte(in) & 0xFF;
        int flags = Numbers.readByte(in);
        int queues = Numbers.readUnsignedShort(in);
        int bodyBytes = Numbers.readInt(in);
        long publishedMillis = Numbers.readLong(in);
        long ttlMillis = Numbers.readLong(in);
        if (position < 0
                || (position & 7) != 0
                || (flags & ~DELAYED) != 0
                || bodyBytes < 0
                || bodyBytes > payloadBytes
                || ttlMillis < Message.NO_TTL) {
            throw new BadRecord("invalid publish in commit record: position " + position + ", payload "
                    + payloadBytes + " bytes, body " + bodyBytes + " bytes, TTL " + ttlMillis + " ms");
        }
        Numbers.require(in, queues * Long.BYTES);
        long[] queueIds = new long[queues];
        for (int i = 0; i < queues; i++) {
            queueIds[i] = Numbers.readLong(in);
        }
        long notBeforeMillis = (flags & DELAYED) == 0 ? 0 : Numbers.readLong(in);
        return new Publish(
                position, payloadBytes, priority, bodyBytes, publishedMillis, ttlMillis, notBeforeMillis, queueIds);
    }

    /** Receives the publishes of a transaction, then its queue updates. */
    public interface Visitor extends TurnRecord.Visitor {

        void published(Publish publish);
    }
}
