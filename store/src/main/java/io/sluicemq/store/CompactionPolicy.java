package io.sluicemq.store;

import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the segment to compact. Normally only sparse segments are worth the copying. While space is short,
 * producers would be blocked otherwise, so any segment with a tenth to gain qualifies. Confined to the housekeeping thread.
 */
final class CompactionPolicy {

    private static final double FULL_THRESHOLD = 0.9;

    private static final double MAX_UNUSED_RATIO = 0.25;
    private static final int COPY_OVERHEAD_BYTES =
            JournalRecordFormat.HEADER_BYTES + JournalRecordFormat.MOVED_PREFIX_BYTES;

    private final ActiveSegmentList segments;
    private final JournalOptions options;
    private final Map<JournalSegment, Long> retainedAfterScan = new HashMap<>();

    CompactionPolicy(ActiveSegmentList segments, JournalOptions options) {
        this.segments = segments;
        this.options = options;
    }

    /**
     * Returns the sparsest eligible segment, or null.
     *
     * @param capacityBytes the space available for copies from a segment that is not {@link #isSparse sparse}
     */
    @Nullable
    JournalSegment select(long replayStart, boolean spaceIsShort, long capacityBytes) {
        retainedAfterScan.keySet().removeIf(each -> each.deleted);
        JournalSegment best = null;
        long totalGain = 0;
        for (JournalSegment each : segments.all()) {
            if (each.end > replayStart) {
                break;
            }
            if (each.rescanRequested) {
                each.rescanRequested = false;
                retainedAfterScan.remove(each);
            }
            if (!each.isIdle() && each.retainedBytes() < retainedAfterScan.getOrDefault(each, Long.MAX_VALUE)) {
                totalGain += gainBytes(each);
                best = best == null || liveRatio(each) < liveRatio(best) ? each : best;
            }
        }
        if (best == null || isSparse(best)) {
            return best;
        }
        // A smaller gain frees no file. It is typical of a queue that is being drained in order.
        return spaceIsShort && totalGain >= options.segmentBytes() && liveBytes(best) <= capacityBytes ? best : null;
    }

    boolean isSparse(JournalSegment segment) {
        return liveRatio(segment) < options.compactionThreshold();
    }

    /** A segment that is still in use after a scan is retried on request, or once its retained bytes decrease. */
    void onScanned(JournalSegment segment) {
        if (!segment.isIdle()) {
            retainedAfterScan.put(segment, segment.retainedBytes());
        }
    }

    /** The bytes that compacting the segment would free, or 0 if they are too few. Thread-safe. */
    static long gainBytes(JournalSegment segment) {
        // The copies would leave a similar part of their segments unused.
        double unused = Math.min(MAX_UNUSED_RATIO,
                (double) (SegmentHeader.BYTES + segment.unusedEndBytes) / segment.sizeBytes());
        long copyBytes = segment.retainedBytes() + segment.retainedRecords() * COPY_OVERHEAD_BYTES;
        long cost = Math.max(liveBytes(segment), (long) (copyBytes / (1 - unused)));
        return cost < FULL_THRESHOLD * segment.sizeBytes() ? segment.sizeBytes() - cost : 0;
    }

    private static double liveRatio(JournalSegment segment) {
        return (double) liveBytes(segment) / segment.sizeBytes();
    }

    /**
     * Retained bytes understate records that several queues shared, and large records that leave part of a segment
     * unused. Copies therefore count with their real size until some are released, or they would be copied forever.
     */
    private static long liveBytes(JournalSegment segment) {
        long retained = segment.retainedBytes();
        boolean copiesLive = retained >= FULL_THRESHOLD * segment.retainedAfterCopy;
        return copiesLive ? Math.max(retained, segment.copiedBytes.get()) : retained;
    }
}
