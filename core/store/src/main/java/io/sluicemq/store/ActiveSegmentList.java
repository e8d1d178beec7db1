package io.sluicemq.store;

import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The segments in use, sorted by position. Copy-on-write, so lookups from any thread are lock-free. */
final class ActiveSegmentList {

    private final AtomicReference<JournalSegment[]> sorted;

    ActiveSegmentList(List<JournalSegment> initial) {
        sorted = new AtomicReference<>(initial.toArray(JournalSegment[]::new));
    }

    /** Returns the segment containing the position, or null. */
    @Nullable
    JournalSegment find(long position) {
        JournalSegment[] all = sorted.get();
        int low = 0;
        int high = all.length - 1;
        while (low <= high) {
            int middle = (low + high) >>> 1;
            JournalSegment segment = all[middle];
            if (position < segment.start) {
                high = middle - 1;
            } else if (position >= segment.end) {
                low = middle + 1;
            } else {
                return segment;
            }
        }
        return null;
    }

    /**
     * Returns the start of the segment that should contain the position, even if it is missing or truncated. Where
     * adjacent segments are absent, assumes that they had the median size. The list must not be empty.
     */
    long expectedStart(long position) {
        JournalSegment[] all = all();
        long size = Stream.of(all).mapToLong(JournalSegment::sizeBytes).sorted().toArray()[all.length / 2];
        JournalSegment previous = new JournalSegment(0, 0);
        long boundary = all[all.length - 1].start;
        for (JournalSegment each : all) {
            if (each.start > position) {
                boundary = each.start;
                break;
            }
            previous = each;
        }
        long start = position - Math.floorMod(position - boundary, size);
        boolean inPrevious = position < previous.end
                || start <= previous.start
                || start < previous.end && previous.end % SegmentHeader.BYTES != 0;
        return inPrevious ? previous.start : Math.max(start, previous.end);
    }

    /** The segment must follow all existing ones. */
    void add(JournalSegment segment) {
        sorted.updateAndGet(all -> {
            JournalSegment[] more = java.util.Arrays.copyOf(all, all.length + 1);
            more[all.length] = segment;
            return more;
        });
    }

    void remove(JournalSegment segment) {
        sorted.updateAndGet(
                all -> java.util.Arrays.stream(all).filter(each -> each != segment).toArray(JournalSegment[]::new));
    }

    /** Returns a sorted snapshot, which must not be modified. */
    JournalSegment[] all() {
        return sorted.get();
    }
}
