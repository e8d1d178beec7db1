package io.sluicemq.broker.queue.checkpoint;

import io.sluicemq.broker.journal.MalformedRecordException;
import io.sluicemq.broker.queue.index.BlockContents;
import io.sluicemq.broker.queue.index.IndexEntry;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;

/**
 * A checkpoint section with numbered entries, or with references to index blocks.
 *
 * <pre>
 *  section = 9 (u8) queue id (i64) level (i16) next sequence (i64) replaced block (i64) {@link BlockContents}
 * </pre>
 *
 * @param level a priority level, or {@link #SCHEDULED}
 * @param nextSequence above all sequence numbers of the level
 * @param replacedBlock {@link #NO_BLOCK}, or the position of a corrupt block whose entries a repair has rebuilt
 */
public record IndexSection(long queueId, int level, long nextSequence, long replacedBlock, BlockContents contents) {

    public static final int SCHEDULED = -1;
    /** The most entries or references of a section, which then fits into a checkpoint chunk. */
    public static final int MAX_ITEMS = 256;

    static final int KIND = 9;
    static final long NO_BLOCK = -1;

    public static boolean isAt(ByteBuffer in) {
        return in.get(in.position()) == KIND;
    }

    public static IndexSection decode(ByteBuffer in) throws MalformedRecordException {
        in.get();
        return new IndexSection(in.getLong(), in.getShort(), in.getLong(), in.getLong(), BlockContents.decode(in, 0));
    }

    /** @param shift is added to all sequence numbers */
    void encode(ByteBuffer out, long shift) {
        out.put((byte) KIND).putLong(queueId).putShort((short) level).putLong(nextSequence + shift)
                .putLong(replacedBlock);
        contents.encode(out, -shift);
    }

    ByteBuffer encode() {
        int items = 1 + contents.blocks().size() + contents.entries().size();
        ByteBuffer section = ByteBuffer.allocate(items * BlockContents.MAX_ITEM_BYTES).order(ByteOrder.LITTLE_ENDIAN);
        encode(section, 0);
        return ByteBuffer.wrap(Arrays.copyOf(section.array(), section.position())).order(section.order());
    }

    /** Passes on one or more sections like this one, which hold these entries instead of its contents. */
    public void encodeWith(List<IndexEntry> entries, Consumer<ByteBuffer> out) {
        for (int from = 0; from == 0 || from < entries.size(); from += MAX_ITEMS) {
            List<IndexEntry> part = entries.subList(from, Math.min(entries.size(), from + MAX_ITEMS));
            out.accept(new IndexSection(queueId, level, nextSequence, replacedBlock, new BlockContents(List.of(), part))
                    .encode());
        }
    }
}
