package io.sluicemq.store.replica;

import io.sluicemq.base.Histogram;
import io.sluicemq.base.HistogramData;
import io.sluicemq.base.ImmutableCopy;
import io.sluicemq.store.JournalFiles;
import io.sluicemq.store.JournalWorkerScheduler;
import io.sluicemq.store.SnapshotSource;
import io.sluicemq.store.disk.Disk;
import io.sluicemq.store.disk.DiskFullException;
import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * One node's copy of the journal directory and the documents: the state machine of the consensus log. It outlives the
 * broker engines, which write through an {@link Epoch}.
 *
 * <p>A catch-up on a small disk makes the replica {@linkplain #isComplete incomplete} until it has finished.
 *
 * <p>Thread-safe. Do not interrupt its callers. Locks are taken in the order install, marker, directory.
 */
public final class Replica implements AutoCloseable {
    public static final int MAX_DOCUMENT_BYTES = 3 << 20;
    public static final int MAX_ENTRY_BYTES = MAX_DOCUMENT_BYTES + 1024;

    private static final long MARKER_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(1);

    private static final String INCOMPLETE = "the journal is incomplete until this node has caught up";

    private final Disk meta;
    private final JournalWorkerScheduler workers;
    private final ReplicaListener listener;
    private final ReplicaDirectory directory;
    private final ReplicaScrubber scrubber;
    private final Object installLock = new Object();
    private final Object markerLock = new Object();
    private final AtomicReference<LeaderEpoch> epoch = new AtomicReference<>();
    private final AtomicReference<@Nullable IOException> stopCause = new AtomicReference<>();
    private final Histogram commitNanos = Histogram.ofLatencies();
    private final Histogram entryBytes = Histogram.ofSizes();

    private volatile JournalWorkerScheduler.@Nullable Worker worker;
    private volatile ReplicaMarker marker;
    private volatile boolean markerRequested;
    private long markerDueNanos;

    /** This field and the following ones are written under the directory's monitor. */
    private volatile LogPosition applied;

    private volatile Map<String, byte[]> documents;
    private EpochFence fence;
    private @Nullable SnapshotDownload download;

    private Replica(Disk files, Disk meta, JournalWorkerScheduler workers, ReplicaListener listener)
            throws IOException {
        this.meta = meta;
        this.workers = workers;
        this.listener = listener;
        restore(ReplicaMarker.read(meta));
        meta.syncDirectory(); // the process may have been killed directly after the marker's rename
        this.directory = new ReplicaDirectory(files, marker);
        this.scrubber = new ReplicaScrubber(directory, workers.nanoTime());
        this.markerDueNanos = workers.nanoTime();
    }

    private void restore(ReplicaMarker stored) {
        fence = stored.fence();
        documents = stored.documents();
        applied = stored.position();
        marker = stored;
    }

    /**
     * Returns the documents as of the marker in {@code meta}, without opening the replica.
     *
     * @throws CorruptReplicaException if the marker is missing or corrupt
     */
    public static Map<String, byte[]> storedDocuments(Disk meta) throws IOException {
        return ReplicaMarker.read(meta).documents();
    }

    /** Makes the journal in {@code files}, if any, the state at {@link LogPosition#NONE}. */
    public static void create(Disk files, Disk meta, Map<String, byte[]> documents) throws IOException {
        List<ReplicaMarker.FileState> states = new ArrayList<>();
        for (Disk.Entry entry : files.list()) {
            if (JournalFiles.isTemporary(entry.name())) {
                files.delete(entry.name());
            } else if (JournalFiles.isJournalFile(entry.name())) {
                states.add(ReplicaFile.adopt(files, states.size(), entry.name()));
            }
        }
        files.syncDirectory();
        new ReplicaMarker(LogPosition.NONE, EpochFence.NONE, states.size(), states, documents, true).write(meta);
    }

    /**
     * Verifies every file and opens the replica at its marker.
     *
     * @param meta the directory of the marker
     * @throws CorruptReplicaException if anything is missing or corrupt; no file has been modified
     */
    public static Replica open(Disk files, Disk meta, JournalWorkerScheduler workers, ReplicaListener listener)
            throws IOException {
        Replica replica = new Replica(files, meta, workers, listener);
        replica.worker = workers.start("replica", replica::maintain);
        return replica;
    }

    /**
     * Applies the next committed entry; ignores one that is already applied. A failure stops the replica.
     *
     * @param entry empty for an entry of the consensus protocol itself
     */
    public void apply(long term, long index, ByteBuffer entry) throws IOException {
        Map<String, byte[]> before = documents;
        try {
            synchronized (directory) {
                requireRunning();
                requireComplete();
                if (index <= applied.index()) {
                    return;
                }
                if (index != applied.index() + 1) {
                    throw new CorruptReplicaException(
                            "the consensus log continues at entry " + index + " after entry " + applied.index());
                }
                cancelDownload();
                if (entry.hasRemaining()) {
                    execute(term, index, ReplicaEntry.decode(entry, directory.disk.location()));
                }
                applied = new LogPosition(term, index);
            }
        } catch (IOException | RuntimeException | Error e) {
            throw fail(e);
        }
        if (documents != before) {
            listener.onDocumentsChanged();
        }
    }

    private void execute(long term, long index, ReplicaEntry entry) throws IOException {
        LeaderEpoch own = epoch.get();
        if (entry.kind() == ReplicaEntry.Kind.BEGIN) {
            fence = new EpochFence(index, term, 0);
            if (own != null && own.id() >= 0) {
                own.end("another epoch began in term " + term);
            } else if (own != null && own.token == entry.offset()) {
                own.onBegun(index);
            }
            return;
        }
        boolean counts = fence.admits(entry, term) && change(entry);
        if (counts) {
            fence = fence.next();
        }
        if (own != null && own.id() == entry.epoch()) {
            if (counts) {
                own.onApplied(commitNanos, entryBytes);
            } else {
                own.end("entry " + index + " (" + entry.kind() + " " + entry.name() + ") is out of order or invalid");
            }
        }
    }

    private boolean change(ReplicaEntry entry) throws IOException {
        if (entry.kind() == ReplicaEntry.Kind.DOCUMENT) {
            Map<String, byte[]> next = new HashMap<>(documents);
            if (!Arrays.equals(next.put(entry.name(), entry.payloadBytes()), next.get(entry.name()))) {
                documents = ImmutableCopy.ofMap(next);
            }
            return true;
        }
        if (entry.kind() == ReplicaEntry.Kind.RENAME
                && JournalFiles.isSegment(new String(entry.payloadBytes(), StandardCharsets.UTF_8))) {
            // A backup needs the segment under its real name by the time that it holds records.
            markerRequested = true;
            Objects.requireNonNull(worker).wake();
        }
        return directory.apply(entry);
    }

    public LogPosition applied() {
        return applied;
    }

    /** The position up to which the files are durable without the consensus log. */
    public LogPosition marker() {
        return marker.position();
    }

    /** The documents as applied so far. The arrays must not be modified. */
    public Map<String, byte[]> documents() {
        return documents;
    }

    private long maintain() {
        try {
            requireRunning();
            if (markerRequested || workers.nanoTime() - markerDueNanos >= 0) {
                markerRequested = false;
                flush();
                markerDueNanos = workers.nanoTime() + MARKER_INTERVAL_NANOS;
            }
            long now = workers.nanoTime();
            return Math.clamp(markerDueNanos - now, 0, scrubber.step(now));
        } catch (IOException | RuntimeException | Error e) {
            fail(e);
            return JournalWorkerScheduler.TERMINATED;
        }
    }

    /** Syncs the files and writes a marker, without delaying {@link #apply}. A failure stops the replica. */
    public LogPosition flush() throws IOException {
        synchronized (markerLock) {
            ReplicaMarker next;
            ReplicaDirectory.Changes changes;
            synchronized (directory) {
                requireRunning();
                if (applied.equals(marker())) {
                    return applied;
                }
                next = new ReplicaMarker(applied, fence, directory.nextFileId(), directory.states(), documents, true);
                changes = directory.takeChanges();
            }
            try {
                directory.sync(changes);
                next.write(meta);
                directory.publish(changes);
            } catch (IOException e) {
                throw fail(e);
            }
            marker = next;
            listener.onMarker(next.position());
            return next.position();
        }
    }

    /**
     * Ends the previous epoch and proposes a new one. The future completes on the applying thread, after all earlier
     * entries, or fails with {@link EpochEndedException}.
     */
    public CompletableFuture<Epoch> beginEpoch(ConsensusLog log) {
        LeaderEpoch next = new LeaderEpoch(log, workers, directory, this::verify);
        if (epoch.getAndSet(next) instanceof LeaderEpoch previous) {
            previous.end("a new epoch is beginning");
        }
        if (stopCause.get() instanceof IOException cause) {
            next.end(cause.toString());
        } else if (!isComplete()) {
            next.end(INCOMPLETE);
        }
        next.begin();
        return next.begun;
    }

    /** Ends the current or beginning epoch, if any. Does not block. */
    public void endEpoch(String reason) {
        if (epoch.get() instanceof LeaderEpoch current) {
            current.end(reason);
        }
    }

    /** Returns the current state for another node's {@link #install}. */
    public SnapshotSource openSnapshot() throws IOException {
        synchronized (markerLock) {
            requireComplete();
            flush();
            return directory.openSnapshot(marker, this::verify);
        }
    }

    /**
     * Returns false from the first deletion of an {@link #install} until one succeeds, also after a restart. Meanwhile the
     * replica keeps its position, but applies no entry, begins no epoch and opens no snapshot.
     */
    public boolean isComplete() {
        return marker.complete();
    }

    /** Measures the disk space that a copy may still take. */
    public interface FreeSpace {
        long bytes() throws IOException;
    }

    /** Returns by how many bytes an {@link #install} would increase the free space; negative if it reduces it. */
    public long bytesFreedBy(SnapshotSource source) throws IOException {
        ReplicaMarker wanted = markerOf(source);
        synchronized (markerLock) {
            return directory.bytesFreedBy(wanted);
        }
    }

    private ReplicaMarker markerOf(SnapshotSource source) throws IOException {
        ReplicaMarker wanted = ReplicaMarker.decode(source.marker(), meta.location());
        if (wanted == null || !wanted.complete()) {
            throw new IOException("the snapshot's marker does not match its checksum");
        }
        return wanted;
    }

    /** Like {@link #install(SnapshotSource, FreeSpace)}, with all free space of the disk. */
    public LogPosition install(SnapshotSource source) throws IOException {
        return install(source, directory.disk::usableBytes);
    }

    /**
     * Copies the missing data from a replica of the same cluster and switches to its state atomically, unless that is
     * older. After a failure another call resumes, also with another source. Does not close the source.
     *
     * <p>The replica is unchanged until the switch if both states fit. Otherwise it deletes files that the source no
     * longer has, each when the space has run out, and is {@linkplain #isComplete incomplete} from then on.
     *
     * @return the position of the marker
     * @throws DiskFullException if the source's state alone does not fit
     */
    public LogPosition install(SnapshotSource source, FreeSpace space) throws IOException {
        synchronized (installLock) {
            ReplicaMarker wanted = markerOf(source);
            SnapshotDownload current;
            synchronized (markerLock) {
                synchronized (directory) {
                    if (flush().index() > wanted.position().index()) {
                        return marker();
                    }
                    current = download == null ? new SnapshotDownload(directory) : download;
                    download = current;
                }
            }
            endEpoch("this node is catching up");
            switchTo(wanted, current.fetch(wanted, source, space, file -> deleteObsolete(file, current)), current);
            listener.onDocumentsChanged();
            return wanted.position();
        }
    }

    private void switchTo(ReplicaMarker wanted, List<ReplicaFile> files, SnapshotDownload source) throws IOException {
        synchronized (markerLock) {
            synchronized (directory) {
                requireRunning();
                source.requireActive();
                download = null;
                try {
                    wanted.write(meta);
                    directory.reset(files, wanted.nextFileId());
                } catch (IOException e) {
                    throw fail(e);
                }
                restore(wanted);
            }
            listener.onMarker(wanted.position());
        }
    }

    /** The marker goes first, so that after a crash it lists no missing file. */
    private void deleteObsolete(ReplicaFile file, SnapshotDownload source) throws IOException {
        synchronized (markerLock) {
            synchronized (directory) {
                requireRunning();
                source.requireActive();
                ReplicaMarker remaining = marker.without(file.id);
                try {
                    remaining.write(meta);
                    marker = remaining;
                    directory.delete(file);
                } catch (DiskFullException e) {
                    throw e; // the stored marker has not been replaced
                } catch (IOException e) {
                    throw fail(e);
                }
            }
        }
    }

    private void cancelDownload() throws IOException {
        if (download != null) {
            download.cancel();
            download = null;
        }
    }

    /**
     * Checks a file in which the journal found corruption, and its successor, for which recovery may have blamed it. If
     * they differ from what was replicated, the replica stops before this method returns.
     */
    public void verify(String journalFile) {
        try {
            List<ReplicaMarker.FileState> suspects;
            synchronized (directory) {
                suspects = directory.states().stream()
                        .dropWhile(file -> !file.name().equals(journalFile))
                        .limit(2)
                        .toList();
                for (ReplicaMarker.FileState file : suspects) {
                    if (epoch.get() instanceof LeaderEpoch current && current.isActive()) {
                        scrubber.verifyUnwritten(file);
                    }
                }
            }
            for (ReplicaMarker.FileState file : suspects) {
                scrubber.verify(file);
            }
        } catch (IOException e) {
            fail(e);
        }
    }

    /** The times from proposing to applying this node's entries, in nanoseconds. */
    public HistogramData commitNanos() {
        return commitNanos.snapshot();
    }

    /** The sizes of this node's entries. */
    public HistogramData entryBytes() {
        return entryBytes.snapshot();
    }

    private void requireRunning() throws IOException {
        if (stopCause.get() instanceof IOException cause) {
            throw new IOException("the replica has stopped: " + cause.getMessage(), cause);
        }
    }

    private void requireComplete() throws IOException {
        if (!isComplete()) {
            throw new IOException(INCOMPLETE);
        }
    }

    private IOException fail(Throwable error) {
        IOException cause = error instanceof IOException io ? io : new IOException("internal error: " + error, error);
        boolean first = stopCause.compareAndSet(null, cause);
        endEpoch("the replica has failed: " + cause.getMessage());
        if (first) {
            listener.onFailure(cause);
        }
        return cause;
    }

    /** Writes a final marker, after which the directory is an ordinary journal. Reports a failure to the listener. */
    @Override
    public void close() {
        endEpoch("the node is stopping");
        synchronized (markerLock) {
            synchronized (directory) {
                try (Closeable _ = directory::close) {
                    cancelDownload();
                    flush();
                } catch (IOException e) {
                    fail(e);
                }
                stopCause.compareAndSet(null, new IOException("it is closed"));
            }
        }
        Objects.requireNonNull(worker).wake();
        worker.awaitTermination();
    }
}
