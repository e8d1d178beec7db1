package io.sluicemq.broker.feature.move;

import io.sluicemq.broker.journal.MessageRecord;
import io.sluicemq.broker.queue.checkpoint.QueueSections;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.index.IndexBlock;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.BitSet;
import org.agrona.collections.Long2LongHashMap;
import org.agrona.collections.Long2ObjectHashMap;

/**
 * The new positions that an import still needs: those that the checkpoint chunks list, and those of the records whose
 * index block has yet to arrive.
 */
final class ImportedPositions implements QueueSections.PositionMap {

    private static final int LISTED_BYTES = 2 * Long.BYTES;
    /** The average heap of an entry of {@link #unindexed}, and of {@link #blocks}. */
    private static final int UNINDEXED_BYTES = 32;
    private static final int BLOCK_BYTES = 176;
    /** A record has at most {@link MessageRecord#MAX_QUEUES} entries. */
    private static final int USES_BITS = Character.SIZE;
    private static final long MISSING = -1;

    private final long start;
    private final long[] listed;
    /** The new position of the last record up to each of the first {@link #passed} listed positions. */
    private final long[] floors;
    private final BitSet copied = new BitSet();
    /** By old position: the distance from {@link #start}, followed by the number of entries that have yet to arrive. */
    private final Long2LongHashMap unindexed = new Long2LongHashMap(MISSING);
    private final Long2ObjectHashMap<IndexBlock> blocks = new Long2ObjectHashMap<>();
    private int count;
    private int passed;
    private long last = QueueEntry.NOT_JOURNALED;

    /** @param start no new position is lower */
    ImportedPositions(long start, int listedCount) {
        this.start = start;
        this.listed = new long[listedCount];
        this.floors = new long[listedCount];
    }

    static long initialHeapBytes(int listedCount) {
        return (long) LISTED_BYTES * listedCount;
    }

    long heapBytes() {
        return initialHeapBytes(listed.length) + (long) UNINDEXED_BYTES * unindexed.size()
                + (long) BLOCK_BYTES * blocks.size();
    }

    void addListed(ByteBuffer positions) {
        while (positions.hasRemaining()) {
            listed[count++] = positions.getLong();
        }
    }

    /** Call in ascending order. {@code uses} is the number of entries of index blocks that refer to the record. */
    void onCopied(long exported, long position, long uses) {
        for (; passed < count && listed[passed] <= exported; passed++) {
            copied.set(passed, listed[passed] == exported);
            floors[passed] = listed[passed] == exported ? position : last;
        }
        last = position;
        if (uses > 0) {
            unindexed.put(exported, ((position - start) << USES_BITS) | uses);
        }
    }

    void onBlockCopied(long exported, IndexBlock copy) {
        blocks.put(exported, copy);
    }

    /** Returns the new position for an entry of an index block, and forgets the record after its last entry. */
    long take(long exported) {
        long found = unindexed.get(exported);
        if (found == MISSING) {
            throw new IllegalStateException("the export lacks the record at position " + exported);
        }
        if ((char) found == 1) {
            unindexed.remove(exported);
        } else {
            unindexed.put(exported, found - 1);
        }
        return start + (found >>> USES_BITS);
    }

    /** Each block has one reference, so this also forgets the block. */
    @Override
    public IndexBlock copyOf(IndexBlock block) {
        if (blocks.remove(block.position()) instanceof IndexBlock copy) {
            return block.copiedTo(copy);
        }
        throw new IllegalStateException("the export lacks the index block at position " + block.position());
    }

    @Override
    public long find(long position) {
        int index = position < 0 ? -1 : indexOf(position);
        return index >= 0 && copied.get(index) ? floors[index] : MISSING;
    }

    @Override
    public long floor(long position) {
        if (position < 0) {
            return QueueEntry.NOT_JOURNALED;
        }
        int index = indexOf(position);
        return index < passed ? floors[index] : last;
    }

    private int indexOf(long position) {
        int index = Arrays.binarySearch(listed, 0, count, position);
        if (index < 0) {
            throw new IllegalStateException("the export does not list position " + position);
        }
        return index;
    }
}
