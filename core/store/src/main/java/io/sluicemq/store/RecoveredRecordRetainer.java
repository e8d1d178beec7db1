package io.sluicemq.store;

import io.sluicemq.base.CountFormat;
import java.util.List;

/** Retains the records that are live after a replay, and finds those whose segment is missing or truncated. */
final class RecoveredRecordRetainer implements JournalReplayVisitor.LiveRecords {

    private final ActiveSegmentList segments;
    private final long end;
    private JournalSegment current = new JournalSegment(0, 0);
    private long bytes;
    private long records;
    private long missing;
    private long firstMissing = Long.MAX_VALUE;

    /** @param end the position after the last record */
    RecoveredRecordRetainer(List<JournalSegment> segments, long end) {
        this.segments = new ActiveSegmentList(segments);
        this.end = end;
    }

    @Override
    public void retain(long position, int payloadBytes) {
        if (position < current.start || position >= Math.min(current.end, end)) {
            JournalSegment found = segments.find(position);
            if (found == null || position >= end) {
                missing++;
                firstMissing = Math.min(firstMissing, position);
                return;
            }
            flush();
            current = found;
        }
        bytes += payloadBytes;
        records++;
    }

    @Override
    public boolean retainAll(long lowest, long highest, long payloadBytes, long count) {
        JournalSegment segment = segments.find(lowest);
        if (segment == null || highest >= Math.min(segment.end, end)) {
            return false;
        }
        segment.retain(payloadBytes, count);
        return true;
    }

    @Override
    public void keepForCheckpoints(long position) {
        if (segments.find(position) instanceof JournalSegment segment) {
            segment.keepUntil(end + 1);
        }
    }

    private void flush() {
        current.retain(bytes, records);
        bytes = 0;
        records = 0;
    }

    /** @throws CorruptJournalException if a retained record is not in the journal */
    void finish(String directory) throws CorruptJournalException {
        flush();
        if (missing > 0) {
            long start = segments.expectedStart(firstMissing);
            boolean exists = segments.find(start) != null;
            throw new CorruptJournalException(directory, SegmentHeader.fileName(start),
                    exists ? firstMissing - start : 0,
                    "the segment is " + (exists ? "truncated" : "missing") + "; the journal lacks "
                            + CountFormat.format(missing, "queued message"));
        }
    }
}
