package io.sluicemq.broker.queue.checkpoint;

import java.util.Arrays;
import java.util.NavigableMap;
import java.util.TreeMap;

/** A sorted set of journal positions, which takes about three bytes for each if they are close together. */
public final class PositionSet {

    /** Positions are multiples of 8, so a {@code char} identifies one within 512 KiB. */
    private static final int ALIGNMENT_BITS = 3;
    private static final int GROUP_BITS = ALIGNMENT_BITS + Character.SIZE;

    private static final class Group {
        private char[] offsets = new char[4];
        private int size;

        int search(long position) {
            char offset = (char) (position >>> ALIGNMENT_BITS);
            return size == 0 || offsets[size - 1] < offset ? -size - 1 : Arrays.binarySearch(offsets, 0, size, offset);
        }
    }

    private final NavigableMap<Long, Group> groups = new TreeMap<>();

    public boolean isEmpty() {
        return groups.isEmpty();
    }

    /** Ignores a value that is not a position. */
    public void add(long position) {
        if (position < 0 || Long.numberOfTrailingZeros(position) < ALIGNMENT_BITS) {
            return;
        }
        Group group = groups.computeIfAbsent(position >>> GROUP_BITS, _ -> new Group());
        int slot = -group.search(position) - 1;
        if (slot >= 0) {
            if (group.size == group.offsets.length) {
                group.offsets = Arrays.copyOf(group.offsets, 2 * group.size);
            }
            System.arraycopy(group.offsets, slot, group.offsets, slot + 1, group.size++ - slot);
            group.offsets[slot] = (char) (position >>> ALIGNMENT_BITS);
        }
    }

    public boolean contains(long position) {
        return groups.get(position >>> GROUP_BITS) instanceof Group group && group.search(position) >= 0;
    }

    /** Returns whether the set has a position in {@code [lowest, highest]}. */
    boolean overlaps(long lowest, long highest) {
        for (var each = groups.ceilingEntry(lowest >>> GROUP_BITS); each != null;
                each = groups.higherEntry(each.getKey())) {
            long start = each.getKey() << GROUP_BITS;
            int found = each.getValue().search(Math.max(lowest, start));
            int slot = found >= 0 ? found : -found - 1;
            if (slot < each.getValue().size) {
                return start + ((long) each.getValue().offsets[slot] << ALIGNMENT_BITS) <= highest;
            }
        }
        return false;
    }
}
