package io.sluicemq.store;

import java.util.Arrays;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** Collects the positions of the live records in some segments. Thread-safe. */
public final class LiveRecordSearch {

    static final long NONE = -1;

    private final ActiveSegmentList segments;
    private final Map<JournalSegment, Offsets> found = new IdentityHashMap<>();
    private final long lowest;
    private final long highest;
    private final Runnable wake;
    private volatile boolean completed;

    LiveRecordSearch(List<JournalSegment> segments, Runnable wake) {
        this.segments = new ActiveSegmentList(segments);
        this.lowest = segments.getFirst().start;
        this.highest = segments.getLast().end - 1;
        this.wake = wake;
        segments.forEach(each -> found.put(each, new Offsets()));
    }

    /** The first position that the search covers. */
    public long lowest() {
        return lowest;
    }

    /** The last position that the search covers, inclusive. */
    public long highest() {
        return highest;
    }

    /** The search need not cover every position between its lowest and its highest. */
    public boolean covers(long position) {
        return segments.find(position) != null;
    }

    /** Reports a live record. A repeated position, or one that the search does not cover, has no effect. */
    public synchronized void add(long position) {
        if (segments.find(position) instanceof JournalSegment segment) {
            offsetsOf(segment).add(offsetOf(segment, position));
        }
    }

    /** Completes the search. All {@link #add} calls must happen before this call. */
    public void complete() {
        completed = true;
        wake.run();
    }

    boolean isComplete() {
        return completed;
    }

    /** Returns the first live record of a segment at or after a position, or {@link #NONE}. */
    synchronized long next(JournalSegment segment, long from) {
        int offset = offsetsOf(segment).next(offsetOf(segment, Math.max(from, segment.start)));
        return offset < 0 ? NONE : segment.start + offset;
    }

    private Offsets offsetsOf(JournalSegment segment) {
        return Objects.requireNonNull(found.get(segment));
    }

    private static int offsetOf(JournalSegment segment, long position) {
        return Math.toIntExact(position - segment.start);
    }

    /** A set that takes at most 16 bytes per distinct value, however many queues report each. */
    private static final class Offsets {
        private int[] values = new int[16];
        private int size;
        private boolean sorted = true;

        void add(int offset) {
            if (size == values.length) {
                sort();
                values = size > values.length / 2 ? Arrays.copyOf(values, 2 * values.length) : values;
            }
            sorted &= size == 0 || values[size - 1] < offset;
            values[size++] = offset;
        }

        /** Returns the lowest value that is not below this one, or -1. */
        int next(int from) {
            sort();
            int index = Arrays.binarySearch(values, 0, size, from);
            index = index < 0 ? -index - 1 : index;
            return index < size ? values[index] : -1;
        }

        private void sort() {
            if (!sorted) {
                Arrays.sort(values, 0, size);
                int distinct = 1;
                for (int i = 1; i < size; i++) {
                    if (values[i] != values[distinct - 1]) {
                        values[distinct++] = values[i];
                    }
                }
                size = distinct;
                sorted = true;
            }
        }
    }
}
