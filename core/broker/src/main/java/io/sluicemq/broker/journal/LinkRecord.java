package io.sluicemq.broker.journal;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * The state of exactly-once forwarding, in the journal and in checkpoints. Replay is idempotent.
 *
 * <pre>
 *  transfers = 1 (u8) queueId lastNumber link(text) peerNode(text) count { number (position + 1) }*
 *  mark      = 2 (u8) sequenceId highWaterMark host(text) sequence(text) user(text)
 *  forgotten = 3 (u8) sequenceId
 * </pre>
 *
 * All numbers are varints.
 */
public sealed interface LinkRecord {

    /** Keeps a record well below the smallest maximum record size. */
    int MAX_TRANSFERS = 512;

    /** Assigns a number to the message at a position, or withdraws the number if the position is {@link #RELEASED}. */
    record NumberedPosition(long number, long position) {
        public static final long RELEASED = -1;
    }

    /** The sender's changes to one sequence. The removal of an accepted message is an ordinary queue update. */
    record Transfers(long queueId, long lastNumber, String link, String peerNode, List<NumberedPosition> changes)
            implements LinkRecord {}

    /** Defines a receiver's sequence. Message records that carry its ID raise the mark. */
    record Mark(long sequenceId, long highWaterMark, String host, String sequence, String user) implements LinkRecord {
        public Mark raisedTo(long number) {
            return number > highWaterMark ? new Mark(sequenceId, number, host, sequence, user) : this;
        }
    }

    record MarkForgotten(long sequenceId) implements LinkRecord {}

    default byte[] encode() {
        ArgumentCodec.Output out = new ArgumentCodec.Output();
        switch (this) {
            case Transfers each -> {
                out.octet(1).varint(each.queueId).varint(each.lastNumber).text(each.link).text(each.peerNode);
                out.varint(each.changes.size());
                each.changes.forEach(change -> out.varint(change.number).varint(change.position + 1));
            }
            case Mark each -> {
                out.octet(2).varint(each.sequenceId).varint(each.highWaterMark);
                out.text(each.host).text(each.sequence).text(each.user);
            }
            case MarkForgotten each -> out.octet(3).varint(each.sequenceId);
        }
        return out.toByteArray();
    }

    /** Decodes one record, advancing {@code in}. */
    static LinkRecord decode(ByteBuffer in) throws MalformedRecordException {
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
