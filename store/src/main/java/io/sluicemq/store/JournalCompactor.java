package io.sluicemq.store;

import io.sluicemq.store.disk.Disk;
import io.sluicemq.store.disk.DiskFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;

/**
 * Compacts sparse segments: asks the listener which records are live, copies them to the tail and reports their new
 * positions. Processes one batch at a time, rate-limited, on the housekeeping thread.
 *
 * <p>Invariant: from before a batch's first copy is claimed until the listener has applied the batch, {@code unapplied}
 * is at or below all its new positions. Recovery replays from there, because a concurrent checkpoint may miss the
 * moves.
 */
final class JournalCompactor {

    private static final int BATCH_BYTES = 256 << 10;
    private static final int BATCH_RECORDS = 1024;
    /** Scanning is cheaper than copying and syncing, so its rate limit is higher by this factor. */
    private static final int SCAN_FACTOR = 16;
    private static final long RETRY_NANOS = 10_000_000;

    private enum Phase {
        SELECT, SCAN, AWAIT_CANDIDATES, COPY, SYNC, AWAIT_APPLIED
    }

    private final Journal journal;
    private final Disk disk;
    private final ActiveSegmentList segments;
    private final JournalTail tail;
    private final JournalOptions options;
    private final CompactionListener listener;
    private final Runnable wake;
    private final RecordReservation claim = new RecordReservation();
    private volatile long unapplied = Long.MAX_VALUE;

    private Phase phase = Phase.SELECT;
    private long notBefore;
    private long retryAt = Long.MIN_VALUE;
    private JournalSegment segment;
    private DiskFile file;
    private SegmentScanner scanner;
    /** Whether the segment's last record has been read. */
    private boolean sealed;
    private CompactionRecordBatch candidates;
    private int copied;
    private long[] from;
    private long[] to;
    private int[] payloadBytes;
    private int moveCount;
    private long copiesEnd;
    private RecordRelocations moves;
    private final java.util.Map<JournalSegment, Long> retainedAfterScan = new java.util.HashMap<>();
    private long bytesCopied;
    private int batchBytes;

    JournalCompactor(Journal journal, Disk disk, ActiveSegmentList segments, JournalTail tail, JournalOptions options,
            CompactionListener listener, Runnable wake) {
        this.journal = journal;
        this.disk = disk;
        this.segments = segments;
        this.tail = tail;
        this.options = options;
        this.listener = listener;
        this.wake = wake;
    }

    /** The lowest position of a copy not yet applied, or {@link Long#MAX_VALUE}. Thread-safe. */
    long unapplied() {
        return unapplied;
    }

    boolean isCompacting(JournalSegment other) {
        return segment == other;
    }

    /** Advances the state machine and returns the nanoseconds to wait before the next step. */
    long step(long now, long replayStart) throws IOException {
        switch (phase) {
            case SELECT -> {
                return selectSegment(now, replayStart);
            }
            case SCAN -> {
                return scan(now);
            }
            case AWAIT_CANDIDATES -> {
                if (!candidates.isComplete()) {
                    return JournalWorkerScheduler.UNTIL_WOKEN;
                }
                startCopying();
                return 0;
            }
            case COPY -> {
                return copy(now);
            }
            case SYNC -> {
                if (journal.synced() < copiesEnd) {
                    journal.requestSync(copiesEnd);
                    return JournalWorkerScheduler.UNTIL_WOKEN;
                }
                moves = new RecordRelocations(from, to, payloadBytes, moveCount, wake);
                phase = Phase.AWAIT_APPLIED;
                listener.onMoved(moves);
                return 0;
            }
            case AWAIT_APPLIED -> {
                if (!moves.isApplied()) {
                    return JournalWorkerScheduler.UNTIL_WOKEN;
                }
                unapplied = Long.MAX_VALUE;
                moves = null;
                phase = Phase.SCAN;
                return 0;
            }
        }
        throw new AssertionError(phase);
    }

    private long selectSegment(long now, long replayStart) throws IOException {
        if (now < notBefore) {
            return notBefore - now;
        }
        segment = sparsest(replayStart);
        if (segment == null) {
            return JournalWorkerScheduler.UNTIL_WOKEN;
        }
        file = disk.openReadOnly(segment.fileName());
        scanner = new SegmentScanner(file, segment, journal.journalId(), segment.firstRecord());
        sealed = false;
        phase = Phase.SCAN;
        return 0;
    }

    private JournalSegment sparsest(long replayStart) {
        JournalSegment best = null;
        double bestRatio = options.compactionThreshold();
        retainedAfterScan.keySet().removeIf(each -> each.deleted);
        for (JournalSegment each : segments.all()) {
            if (each.end > replayStart) {
                break;
            }
            double ratio = (double) each.retainedBytes() / each.sizeBytes();
            Long before = retainedAfterScan.get(each);
            if (ratio < bestRatio && !each.isIdle() && (before == null || each.retainedBytes() < before)) {
                best = each;
                bestRatio = ratio;
            }
        }
        return best;
    }

