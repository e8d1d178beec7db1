package io.sluicemq.store;

import io.sluicemq.base.LogEvent;
import io.sluicemq.store.disk.Disk;
import io.sluicemq.store.disk.DiskFile;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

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

    private static final long UNREADABLE_RETRY_NANOS = 60_000_000_000L;

    /** On a full disk, dense segments leave this fraction of a segment for acknowledgements. */
    private static final int RESERVE_DIVISOR = 16;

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
    private final CompactionPolicy policy;
    private final RecordReservation claim = new RecordReservation();
    private volatile long unapplied = Long.MAX_VALUE;

    private Phase phase = Phase.SELECT;
    private long notBefore;
    private long retryAt = Long.MIN_VALUE;
    private final Set<JournalSegment> unreadable = new HashSet<>();
    private long unreadableRetryAt;
    private @Nullable JournalSegment segment;
    private @Nullable DiskFile file;
    private @Nullable SegmentScanner scanner;
    /** Owns the scanner's buffer while it holds a large record, for which the heap has no budget. */
    private @Nullable Arena arena;
    /** The complete payloads of the candidates. */
    private final List<ByteBuffer> payloads = new ArrayList<>();
    /** Whether the segment's last record has been read. */
    private boolean sealed;
    private @Nullable CompactionRecordBatch candidates;
    private int copied;
    private long[] from = {};
    private long[] to = {};
    private int[] payloadBytes = {};
    private int moveCount;
    private long copiesEnd;
    private @Nullable RecordRelocations moves;
    private boolean diskExhausted;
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
        this.policy = new CompactionPolicy(segments, options);
    }

    /** The lowest position of a copy not yet applied, or {@link Long#MAX_VALUE}. Thread-safe. */
    long unapplied() {
        return unapplied;
    }

    boolean isCompacting(JournalSegment other) {
        return segment == other;
    }

    /**
     * Advances the state machine and returns the nanoseconds to wait before the next step.
     *
     * @param noMoreSegments whether the next segment cannot be allocated
     */
    long step(long now, long replayStart, boolean noMoreSegments) throws IOException {
        diskExhausted = noMoreSegments;
        try {
            return advance(now, replayStart);
        } catch (IOException e) {
            // Only reads fail here. One unreadable segment must stop neither the broker nor the compaction of others.
            journal.warn(LogEvent.COMPACTION_FAILED, "Compaction skipped unreadable segment " + segment().fileName(),
                    e);
            journal.onReadFailed(e);
            unreadable.add(segment());
            unreadableRetryAt = now + UNREADABLE_RETRY_NANOS;
            return finishSegment(now);
        }
    }

    /** The segment that is being compacted, in every phase after its selection. */
    private JournalSegment segment() {
        return Objects.requireNonNull(segment);
    }

    private long advance(long now, long replayStart) throws IOException {
        switch (phase) {
            case SELECT -> {
                return selectSegment(now, replayStart);
            }
            case SCAN -> {
                return scan(segment(), Objects.requireNonNull(scanner), now);
            }
            case AWAIT_CANDIDATES -> {
                CompactionRecordBatch batch = Objects.requireNonNull(candidates);
                if (!batch.isComplete()) {
                    return JournalWorkerScheduler.UNTIL_WOKEN;
                }
                if (keptBytes(batch) > capacityBytes() && !policy.isSparse(segment())) {
                    candidates = null;
                    return finishSegment(now);
                }
                startCopying(batch.size());
                return 0;
            }
            case COPY -> {
                return copy(Objects.requireNonNull(candidates), now);
            }
            case SYNC -> {
                if (!journal.syncForHousekeeper(copiesEnd)) {
                    return JournalWorkerScheduler.UNTIL_WOKEN;
                }
                moves = new RecordRelocations(from, to, payloadBytes, moveCount, wake);
                phase = Phase.AWAIT_APPLIED;
                listener.onMoved(moves);
                return 0;
            }
            case AWAIT_APPLIED -> {
                if (!Objects.requireNonNull(moves).isApplied()) {
                    return JournalWorkerScheduler.UNTIL_WOKEN;
                }
                for (int i = 0; i < moveCount; i++) {
                    JournalSegment target = Objects.requireNonNull(segments.find(to[i]));
                    target.retainedAfterCopy = target.retainedBytes();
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
        if (now >= unreadableRetryAt) {
            unreadable.forEach(each -> each.rescanRequested = true);
            unreadable.clear();
        }
        segment = policy.select(replayStart, journal.isShortOfSpace(), capacityBytes());
        if (segment == null) {
            return unreadable.isEmpty() ? JournalWorkerScheduler.UNTIL_WOKEN : unreadableRetryAt - now;
        }
        file = disk.openReadOnly(segment.fileName());
        scanner = new SegmentScanner(file, segment, journal.journalId(), segment.firstRecord());
        scanner.setAllocator(this::allocateWindow);
        sealed = false;
        phase = Phase.SCAN;
        return 0;
    }

    @SuppressWarnings("MustBeClosedChecker") // the arena is closed by the next allocation or with the segment
    private ByteBuffer allocateWindow(int bytes) {
        freeWindow();
        if (bytes <= SegmentScanner.WINDOW_BYTES) {
            return ByteBuffer.allocate(bytes);
        }
        arena = Arena.ofShared();
        return arena.allocate(bytes).asByteBuffer();
    }

    private void freeWindow() {
        if (arena != null) {
            arena.close();
            arena = null;
        }
    }

    private long capacityBytes() {
        JournalSpace space = journal.space();
        return diskExhausted && !(tail.spare() instanceof JournalSegment spare && !spare.isReserve)
                ? space.reserveBytes() + space.renewableBytes() - options.segmentBytes() / RESERVE_DIVISOR
                : Long.MAX_VALUE;
    }

    private long keptBytes(CompactionRecordBatch batch) {
        return IntStream.range(0, batch.size())
                .filter(batch::isKept)
                .mapToLong(i -> JournalRecordFormat.recordBytes(
                        JournalRecordFormat.MOVED_PREFIX_BYTES + payloads.get(i).limit()))
                .sum();
    }

    private long scan(JournalSegment segment, SegmentScanner scanner, long now) throws IOException {
        if (segment.retainedRecords() == 0 || sealed) {
            return finishSegment(now);
        }
        if (now < notBefore) {
            return notBefore - now;
        }
        List<CompactionRecordBatch.Candidate> batch = new ArrayList<>();
        payloads.clear();
        int bytes = 0;
        SegmentScanner.ScanResult found = SegmentScanner.ScanResult.RECORD;
        while (bytes < BATCH_BYTES && batch.size() < BATCH_RECORDS) {
            found = scanner.next();
            if (found != SegmentScanner.ScanResult.RECORD) {
                break;
            }
            bytes += scanner.payloadBytes() + JournalRecordFormat.HEADER_BYTES;
            addCandidate(scanner, batch);
        }
        // The scanner must not be advanced past the seal.
        sealed = found == SegmentScanner.ScanResult.SEAL;
        if (found == SegmentScanner.ScanResult.NONE) {
            CorruptJournalException corruption = new CorruptJournalException(
                    disk.location(), segment.fileName(), scanner.position() - segment.start, "invalid record");
            journal.warn(LogEvent.COMPACTION_FAILED, "Compaction skipped corrupt data", corruption);
            journal.onReadFailed(corruption);
            sealed = !scanner.skipCorrupt();
        }
        notBefore = now + nanosFor(bytes) / SCAN_FACTOR;
        if (!batch.isEmpty()) {
            candidates = new CompactionRecordBatch(batch, wake);
            phase = Phase.AWAIT_CANDIDATES;
            listener.selectLive(candidates);
            return 0;
        }
        return sealed ? finishSegment(now) : 0;
    }

    private void addCandidate(SegmentScanner scanner, List<CompactionRecordBatch.Candidate> batch) {
        int type = scanner.type();
        ByteBuffer payload = scanner.payload();
        if (type == JournalRecordFormat.MOVED) {
            RelocatedRecord moved = RelocatedRecord.decode(payload);
            type = moved.type();
            payload = moved.payload();
        }
        if (type <= JournalRecordFormat.MAX_USER_TYPE) {
            int bytes = Math.min(payload.remaining(), SegmentScanner.WINDOW_BYTES);
            ByteBuffer copy = ByteBuffer.allocate(bytes).order(ByteOrder.LITTLE_ENDIAN).put(0, payload, 0, bytes);
            batch.add(new CompactionRecordBatch.Candidate(scanner.position(), type, copy));
            // A large record ends the batch, so it stays in the scanner's buffer until it is copied.
            payloads.add(bytes < payload.remaining() ? payload : copy);
        }
    }

    private long finishSegment(long now) throws IOException {
        policy.onScanned(segment());
        close();
        notBefore = Math.max(notBefore, now);
        phase = Phase.SELECT;
        return 0;
    }

    private void startCopying(int size) {
        from = new long[size];
        to = new long[size];
        payloadBytes = new int[size];
        moveCount = 0;
        copied = 0;
        phase = Phase.COPY;
    }

    private long copy(CompactionRecordBatch batch, long now) {
        if (now < retryAt) {
            return retryAt - now; // a failed claim wakes this thread; avoid a busy loop
        }
        for (; copied < batch.size(); copied++) {
            if (!batch.isKept(copied)) {
                continue;
            }
            if (moveCount == 0) {
                unapplied = tail.claimedEnd();
            }
            CompactionRecordBatch.Candidate record = batch.get(copied);
            int length = JournalRecordFormat.MOVED_PREFIX_BYTES + payloads.get(copied).limit();
            int bytes = JournalRecordFormat.recordBytes(length);
            JournalSegment last = tail.lastSegment();
            long position = journal.claim(bytes, claim, ClaimPriority.RESERVED);
            if (position == JournalClient.NO_CAPACITY) {
                journal.wakeWriter();
                retryAt = now + RETRY_NANOS;
                return RETRY_NANOS;
            }
            ByteBuffer target = claim.payload(length);
            RelocatedRecord.encodePrefix(target, record.position(), record.type());
            target.put(payloads.get(copied).duplicate().clear());
            claim.complete(length, JournalRecordFormat.MOVED, journal.synced(), journal.journalId());
            from[moveCount] = record.position();
            to[moveCount] = position;
            payloadBytes[moveCount++] = payloads.get(copied).limit();
            copiesEnd = position + bytes;
            countCopy(last, position, bytes);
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

    /** A copy that starts a new segment also uses up the end of the previous one, which was too small for it. */
    private void countCopy(JournalSegment previous, long position, int bytes) {
        JournalSegment target = Objects.requireNonNull(segments.find(position));
        segment().compacted = true;
        target.copiedBytes.addAndGet(bytes);
        if (target != previous && previous.copiedBytes.get() > 0) {
            previous.copiedBytes.addAndGet(bytes);
        }
    }

    private long nanosFor(int bytes) {
        return (long) (bytes * 1e9 / options.compactionBytesPerSecond());
    }

    void close() throws IOException {
        if (file != null) {
            file.close();
            file = null;
        }
        segment = null;
        scanner = null;
        payloads.clear();
        freeWindow();
    }
}
