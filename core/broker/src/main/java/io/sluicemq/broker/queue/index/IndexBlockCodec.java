package io.sluicemq.broker.queue.index;

import io.sluicemq.broker.journal.MalformedRecordException;
import io.sluicemq.broker.journal.NumberCodec;
import io.sluicemq.broker.queue.entry.QueueEntry;
import java.nio.ByteBuffer;

/**
 * Encodes a queue's index entries as a self-contained checkpoint block.
 *
 * <pre>
 *  block = count(i32) group*            until count entries are read
 *  group = tag(varint) delta(zigzag) [portion(varint) headerBytes(varint) bodyBytes(varint)] [expires(zigzag)]
 *
 *  tag      entry count * 4, + 2 if the three sizes equal the previous group's, + 1 if the entry expires
 *  delta    (position - previous position) / 8, the same for each entry of the group; positions start at 0
 *  expires  expiresAtMillis - the previous expiry time (initially 0); such a group has one entry
 * </pre>
 *
 * <p>Equal-sized messages are evenly spaced in the journal, so any number of them forms one group.
 * Instances are reusable and not thread-safe.
 */
public final class IndexBlockCodec {

    /** Bounds the number of entries that a corrupt block can claim. */
    static final int MAX_ENTRIES = 1 << 24;

    private static final int MAX_GROUP_BYTES =
            5 + NumberCodec.MAX_VARINT_BYTES + 5 + 5 + 5 + NumberCodec.MAX_VARINT_BYTES;

    /** The buffer space that guarantees that one entry fits. */
    public static final int MIN_BYTES = Integer.BYTES + MAX_GROUP_BYTES;

    private static final int SAME_SIZES = 2;
    private static final int EXPIRES = 1;

    private static final ByteBuffer NO_BLOCK = ByteBuffer.allocate(0);

    private ByteBuffer out = NO_BLOCK;
    private int startedAt;
    private int entries;

    private long position;
    private long expiresAtMillis;
    /** Sizes of the group written last. */
    private int writtenPortion;

    private int writtenHeaderBytes;
    private int writtenBodyBytes;

    /** Number of entries in the unwritten group; none of them expires. */
    private int run;

    private long runDelta;
    private int runPortion;
    private int runHeaderBytes;
    private int runBodyBytes;

    /** Starts a block in {@code target}, which must have at least {@link #MIN_BYTES} remaining. */
    public void begin(ByteBuffer target) {
        if (target.remaining() < MIN_BYTES) {
            throw new IllegalArgumentException("index block needs " + MIN_BYTES + " bytes, got " + target.remaining());
        }
        out = target;
        startedAt = target.position();
        entries = 0;
        position = 0;
        expiresAtMillis = 0;
        writtenPortion = 0;
        writtenHeaderBytes = 0;
        writtenBodyBytes = 0;
        run = 0;
        NumberCodec.putInt(target, 0);
    }

    /** Adds an entry, whose position must be a non-negative multiple of 8; returns false if the block is full. */
    boolean add(long position, int portion, int headerBytes, int bodyBytes, long expiresAtMillis) {
        if (position < 0 || (position & 7) != 0 || (portion | headerBytes | bodyBytes) < 0) {
            throw new IllegalArgumentException(
                    "invalid index entry: position " + position + ", portion " + portion + ", header " + headerBytes
                            + ", body "
                            + bodyBytes);
        }
        long delta = position - this.position >> 3;
        boolean expires = expiresAtMillis != QueueEntry.NEVER;
        if (entries == MAX_ENTRIES) {
            return false;
        }
        if (run > 0
                && !expires
                && delta == runDelta
                && portion == runPortion
                && headerBytes == runHeaderBytes
                && bodyBytes == runBodyBytes) {
            run++;
        } else {
            // Space is needed for the unwritten group as well as this one.
            if (out.remaining() < (run > 0 ? 2 * MAX_GROUP_BYTES : MAX_GROUP_BYTES)) {
                return false;
            }
            writeRun();
            if (expires) {
                writeGroup(1, delta, portion, headerBytes, bodyBytes, EXPIRES);
                NumberCodec.putVarint(out, NumberCodec.zigzag(expiresAtMillis - this.expiresAtMillis));
                this.expiresAtMillis = expiresAtMillis;
            } else {
                run = 1;
                runDelta = delta;
                runPortion = portion;
                runHeaderBytes = headerBytes;
                runBodyBytes = bodyBytes;
            }
        }
        this.position = position;
        entries++;
        return true;
    }

    /** Finishes the block and returns its entry count. */
    public int end() {
        writeRun();
        NumberCodec.setInt(out, startedAt, entries);
        out = NO_BLOCK;
        return entries;
    }

    private void writeRun() {
        if (run > 0) {
            writeGroup(run, runDelta, runPortion, runHeaderBytes, runBodyBytes, 0);
            run = 0;
        }
    }

    private void writeGroup(int count, long delta, int portion, int headerBytes, int bodyBytes, int expires) {
        boolean same =
                portion == writtenPortion && headerBytes == writtenHeaderBytes && bodyBytes == writtenBodyBytes;
        NumberCodec.putVarint(out, (long) count << 2 | (same ? SAME_SIZES : 0) | expires);
        NumberCodec.putVarint(out, NumberCodec.zigzag(delta));
        if (!same) {
            NumberCodec.putVarint(out, portion);
            NumberCodec.putVarint(out, headerBytes);
            NumberCodec.putVarint(out, bodyBytes);
            writtenPortion = portion;
            writtenHeaderBytes = headerBytes;
            writtenBodyBytes = bodyBytes;
        }
    }

    /**
     * Consumes one block from {@code in} and visits its entries, with null messages.
     *
     * @throws MalformedRecordException if the block is malformed; earlier entries have been visited by then
     */
    public static void decode(ByteBuffer in, PagedIndex.EntryVisitor out)
            throws MalformedRecordException {
        int remaining = NumberCodec.readInt(in);
        if (remaining < 0 || remaining > MAX_ENTRIES) {
            throw new MalformedRecordException("invalid entry count in checkpoint index block: " + remaining);
        }
        long position = 0;
        long expiresAtMillis = 0;
        int portion = 0;
        int headerBytes = 0;
        int bodyBytes = 0;
        while (remaining > 0) {
            long tag = NumberCodec.readVarint(in);
            long count = tag >>> 2;
            boolean expires = (tag & EXPIRES) != 0;
            if (count == 0 || count > (expires ? 1 : remaining)) {
                throw new MalformedRecordException(
                        "invalid index block group: " + count + " entries, " + remaining + " remaining");
            }
            long delta = NumberCodec.unzigzag(NumberCodec.readVarint(in)) << 3;
            if ((tag & SAME_SIZES) == 0) {
                portion = NumberCodec.readVarint(in, Integer.MAX_VALUE);
                headerBytes = NumberCodec.readVarint(in, Integer.MAX_VALUE);
                bodyBytes = NumberCodec.readVarint(in, Integer.MAX_VALUE);
            }
            long expiry = QueueEntry.NEVER;
            if (expires) {
                expiresAtMillis += NumberCodec.unzigzag(NumberCodec.readVarint(in));
                expiry = expiresAtMillis;
            }
            for (long i = 0; i < count; i++) {
                position += delta;
                if (position < 0) {
                    throw new MalformedRecordException(
                            "negative journal position in checkpoint index block: " + position);
                }
                out.entry(position, portion, headerBytes, bodyBytes, expiry, null);
            }
            remaining -= (int) count;
        }
    }
}
