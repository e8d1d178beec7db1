package io.sluicemq.broker.feature.move;

import static java.util.Objects.requireNonNull;

import io.sluicemq.broker.journal.MessageRecord;
import io.sluicemq.broker.queue.checkpoint.QueueSections;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.index.BlockContents;
import io.sluicemq.broker.queue.index.IndexBlock;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.TreeMap;
import org.agrona.collections.Long2LongHashMap;
import org.agrona.collections.Long2ObjectHashMap;
import org.jspecify.annotations.Nullable;

/**
 * The new positions that one pass of an import still needs: those that the checkpoint chunks list, those of the records
 * whose index block has yet to arrive, and those that it takes over from the {@linkplain PreviousPass previous pass}.
 */
final class ImportedPositions implements QueueSections.PositionMap {

    private static final int LISTED_BYTES = 3 * Long.BYTES;
    /** The average heap of an entry of {@link #unindexed}, of {@link #expanded} and of {@link #blocks}. */
    private static final int UNINDEXED_BYTES = 32;
    private static final int EXPANDED_BYTES = 88;
    private static final int BLOCK_BYTES = 176;
    /** A record has at most {@link MessageRecord#MAX_QUEUES} entries. */
    private static final int USES_BITS = Character.SIZE;
    private static final long MISSING = -1;

    private final long start;
    private final long[] listed;
    /** The new position of each listed record, or {@link #MISSING}. */
    private final long[] copies;
    /**
     * The highest new position of the records up to each listed position. It lacks the records of this pass from index
     * {@link #passed} on.
     */
    private final long[] floors;
    /** By old position: the distance from {@link #start}, followed by the number of entries that have yet to arrive. */
    private final Long2LongHashMap unindexed = new Long2LongHashMap(MISSING);
    /** The copies of the blocks that no other block refers to yet, by old position. */
    private final Long2ObjectHashMap<IndexBlock> blocks = new Long2ObjectHashMap<>();
    /** The records of the expanded blocks that this pass has not passed. */
    private final TreeMap<Long, Long> expanded = new TreeMap<>();
    private @Nullable ImportedPositions previous;
    private int count;
    private int passed;
    /** The highest new position of this pass so far, and of all passes. */
    private long last = QueueEntry.NOT_JOURNALED;
    private long highest = QueueEntry.NOT_JOURNALED;

    /** @param start no new position is lower */
    ImportedPositions(long start, int listedCount, @Nullable ImportedPositions previous) {
        this.start = start;
        this.listed = new long[listedCount];
        this.copies = new long[listedCount];
        this.floors = new long[listedCount];
        this.previous = previous;
        if (previous != null) {
            previous.previous = null;
            previous.expanded.clear();
            highest = previous.highest;
        }
    }

    static long initialHeapBytes(int listedCount) {
        return (long) LISTED_BYTES * listedCount;
    }

    long heapBytes() {
        return initialHeapBytes(listed.length) + (long) UNINDEXED_BYTES * unindexed.size()
                + (long) EXPANDED_BYTES * expanded.size() + (long) BLOCK_BYTES * blocks.size()
                + (previous == null ? 0 : previous.heapBytes());
    }

    /** A listed record in an unchanged block is not sent again, and the previous pass has listed it too. */
    void addListed(ByteBuffer positions) {
        for (; positions.hasRemaining(); count++) {
            listed[count] = positions.getLong();
            copies[count] = previous == null ? MISSING : previous.findListed(listed[count]);
            floors[count] = previous == null ? QueueEntry.NOT_JOURNALED : previous.floor(listed[count]);
        }
    }

    /** Call in ascending order. {@code uses} is the number of entries of index blocks that refer to the record. */
    void onCopied(long exported, long position, long uses) {
        for (; passed < count && listed[passed] < exported; passed++) {
            floors[passed] = Math.max(floors[passed], last);
        }
        if (passed < count && listed[passed] == exported) {
            copies[passed] = position;
        }
        last = Math.max(last, position);
        highest = Math.max(highest, position);
        if (uses > 0) {
            unindexed.put(exported, ((position - start) << USES_BITS) | uses);
        }
        while (!expanded.isEmpty() && expanded.firstKey() <= exported) {
            expanded.pollFirstEntry();
        }
    }

    /** Like {@link #onCopied}, for a record that an earlier pass has sent. */
    void onSameRecord(long exported, long uses) {
        long position = expanded.getOrDefault(exported, requireNonNull(previous).findListed(exported));
        if (position == MISSING) {
            throw new IllegalStateException("the export lacks the record at position " + exported);
        }
        onCopied(exported, position, uses);
    }

    void onBlockCopied(long exported, IndexBlock copy) {
        blocks.put(exported, copy);
    }

    /** Returns the copy of a block that an earlier pass has sent. */
    IndexBlock previousCopyOf(long exported) {
        if (requireNonNull(previous).blocks.get(exported) instanceof IndexBlock copy) {
            return copy;
        }
        throw new IllegalStateException("the export lacks the index block at position " + exported);
    }

    /** Pairs the old positions in a block of an earlier pass with the contents of its copy. */
    void onExpanded(ByteBuffer exported, BlockContents copy) {
        if (exported.remaining() != Long.BYTES * (copy.blocks().size() + copy.entries().size())) {
            throw new IllegalStateException("an index block of the export does not match its copy");
        }
        copy.blocks().forEach(each -> requireNonNull(previous).blocks.put(exported.getLong(), each));
        copy.entries().forEach(each -> expanded.put(exported.getLong(), each.position()));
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
        if (position >= 0 && Arrays.binarySearch(listed, 0, count, position) < 0) {
            throw new IllegalStateException("the export does not list position " + position);
        }
        return findListed(position);
    }

    private long findListed(long position) {
        int index = Arrays.binarySearch(listed, 0, count, position);
        return index < 0 ? MISSING : copies[index];
    }

    /** The result is too high, which is safe, unless all passes have listed the position. */
    @Override
    public long floor(long position) {
        if (position < 0) {
            return QueueEntry.NOT_JOURNALED;
        }
        int found = Arrays.binarySearch(listed, 0, count, position);
        int index = found < 0 ? -found - 1 : found;
        return index == count ? highest : index < passed ? floors[index] : Math.max(floors[index], last);
    }
}
