package io.sluicemq.store;

import io.sluicemq.base.LogEvent;
import io.sluicemq.store.disk.Disk;
import io.sluicemq.store.disk.DiskFile;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Slowly verifies the synced records of all segments with live data, so that damage is found before a consumer needs
 * the message. It reads from the device, and only reports. The public methods are thread-safe.
 */
public final class JournalScrubber {

    static final long PASS_INTERVAL_NANOS = TimeUnit.MINUTES.toNanos(10);
    static final long STEP_NANOS = TimeUnit.MILLISECONDS.toNanos(250);
    private static final int STEP_BYTES = SegmentScanner.WINDOW_BYTES;

    private final Journal journal;
    private final Disk disk;
    private final ActiveSegmentList segments;
    private final ArrayDeque<JournalSegment> remaining = new ArrayDeque<>();
    private final AtomicLong verifiedBytes = new AtomicLong();
    private volatile boolean closing;
    private long position;
    private long dueNanos;

    JournalScrubber(Journal journal, Disk disk, ActiveSegmentList segments, long nowNanos) {
        this.journal = journal;
        this.disk = disk;
        this.segments = segments;
        this.dueNanos = nowNanos + PASS_INTERVAL_NANOS;
    }

    /** The total size of the records that have been verified, counted once per pass. */
    public long verifiedBytes() {
        return verifiedBytes.get();
    }

    /** The number of present segments in which this scrubber has found corruption. */
    public long corruptSegments() {
        return Arrays.stream(segments.all()).filter(each -> each.corrupt).count();
    }

    void close() {
        closing = true;
    }

    /** A {@link JournalWorkerScheduler.Step}. */
    long step() {
        if (closing) {
            return JournalWorkerScheduler.TERMINATED;
        }
        long now = journal.nanoTime();
        if (now - dueNanos >= 0) {
            if (remaining.isEmpty()) {
                remaining.addAll(Arrays.asList(segments.all()));
            }
            if (scrub(remaining.element())) {
                remaining.remove();
                position = 0;
            }
            dueNanos = now + (remaining.isEmpty() ? PASS_INTERVAL_NANOS : STEP_NANOS);
        }
        return dueNanos - now;
    }

    /** Returns whether the segment is finished. */
    private boolean scrub(JournalSegment segment) {
        segment.beginRead();
        try {
            return segment.deleted || segment.corrupt || segment.retainedRecords() == 0 || verifyNextPart(segment);
        } catch (IOException e) {
            segment.corrupt = e instanceof CorruptJournalException;
            journal.warn(LogEvent.SCRUB_FAILED, "The background check found damage", e);
            journal.onReadFailed(e);
            return true;
        } finally {
            segment.endRead();
        }
    }

    private boolean verifyNextPart(JournalSegment segment) throws IOException {
        long synced = journal.synced();
        // The heap has no budget for a large record, or for the length that a corrupt one claims.
        try (DiskFile file = disk.openUncached(segment.fileName()); Arena arena = Arena.ofConfined()) {
            if (position == 0 && SegmentHeader.readIfIntact(file, disk.location()) == null) {
                throw new CorruptJournalException(disk.location(), segment.fileName(), 0, "invalid segment header");
            }
            SegmentScanner scanner = new SegmentScanner(file, segment, journal.journalId(), position);
            scanner.setAllocator(bytes -> arena.allocate(bytes).asByteBuffer());
            // Stopping short of the scanner's window usually saves the read of a second one.
            long limit = Math.min(synced, scanner.endPosition() + STEP_BYTES - STEP_BYTES / 8);
            while (scanner.endPosition() < limit) {
                SegmentScanner.ScanResult found = scanner.next();
                if (found == SegmentScanner.ScanResult.NONE) {
                    throw journal.corruptionAt(scanner.position(), "invalid record");
                }
                verifiedBytes.addAndGet(scanner.endPosition() - scanner.position());
                if (found == SegmentScanner.ScanResult.SEAL) {
                    return true;
                }
            }
            position = scanner.endPosition();
            return position >= synced;
        }
    }
}
