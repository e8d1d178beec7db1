package io.sluicemq.broker.journal;

import io.sluicemq.api.session.XaId;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * The records of XA transactions. Checkpoints use the same encoding.
 *
 * <pre>
 *  payload  = kind (u8) branch number (i64) ...
 *  kind 1   branch:   state (u8) startedMillis (i64) host (text) xid (text) user (text)
 *                     direct replies (varint)
 *  kind 2   held:     queue id (i64) count (varint) send* count (varint) acknowledged position (i64)*
 *  kind 3   resolved: queue id (i64) committed (u8) timeMillis (i64)
 *  send     = position (i64) portion, header bytes, body bytes, priority (i32 each) ttlMillis notBeforeMillis (i64 each)
 * </pre>
 */
public sealed interface XaRecord {

    /** The broker's number for the branch. Unlike an XID, it is never reused. */
    long branch();

    byte[] encode();

    /** The order is part of the on-disk format. */
    enum State {
        /** The branch no longer has a record. Messages that queues still hold for it are rolled back. */
        FORGOTTEN,
        PREPARED,
        COMMITTED,
        HEURISTIC_COMMIT,
        HEURISTIC_ROLLBACK;

        public boolean commits() {
            return this == COMMITTED || this == HEURISTIC_COMMIT;
        }

        public boolean isHeuristic() {
            return this == HEURISTIC_COMMIT || this == HEURISTIC_ROLLBACK;
        }
    }

    /**
     * Replaces the state of a branch.
     *
     * @param directReplies the number of messages for direct reply-to addresses
     */
    record Branch(long branch, State state, long startedMillis, String host, XaId xid, String user, int directReplies)
            implements XaRecord {

        @Override
        public byte[] encode() {
            List<String> texts = List.of(host, xid.toString(), user);
            ByteBuffer out = begin(1, branch, 14 + texts.stream().mapToInt(NumberCodec::textBytes).sum());
            out.put((byte) List.of(State.values()).indexOf(state)).putLong(startedMillis);
            texts.forEach(text -> NumberCodec.putText(out, text));
            NumberCodec.putVarint(out, directReplies);
            return Arrays.copyOf(out.array(), out.position());
        }
    }

    /** A message in a body record that a queue receives if the branch commits. */
    record Send(
            long position, int portion, int headerBytes, int bodyBytes, int priority, long ttlMillis,
            long notBeforeMillis) {}

    /** Adds to the messages that a queue holds for a branch. */
    record Held(long branch, long queueId, List<Send> sends, List<Long> acknowledged) implements XaRecord {

        @Override
        public byte[] encode() {
            ByteBuffer out = begin(2, branch, 18 + 40 * sends.size() + 8 * acknowledged.size()).putLong(queueId);
            NumberCodec.putVarint(out, sends.size());
            for (Send send : sends) {
                out.putLong(send.position).putInt(send.portion).putInt(send.headerBytes).putInt(send.bodyBytes);
                out.putInt(send.priority).putLong(send.ttlMillis).putLong(send.notBeforeMillis);
            }
            NumberCodec.putVarint(out, acknowledged.size());
            acknowledged.forEach(out::putLong);
            return Arrays.copyOf(out.array(), out.position());
        }
    }

    /** A queue has applied the outcome of a branch. */
    record Resolved(long branch, long queueId, boolean committed, long timeMillis) implements XaRecord {

        @Override
        public byte[] encode() {
            return begin(3, branch, 17).putLong(queueId).put((byte) (committed ? 1 : 0)).putLong(timeMillis).array();
        }
    }

    private static ByteBuffer begin(int kind, long branch, int maxBytes) {
        return ByteBuffer.allocate(9 + maxBytes).order(ByteOrder.LITTLE_ENDIAN).put((byte) kind).putLong(branch);
    }

    static XaRecord decode(ByteBuffer in) throws MalformedRecordException {
        int kind = NumberCodec.readByte(in);
        long branch = NumberCodec.readLong(in);
        return switch (kind) {
            case 1 -> decodeBranch(branch, in);
            case 2 -> decodeHeld(branch, in);
            case 3 -> new Resolved(
                    branch, NumberCodec.readLong(in), NumberCodec.readByte(in) != 0, NumberCodec.readLong(in));
            default -> throw new MalformedRecordException("unknown XA record kind " + kind);
        };
    }

    private static Branch decodeBranch(long branch, ByteBuffer in) throws MalformedRecordException {
        State state = State.values()[NumberCodec.readVarint(in, State.values().length - 1)];
        try {
            return new Branch(branch, state, NumberCodec.readLong(in), NumberCodec.readText(in),
                    XaId.parse(NumberCodec.readText(in)), NumberCodec.readText(in),
                    NumberCodec.readVarint(in, Integer.MAX_VALUE));
        } catch (IllegalArgumentException e) {
            throw new MalformedRecordException("invalid XID: " + e.getMessage());
        }
    }

    private static Held decodeHeld(long branch, ByteBuffer in) throws MalformedRecordException {
        Held held = new Held(branch, NumberCodec.readLong(in), new ArrayList<>(), new ArrayList<>());
        for (int left = NumberCodec.readVarint(in, in.remaining()); left > 0; left--) {
            held.sends.add(new Send(
                    NumberCodec.readLong(in), NumberCodec.readInt(in), NumberCodec.readInt(in), NumberCodec.readInt(in),
                    NumberCodec.readInt(in), NumberCodec.readLong(in), NumberCodec.readLong(in)));
        }
        for (int left = NumberCodec.readVarint(in, in.remaining()); left > 0; left--) {
            held.acknowledged.add(NumberCodec.readLong(in));
        }
        return held;
    }
}
