package io.sluicemq.broker.feature.move;

import java.util.Arrays;
import java.util.TreeMap;
import org.agrona.collections.Int2IntHashMap;

/** Journal positions with a count for each. They are grouped by range, so that sorting a group does not delay a loop. */
final class PositionCounts {

    private static final int GROUP_BYTES = 256 << 10;
    /** The average heap of a position in its hash table, and the heap of an empty group. */
    private static final int POSITION_BYTES = 16;
    private static final int EMPTY_GROUP_BYTES = 192;

    /** The positions ascend. */
    record Group(long[] positions, int[] counts) {}

    private final TreeMap<Long, Int2IntHashMap> groups = new TreeMap<>();
    private int size;

    /** Adds the position even if the count is 0. */
    void add(long position, int count) {
        int offset = (int) (position % GROUP_BYTES);
        Int2IntHashMap group = groups.computeIfAbsent(position - offset, _ -> new Int2IntHashMap(-1));
        int before = group.get(offset);
        size += before < 0 ? 1 : 0;
        group.put(offset, Math.max(0, before) + count);
    }

    boolean contains(long position) {
        int offset = (int) (position % GROUP_BYTES);
        return groups.get(position - offset) instanceof Int2IntHashMap group && group.containsKey(offset);
    }

    /** Removes the groups that end at or before a position. */
    void removeBefore(long position) {
        while (firstEnd() <= position) {
            size -= groups.pollFirstEntry().getValue().size();
        }
    }

    int size() {
        return size;
    }

    long heapBytes() {
        return (long) POSITION_BYTES * size + (long) EMPTY_GROUP_BYTES * groups.size();
    }

    /** Returns where the range of the first group starts, or {@link Long#MAX_VALUE}. */
    long firstStart() {
        return groups.isEmpty() ? Long.MAX_VALUE : groups.firstKey();
    }

    /** Returns where that range ends, or {@link Long#MAX_VALUE}. */
    long firstEnd() {
        return groups.isEmpty() ? Long.MAX_VALUE : groups.firstKey() + GROUP_BYTES;
    }

    Group removeFirst() {
        long start = groups.firstKey();
        Int2IntHashMap group = groups.pollFirstEntry().getValue();
        size -= group.size();
        long[] positions = group.keySet().stream().mapToLong(offset -> start + offset).sorted().toArray();
        return new Group(positions,
                Arrays.stream(positions).mapToInt(each -> group.get((int) (each - start))).toArray());
    }
}