    private long scan(long now) throws IOException {
        if (segment.retainedRecords() == 0) {
            return finishSegment(now);
        }
        if (sealed) {
            return finishSegment(now);
        }
        if (now < notBefore) {
            return notBefore - now;
        }
        List<CompactionRecordBatch.Candidate> batch = new ArrayList<>();
        int bytes = 0;
        SegmentScanner.ScanResult found = SegmentScanner.ScanResult.RECORD;
        while (bytes < BATCH_BYTES && batch.size() < BATCH_RECORDS) {
            found = scanner.next();
            if (found != SegmentScanner.ScanResult.RECORD) {
                break;
            }
            bytes += scanner.payloadBytes() + JournalRecordFormat.HEADER_BYTES;
            addCandidate(batch);
        }
        if (found == SegmentScanner.ScanResult.NONE) {
            throw new CorruptJournalException(disk.location(), segment.fileName(), scanner.position() - segment.start,
                    "invalid record");
        }
        // The scanner must not be advanced past the seal.
        sealed = found == SegmentScanner.ScanResult.SEAL;
        notBefore = now + nanosFor(bytes) / SCAN_FACTOR;
        if (!batch.isEmpty()) {
            candidates = new CompactionRecordBatch(batch, wake);
            phase = Phase.AWAIT_CANDIDATES;
            listener.selectLive(candidates);
            return 0;
        }
        return sealed ? finishSegment(now) : 0;
    }

    private void addCandidate(List<CompactionRecordBatch.Candidate> batch) {
        int type = scanner.type();
        ByteBuffer payload = scanner.payload();
        if (type == JournalRecordFormat.MOVED) {
            RelocatedRecord moved = RelocatedRecord.decode(payload);
            batch.add(new CompactionRecordBatch.Candidate(scanner.position(), moved.type(), copyOf(moved.payload())));
        } else if (type <= JournalRecordFormat.MAX_USER_TYPE) {
            batch.add(new CompactionRecordBatch.Candidate(scanner.position(), type, copyOf(payload)));
        }
    }

    private static ByteBuffer copyOf(ByteBuffer payload) {
        byte[] bytes = new byte[payload.remaining()];
        payload.get(bytes);
        return ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    /** A segment that is still in use after a full scan is retried only once its retained bytes have decreased. */
    private long finishSegment(long now) throws IOException {
        if (!segment.isIdle()) {
            retainedAfterScan.put(segment, segment.retainedBytes());
        }
        close();
        notBefore = Math.max(notBefore, now);
        phase = Phase.SELECT;
        return 0;
    }

    private void startCopying() {
        int size = candidates.size();
        from = new long[size];
        to = new long[size];
        payloadBytes = new int[size];
        moveCount = 0;
        copied = 0;
        phase = Phase.COPY;
    }

    private long copy(long now) {
        if (now < retryAt) {
            return retryAt - now; // a failed claim wakes this thread; avoid a busy loop
        }
        for (; copied < candidates.size(); copied++) {
            if (!candidates.isKept(copied)) {
                continue;
            }
            if (moveCount == 0) {
                unapplied = tail.claimedEnd();
            }
            CompactionRecordBatch.Candidate record = candidates.get(copied);
            int length = JournalRecordFormat.MOVED_PREFIX_BYTES + record.payload().limit();
            int bytes = JournalRecordFormat.recordBytes(length);
            long position = journal.claim(bytes, claim, true);
            if (position == JournalClient.NO_CAPACITY) {
                journal.wakeWriter();
                retryAt = now + RETRY_NANOS;
                return RETRY_NANOS;
            }
            ByteBuffer target = claim.payload(length);
            RelocatedRecord.encodePrefix(target, record.position(), record.type());
            target.put(record.payload().duplicate().clear());
            claim.complete(length, JournalRecordFormat.MOVED, journal.synced(), journal.journalId());
            from[moveCount] = record.position();
            to[moveCount] = position;
            payloadBytes[moveCount++] = record.payload().limit();
            copiesEnd = position + bytes;
            bytesCopied += bytes;
            batchBytes += bytes;
        }
        candidates = null;
        if (moveCount == 0) {
            phase = Phase.SCAN;
            return 0;
        }
        journal.wakeWriter();
        notBefore += nanosFor(batchBytes);
        batchBytes = 0;
        phase = Phase.SYNC;
        return 0;
    }

    private long nanosFor(int bytes) {
        return (long) (bytes * 1e9 / options.compactionBytesPerSecond());
    }

    /** Abandons the current, unreadable segment and excludes it from further compaction. */
    void skipSegment() throws IOException {
        if (segment != null) {
            retainedAfterScan.put(segment, 0L);
        }
        close();
        phase = Phase.SELECT;
    }

    void close() throws IOException {
        if (file != null) {
            file.close();
            file = null;
        }
        segment = null;
        scanner = null;
    }

    long bytesCopied() {
        return bytesCopied;
    }
}
