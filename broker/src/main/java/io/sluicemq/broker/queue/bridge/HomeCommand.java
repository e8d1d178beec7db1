package io.sluicemq.broker.queue.bridge;

import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.broker.journal.MalformedRecordException;
import io.sluicemq.broker.journal.NumberCodec;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;

/**
 * One step of the protocol between a queue's home and a shard with consumers. An <em>ID</em> identifies a consumer
 * within a session, and a <em>number</em> identifies a message that the home has lent.
 */
public record HomeCommand(Kind kind, String text, long... values) {

    /** Ordinals are sent between shards, so new constants belong at the end. */
    public enum Kind {
        /** Starts a session: the high-water mark, then the numbers of all copies that the shard has. */
        SYNC(true, 1),
        /** ID, priority and flags; the text is the selector. */
        SUBSCRIBE(true, 3),
        /** ID. */
        GET(true, 1),
        /** ID, the cumulative delivery limit, and the cumulative bytes that have left the shard's buffer. */
        CREDIT(true, 3),
        /** ID. */
        DRAIN(true, 1),
        /** ID, the new epoch, and the last number that the consumer has received. It will not receive later ones. */
        RECALL(true, 3),
        /** ID. */
        CANCEL(true, 1),
        /** Number, an index into {@link HomeCommand#RETURNS}, and 1 if the message counts as redelivered. */
        RETURN(true, 3),
        /** The numbers of copies whose removal is durable. */
        CONSUMED(true, 0),
        /** The value of a {@link #PROBE}. */
        PROBED(true, 1),
        /** Ends the session, because the shard has deleted the queue. */
        CLOSE(true, 0),

        /** Asks for a session, because messages are in doubt. */
        SOLICIT(false, 0),
        /** Ends the session, because the home does not have the queue. */
        RESET(false, 0),
        /** ID. */
        SUBSCRIBED(false, 1),
        /** ID. The text is the reason, or empty for a conflict with an exclusive consumer. */
        REFUSED(false, 1),
        /** ID and the cumulative number of deliveries. It answers {@link #DRAIN} and {@link #GET}. */
        DRAINED(false, 2),
        /** The numbers of returned copies whose release is durable. */
        DROP(false, 0),
        /** A value that the shard echoes after all that has happened so far. */
        PROBE(false, 1),
        /** ID, and 1 if only the consumer is to be disconnected. */
        TOO_SLOW(false, 2);

        private final boolean toHome;
        private final int minValues;

        Kind(boolean toHome, int minValues) {
            this.toHome = toHome;
            this.minValues = minValues;
        }
    }

    /** The commands of one iteration, all in the same direction. */
    public record Batch(long session, List<HomeCommand> commands) {

        public Kind firstKind() {
            return commands.getFirst().kind;
        }

        boolean isForHome() {
            return firstKind().toHome;
        }

        @SuppressWarnings("EnumOrdinal")
        public byte[] encode() {
            ByteBuffer out = ByteBuffer.allocate(NumberCodec.MAX_VARINT_BYTES * (1 + commands.stream()
                    .mapToInt(each -> 3 + each.values.length + each.text.length()).sum()));
            NumberCodec.putVarint(out, session);
            for (HomeCommand each : commands) {
                byte[] text = each.text.getBytes(StandardCharsets.UTF_8);
                NumberCodec.putVarint(out, each.kind.ordinal());
                NumberCodec.putVarint(out, text.length);
                NumberCodec.putVarint(out.put(text), each.values.length);
                Arrays.stream(each.values).forEach(value -> NumberCodec.putVarint(out, NumberCodec.zigzag(value)));
            }
            return Arrays.copyOf(out.array(), out.position());
        }

        /** @throws IllegalArgumentException if the bytes are malformed */
        public static Batch decode(byte[] bytes) {
            ByteBuffer in = ByteBuffer.wrap(bytes);
            try {
                Batch batch = new Batch(NumberCodec.readVarint(in), new ArrayList<>());
                do {
                    Kind kind = KINDS.get(NumberCodec.readVarint(in, KINDS.size() - 1));
                    byte[] text = new byte[NumberCodec.readVarint(in, in.remaining())];
                    long[] values = new long[NumberCodec.readVarint(in.get(text), in.remaining())];
                    for (int i = 0; i < values.length; i++) {
                        values[i] = NumberCodec.unzigzag(NumberCodec.readVarint(in));
                    }
                    batch.commands.add(new HomeCommand(kind, new String(text, StandardCharsets.UTF_8), values));
                    if (values.length < kind.minValues || kind.toHome != batch.isForHome()) {
                        throw new IllegalArgumentException("invalid command " + kind);
                    }
                } while (in.hasRemaining());
                return batch;
            } catch (MalformedRecordException | BufferUnderflowException e) {
                throw new IllegalArgumentException("truncated command", e);
            }
        }
    }

    // The flags of SUBSCRIBE.
    static final int EXCLUSIVE = 1;
    static final int SINGLE_ACTIVE = 2;
    static final int BROWSES = 4;

    /** The outcomes with which a message goes back to its home. */
    static final List<Outcome> RETURNS = List.of(
            Outcome.RELEASED, Outcome.RETURNED, Outcome.REQUEUED, Outcome.RELEASED_ELSEWHERE,
            Outcome.RETURNED_ELSEWHERE, Outcome.REQUEUED_ELSEWHERE);

    private static final List<Kind> KINDS = List.of(Kind.values());

    public static HomeCommand of(Kind kind, long... values) {
        return new HomeCommand(kind, "", values);
    }

    static HomeCommand of(Kind kind, Collection<Long> values) {
        return of(kind, values.stream().mapToLong(Long::longValue).toArray());
    }
}
