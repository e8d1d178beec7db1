package io.sluicemq.store;

import io.sluicemq.base.Distribution;
import io.sluicemq.base.LogEvent;
import io.sluicemq.base.LogLimit;
import io.sluicemq.base.Loop;
import io.sluicemq.store.disk.Disk;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicReference;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An append-only journal in one directory, to which the caller must guarantee exclusive access. To use it,
 * {@link #open} it, {@link #attach} each event loop, {@link #retain} the recovered records that are still live, and
 * {@link #start} the writer, housekeeping, checkpoint and reader threads.
 *
 * <p>A record is identified by its byte position, which increases across segments and restarts. A position is reused
 * only if a crash lost the record before it was durable.
 *
 * <p>Thread-safe unless noted. The state alternates between open and full until it becomes failed or closed.
 */
public final class Log {

    private static final String FAILED_LINE =
            "Journal I/O failed; rejecting further writes. Confirmed messages are on disk. Cause: {}";

    private static final Logger LOG = LoggerFactory.getLogger(Log.class);

    private static final long FULL_LINE_NANOS = 10_000_000_000L;

    /** Per event type and interval. */
    private static final int LINES = 5;
    private static final long LINES_NANOS = 10_000_000_000L;

    private final LogOptions options;
    private final Disk disk;
    private final Workers workers;
    private final UUID id;
    private final long logId;
    private final RecoveryReport report;
    private final Segments segments;
    private final Tail tail;
    private final Writer writer;
    private final Checkpointer checkpointer;
    private final List<Reader> readers = new ArrayList<>();
    private final List<LogPort> ports = new CopyOnWriteArrayList<>();
    private final Map<LogEvent, LogLimit> lines = new ConcurrentHashMap<>();
    private final AtomicReference<LogState> state = new AtomicReference<>(LogState.OPEN);
    private volatile long durable;
    private Compactor compactor;
    /** This field and the next two are confined to the housekeeping thread. */
    private boolean fullIsLogged;
    private int fullNotLogged;
    private long nextFullLineNanos;
    private Keeper keeper;
    private volatile Workers.Worker writerWorker;
    private volatile Workers.Worker keeperWorker;
    private volatile Workers.Worker checkpointWorker;
    private final List<Workers.Worker> readerWorkers = new ArrayList<>();

    private Log(Disk disk, LogOptions options, Workers workers, Recovery recovery) {
        this.disk = disk;
        this.options = options;
        this.workers = workers;
        this.id = recovery.log();
        this.logId = SegmentHeader.maskOf(id);
        this.report = recovery.report();
        this.segments = new Segments(recovery.segments());
        this.tail = new Tail(options, segments, recovery.last(), recovery.end());
        this.tail.tell(this::roomAppeared, this::wakeKeeper);
        if (recovery.spare() != null) {
            tail.offerSpare(null, recovery.spare());
        }
        this.writer = new Writer(this, disk, options, workers, tail, recovery.end());
        this.checkpointer = new Checkpointer(this, disk, recovery.checkpoints(), recovery.badCheckpoints());
        this.durable = recovery.end();
        for (int i = 0; i < options.readers(); i++) {
            readers.add(new Reader(this, disk, segments, options));
        }
    }

    /**
     * Opens the journal, or creates one in an empty directory. Blocks while it replays the latest checkpoint and the
     * subsequent records to the visitor.
     *
     * @throws DamagedLog if synced data is missing or corrupt
     * @throws ForeignLog if the directory holds foreign files or an unsupported format
     */
    public static Log open(Disk disk, LogOptions options, Workers workers, LogVisitor visitor) throws IOException {
        return open(disk, options, workers, visitor, UUID.randomUUID());
    }

    /** Opens the journal, using the given ID if it has to be created. */
    public static Log open(Disk disk, LogOptions options, Workers workers, LogVisitor visitor, UUID freshId)
            throws IOException {
        Recovery recovery = new Recovery(disk, visitor);
        recovery.read();
        for (String bad : recovery.badCheckpoints()) {
            LogEvent.CHECKPOINT_DAMAGED.log(LOG,
                    "Ignoring corrupt {} in {}; recovering from an older checkpoint or the full journal", bad,
                    disk.location());
        }
        RecoveryReport report = recovery.report();
        if (report.cutBytes() > 0) {
            LogEvent.LOG_CUT.log(LOG,
                    "Truncated {} bytes of incomplete journal writes at offset {} of {} in {}", report.cutBytes(),
                    report.cutOffset(), report.cutFile(), disk.location());
        }
        recovery.prepare(options, freshId);
        return new Log(disk, options, workers, recovery);
    }

    public RecoveryReport recovery() {
        return report;
    }

    public UUID id() {
        return id;
    }

    public LogOptions options() {
        return options;
    }

    /** Creates the client for an event loop. Call before {@link #start} or on that loop. */
    public LogPort attach(Loop loop, LogListener listener) {
        LogPort port = new LogPort(this, loop, listener);
        ports.add(port);
        return port;
    }

    /**
     * Starts the background threads. Live recovered records must already be retained.
     *
     * @param liveness null to disable compaction
     */
    public void start(Liveness liveness) {
        if (liveness != null && options.sparseBelow() > 0) {
            compactor = new Compactor(this, disk, segments, tail, options, liveness, this::wakeKeeper);
        }
        keeper = new Keeper(this, disk, segments, tail, options, workers, checkpointer, compactor,
                () -> readers.forEach(Reader::wake));
        for (int i = 0; i < readers.size(); i++) {
            Workers.Worker worker = workers.start("journal-reader-" + i, readers.get(i));
            readers.get(i).runBy(worker);
            readerWorkers.add(worker);
        }
        checkpointWorker = workers.start("journal-checkpoints", checkpointer);
        checkpointer.runBy(checkpointWorker);
        keeperWorker = workers.start("journal-housekeeper", keeper);
        writerWorker = workers.start("journal-writer", writer);
    }

    /**
     * Syncs all committed records and stops the threads; later claims fail. Blocks, so it must not run on an event
     * loop. The loops must stay alive until it returns, to receive durability events.
     */
    public void close() {
        LogState before = state.getAndUpdate(now -> now.isFinal() ? now : LogState.CLOSED);
        if (before.kind() == LogState.Kind.CLOSED || keeper == null) {
            return;
        }
        checkpointer.close();
        end(checkpointWorker);
        keeper.close();
        end(keeperWorker);
        readers.forEach(Reader::close);
        readerWorkers.forEach(Log::end);
        writer.close();
        end(writerWorker);
    }

    private static void end(Workers.Worker worker) {
        worker.wake();
        worker.awaitEnd();
    }

    public LogState state() {
        return state.get();
    }

    /** Every record below the returned position is durable as defined by the {@link SyncMode}. Monotonic. */
    public long durable() {
        return durable;
    }

    /** The end of all claims so far. Later records have this position or a higher one. */
    public long end() {
        return tail.claimedEnd();
    }

    /**
     * Marks records as live until they are {@link #release released}. Records that are never retained are deleted once
     * checkpoints cover them. Costs a binary search and two atomic adds.
     *
     * @param position the position of any of the records, which must share a segment
     * @param payloadBytes their total payload size
     */
    public void retain(long position, long payloadBytes, long records) {
        Segment segment = segments.find(position);
        if (segment == null) {
            throw new IllegalArgumentException("no journal segment contains position " + position);
        }
        segment.retain(payloadBytes, records);
    }

    /**
     * Reverses {@link #retain}; the record may be deleted immediately. If a checkpoint may reference the record,
     * release it only after its removal is durable, or a crash could recover a position whose segment is gone.
     *
     * @return whether the segment has no live records left
     */
    public boolean release(long position, long payloadBytes, long records) {
        Segment segment = segments.find(position);
        if (segment == null) {
            throw new IllegalArgumentException("no journal segment contains position " + position);
        }
        long left = segment.retain(-payloadBytes, -records);
        double sparse = options.sparseBelow() * segment.sizeBytes();
        boolean isSparseNow = left < sparse && left + payloadBytes >= sparse;
        boolean isEmptyNow = segment.retainedRecords() == 0;
        if ((isSparseNow || isEmptyNow) && keeperWorker != null) {
            keeperWorker.wake();
        }
        return isEmptyNow;
    }

    public boolean contains(long position) {
        return segments.find(position) != null;
    }

    /**
     * Begins a checkpoint. Call as soon as the position is chosen, before collecting any state.
     *
     * @param position a record position or {@link #end()}; the checkpoint covers all records below it
     * @throws IllegalStateException if another checkpoint is in progress
     */
    public Checkpoint beginCheckpoint(long position) {
        if (position > end() || !contains(position)) {
            throw new IllegalArgumentException("checkpoint position " + position + " is outside the journal");
        }
        long moves = compactor == null ? Long.MAX_VALUE : compactor.unapplied();
        return checkpointer.begin(position, Math.min(position, moves));
    }

    public boolean isCheckpointing() {
        return checkpointer.isBusy();
    }

    /** The position range and live data of a segment. */
    public record SegmentUse(long start, long end, long retainedBytes, long retainedRecords) {}

    /** Returns all segments except the spare, ordered by position. */
    public List<SegmentUse> segmentUse() {
        List<SegmentUse> uses = new ArrayList<>();
        for (Segment segment : segments.all()) {
            uses.add(new SegmentUse(segment.start, segment.end, segment.retainedBytes(), segment.retainedRecords()));
        }
        return uses;
    }

    /** The size of segments that have no live records but are not yet covered by the older checkpoint. */
    public long bytesBehindCheckpoints() {
        long oldestNeeded = checkpointer.oldestNeeded();
        long end = end();
        long bytes = 0;
        for (Segment segment : segments.all()) {
            if (segment.end > oldestNeeded && segment.end <= end && segment.isIdle()) {
                bytes += segment.sizeBytes();
            }
        }
        return bytes;
    }

    /** Sync durations in nanoseconds. */
    public Distribution syncNanos() {
        return writer.syncNanos();
    }

    /** Bytes made durable per sync. */
    public Distribution syncBytes() {
        return writer.syncBytes();
    }

    /** The number of syncs performed by the writer. */
    public long syncs() {
        return writer.syncs();
    }

    long claim(int bytes, Claim claim, boolean reserved) {
        LogState.Kind kind = state.get().kind();
        if (kind == LogState.Kind.OPEN || reserved && kind == LogState.Kind.FULL) {
            return tail.claim(bytes, claim);
        }
        return LogPort.NO_ROOM;
    }

    void read(ReadRequest request) {
        readers.get(request.port.loop().index() % readers.size()).add(request);
    }

    long logId() {
        return logId;
    }

    long written() {
        return writer.written();
    }

    long synced() {
        return writer.synced();
    }

    AppendBuffer oldestBuffer() {
        return writer.oldest();
    }

    void wantSync(long position) {
        writer.wantSync(position);
        wakeWriter();
    }

    void wakeWriter() {
        Workers.Worker worker = writerWorker;
        if (worker != null) {
            worker.wake();
        }
    }

    void wakeKeeper() {
        Workers.Worker worker = keeperWorker;
        if (worker != null) {
            worker.wake();
        }
    }

    /** Writer thread only. */
    void publishDurable(long position) {
        if (position > durable) {
            durable = position;
            for (LogPort port : ports) {
                port.publish(position);
            }
        }
    }

    /** Wakes the workers that wait for a physical sync, whatever the sync mode. Writer thread only. */
    void syncedUpTo(long position) {
        if (checkpointer.isBusy()) {
            checkpointWorker.wake();
        }
        if (compactor != null && compactor.unapplied() < position) {
            wakeKeeper();
        }
    }

    private void roomAppeared() {
        for (LogPort port : ports) {
            port.roomAppeared();
        }
    }

    /**
     * Marks the journal full, or open if the reason is null. Housekeeping thread only.
     *
     * @return whether the warning was rate-limited, so that the caller must call again later
     */
    boolean full(String reason) {
        LogState now = state.get();
        boolean isFull = now.kind() == LogState.Kind.FULL;
        if (now.isFinal()) {
            return false;
        }
        if (isFull == (reason != null)) {
            return isFull && !fullIsLogged && !logFull(now.reason());
        }
        LogState next = reason == null ? LogState.OPEN : new LogState(LogState.Kind.FULL, reason);
        if (!state.compareAndSet(now, next)) {
            return false; // failed or closed concurrently
        }
        boolean lineToCome = false;
        if (reason != null) {
            lineToCome = !logFull(reason);
        } else if (fullIsLogged) {
            LogEvent.LOG_HAS_ROOM.log(LOG, "Journal is accepting messages again; disk space is available");
        } else {
            fullNotLogged++;
        }
        ports.forEach(port -> port.stateChanged(next));
        if (reason == null) {
            fullIsLogged = false;
            roomAppeared();
        }
        return lineToCome;
    }

    /** Rate-limited, because the state can flap near a limit. Returns whether the warning was logged. */
    private boolean logFull(String reason) {
        long now = workers.nanoTime();
        if (nextFullLineNanos != 0 && now - nextFullLineNanos < 0) {
            return false;
        }
        nextFullLineNanos = now + FULL_LINE_NANOS;
        String more = fullNotLogged == 0 ? "" : " (" + fullNotLogged + " similar messages suppressed)";
        LogEvent.LOG_FULL.log(LOG, "Journal is full; not accepting messages: {}{}", reason, more);
        fullNotLogged = 0;
        fullIsLogged = true;
        return true;
    }

    /** Stops all writing permanently. */
    void fail(String reason, Throwable cause) {
        LogState failed = new LogState(LogState.Kind.FAILED, reason);
        LogState before = state.getAndUpdate(now -> now.kind() == LogState.Kind.FAILED ? now : failed);
        if (before.kind() == LogState.Kind.FAILED) {
            return;
        }
        if (cause instanceof IOException) {
            LogEvent.LOG_FAILED.log(LOG, FAILED_LINE, reason);
        } else {
            LogEvent.LOG_FAILED.log(LOG, FAILED_LINE, reason, cause);
        }
        ports.forEach(port -> port.stateChanged(failed));
        wakeWriter();
        wakeKeeper();
        if (checkpointWorker != null) {
            checkpointWorker.wake();
        }
    }

    /** Logs a non-fatal I/O error, rate-limited. */
    void tell(LogEvent event, String what, IOException cause) {
        long times = lines.computeIfAbsent(event, each -> new LogLimit(LINES_NANOS, LINES)).take(workers.nanoTime());
        if (times > 0) {
            event.log(LOG, "{} in {}: {}{}", what, disk.location(), cause.toString(),
                    times == 1 ? "" : " (" + (times - 1) + " similar messages suppressed)");
        }
    }
}
