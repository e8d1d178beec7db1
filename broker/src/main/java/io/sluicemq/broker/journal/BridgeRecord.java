package io.sluicemq.broker.journal;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * The state of exactly-once forwarding, in the journal and in checkpoints. Replay is idempotent.
 *
 * <pre>
 *  transfers = 1 (u8) queueId lastNumber link(text) peerNode(text) count { number (position + 1) }*
 *  mark      = 2 (u8) streamId highWaterMark host(text) stream(text) user(text)
 *  forgotten = 3 (u8) streamId
 * </pre>
 *
 * All numbers are varints.
 */
public sealed interface BridgeRecord {

    /** Keeps a record well below the smallest maximum record size. */
    int MAX_TRANSFERS = 512;

    /** Assigns a number to the message at a position, or withdraws the number if the position is {@link #RELEASED}. */
    record NumberedPosition(long number, long position) {
        public static final long RELEASED = -1;
    }

    /** The sender's changes to one stream. The removal of an accepted message is an ordinary queue update. */
    record Transfers(long queueId, long lastNumber, String link, String peerNode, List<NumberedPosition> changes)
            implements BridgeRecord {}

    /** Defines a receiver's stream. Message records that carry its ID raise the mark. */
    record Mark(long streamId, long highWaterMark, String host, String stream, String user) implements BridgeRecord {
        public Mark raisedTo(long number) {
            return number > highWaterMark ? new Mark(streamId, number, host, stream, user) : this;
        }
    }

    record MarkForgotten(long streamId) implements BridgeRecord {}

    default byte[] encode() {
        ByteBuffer out = switch (this) {
            case Transfers each -> {
                long[] numbers = {each.queueId, each.lastNumber};
                ByteBuffer buffer = head(1, 1 + 2 * each.changes.size(), numbers, each.link, each.peerNode);
                NumberCodec.putVarint(buffer, each.changes.size());
                for (NumberedPosition change : each.changes) {
                    NumberCodec.putVarint(buffer, change.number);
                    NumberCodec.putVarint(buffer, change.position + 1);
                }
                yield buffer;
            }
            case Mark each ->
                head(2, 0, new long[] {each.streamId, each.highWaterMark}, each.host, each.stream, each.user);
            case MarkForgotten each -> head(3, 0, new long[] {each.streamId});
        };
        return Arrays.copyOf(out.array(), out.position());
    }

    private static ByteBuffer head(int kind, int moreNumbers, long[] numbers, String... texts) {
        int textBytes = Arrays.stream(texts).mapToInt(NumberCodec::textBytes).sum();
        ByteBuffer out =
                ByteBuffer.allocate(1 + (numbers.length + moreNumbers) * NumberCodec.MAX_VARINT_BYTES + textBytes);
        out.put((byte) kind);
        for (long number : numbers) {
            NumberCodec.putVarint(out, number);
        }
        for (String text : texts) {
            NumberCodec.putText(out, text);
        }
        return out;
    }

    /** Decodes one record, advancing {@code in}. */
    static BridgeRecord decode(ByteBuffer in) throws MalformedRecordException {
        int kind = NumberCodec.readByte(in);
        long id = NumberCodec.readVarint(in);
        return switch (kind) {
            case 1 -> new Transfers(
                    id, NumberCodec.readVarint(in), NumberCodec.readText(in), NumberCodec.readText(in), changes(in));
            case 2 -> new Mark(
                    id,
                    NumberCodec.readVarint(in),
                    NumberCodec.readText(in),
                    NumberCodec.readText(in),
                    NumberCodec.readText(in));
            case 3 -> new MarkForgotten(id);
            default -> throw new MalformedRecordException("unknown link record kind " + kind);
        };
    }

    private static List<NumberedPosition> changes(ByteBuffer in) throws MalformedRecordException {
        List<NumberedPosition> changes = new ArrayList<>();
        for (int left = NumberCodec.readVarint(in, MAX_TRANSFERS); left > 0; left--) {
            changes.add(new NumberedPosition(NumberCodec.readVarint(in), NumberCodec.readVarint(in) - 1));
        }
        return changes;
    }
}
