package io.sluicemq.broker.journal;

import io.sluicemq.api.message.DuplicateId;
import io.sluicemq.api.message.Message;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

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
 *  flags     1: notBeforeMillis is present; 2: a {@linkplain DuplicateIdStore duplicate ID} ends the entry
  *  updates   the payload of a {@link QueueUpdateRecord}
  * </pre>
 */
public final class CommitRecord {

    private static final int PUBLISH_BYTES = 36;
    private static final int DELAYED = 1;
    private static final int IDENTIFIED = 2;

    private CommitRecord() {}

    /**
     * A message published by the transaction. Timestamps are epoch milliseconds.
     *
     * @param position the position of the {@link MessageRecord}
     * @param ttlMillis the time to live, or {@link Message#NO_TTL}
     * @param notBeforeMillis the earliest delivery time, or 0
     * @param queueIds the target queues; must not be modified
     * @param duplicateId may be null
     */
    public record Publish(
            long position,
            int payloadBytes,
            int priority,
            int bodyBytes,
            long publishedMillis,
            long ttlMillis,
            long notBeforeMillis,
            long[] queueIds,
            @Nullable DuplicateId duplicateId) {}

    /** Encodes publishes as they are added, so that writing the record only copies bytes. */
    public static final class Publishes {

        private static final int MAX_BLOCK_BYTES = 64 << 10;

        private final List<ByteBuffer> blocks = new ArrayList<>(1);
        private int count;
        private int bytes;

        public static Publishes of(List<Publish> all) {
            Publishes encoded = new Publishes();
            all.forEach(encoded::add);
            return encoded;
        }

        /** @throws IllegalArgumentException if it exceeds {@link MessageRecord#MAX_QUEUES} or priority 255 */
        public void add(Publish publish) {
            int queues = publish.queueIds.length;
            if (queues > MessageRecord.MAX_QUEUES || publish.priority < 0 || publish.priority > 0xFF) {
                throw new IllegalArgumentException(
                        "cannot encode a message with " + queues + " queues and priority " + publish.priority);
            }
            ByteBuffer target = reserve(PUBLISH_BYTES + Long.BYTES * queues
                    + (publish.notBeforeMillis == 0 ? 0 : Long.BYTES)
                    + (publish.duplicateId == null ? 0 : DuplicateIdStore.ENCODED_BYTES));
            count++;
            NumberCodec.putLong(target, publish.position);
            NumberCodec.putInt(target, publish.payloadBytes);
            int flags = (publish.notBeforeMillis == 0 ? 0 : DELAYED) | (publish.duplicateId == null ? 0 : IDENTIFIED);
            target.put((byte) publish.priority).put((byte) flags);
            NumberCodec.putShort(target, queues);
            NumberCodec.putInt(target, publish.bodyBytes);
            NumberCodec.putLong(target, publish.publishedMillis);
            NumberCodec.putLong(target, publish.ttlMillis);
            for (long queueId : publish.queueIds) {
                NumberCodec.putLong(target, queueId);
            }
            if (publish.notBeforeMillis != 0) {
                NumberCodec.putLong(target, publish.notBeforeMillis);
            }
            if (publish.duplicateId != null) {
                DuplicateIdStore.encode(target, publish.duplicateId);
            }
        }

        private ByteBuffer reserve(int length) {
            bytes = Math.addExact(bytes, length);
            if (blocks.isEmpty() || blocks.getLast().remaining() < length) {
                blocks.add(ByteBuffer.allocate(Math.max(length, Math.min(bytes, MAX_BLOCK_BYTES))));
            }
            return blocks.getLast();
        }

        public boolean isEmpty() {
            return count == 0;
        }
    }

    /** Returns the payload size in bytes. */
    public static int length(Publishes publishes, QueueUpdateRecord updates) {
        return Math.toIntExact(Integer.BYTES + (long) publishes.bytes + updates.length());
    }

    /** Writes the payload, advancing {@code target}. */
    public static void encode(ByteBuffer target, Publishes publishes, QueueUpdateRecord updates) {
        NumberCodec.putInt(target, publishes.count);
        publishes.blocks.forEach(block -> target.put(block.array(), 0, block.position()));
        updates.writeTo(target);
    }

    /**
     * Decodes the remaining bytes of {@code in}.
     *
     * @throws MalformedRecordException if the payload is malformed; earlier entries have already been visited
     */
    public static void read(ByteBuffer in, Visitor visitor) throws MalformedRecordException {
        readPublishes(in, visitor::published);
        QueueUpdateRecord.read(in, visitor);
    }

    /** Like {@link #read}, but stops before the queue updates. */
    public static void readPublishes(ByteBuffer in, Consumer<Publish> consumer) throws MalformedRecordException {
        int publishes = NumberCodec.readInt(in);
        if (publishes < 0) {
            throw new MalformedRecordException("invalid publish count in commit record: " + publishes);
        }
        for (int i = 0; i < publishes; i++) {
            consumer.accept(readPublish(in));
        }
    }

    private static Publish readPublish(ByteBuffer in) throws MalformedRecordException {
        long position = NumberCodec.readLong(in);
        int payloadBytes = NumberCodec.readInt(in);
        int priority = NumberCodec.readByte(in) & 0xFF;
        int flags = NumberCodec.readByte(in);
        int queues = NumberCodec.readUnsignedShort(in);
        int bodyBytes = NumberCodec.readInt(in);
        long publishedMillis = NumberCodec.readLong(in);
        long ttlMillis = NumberCodec.readLong(in);
        if (position < 0
                || (position & 7) != 0
                || (flags & ~(DELAYED | IDENTIFIED)) != 0
                || bodyBytes < 0
                || payloadBytes < 0
                || ttlMillis < Message.NO_TTL) {
            throw new MalformedRecordException("invalid publish in commit record: position " + position + ", payload "
                    + payloadBytes + " bytes, body " + bodyBytes + " bytes, TTL " + ttlMillis + " ms");
        }
        NumberCodec.require(in, queues * Long.BYTES);
        long[] queueIds = new long[queues];
        for (int i = 0; i < queues; i++) {
            queueIds[i] = NumberCodec.readLong(in);
        }
        long notBeforeMillis = (flags & DELAYED) == 0 ? 0 : NumberCodec.readLong(in);
        return new Publish(
                position, payloadBytes, priority, bodyBytes, publishedMillis, ttlMillis, notBeforeMillis, queueIds,
                (flags & IDENTIFIED) == 0 ? null : DuplicateIdStore.decode(in));
    }

    /** Receives the publishes of a transaction, then its queue updates. */
    public interface Visitor extends QueueUpdateRecord.Visitor {

        void published(Publish publish);
    }
}
