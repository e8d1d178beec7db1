package io.sluicemq.store.replica;

import io.sluicemq.base.Histogram;
import io.sluicemq.store.JournalWorkerScheduler;
import io.sluicemq.store.disk.Disk;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Consumer;

/** Numbers and proposes one epoch's entries. Only {@link Replica#apply} completes them, never a reply of the log. */
final class LeaderEpoch implements Epoch {
    private record Proposal(long startNanos, int bytes, CompletableFuture<Void> applied) {}

    final long token = ThreadLocalRandom.current().nextLong();
    final CompletableFuture<Epoch> begun = new CompletableFuture<>();

    private final ConsensusLog log;
    private final JournalWorkerScheduler workers;
    private final Disk disk;
    private final CompletableFuture<String> ended = new CompletableFuture<>();
    /** Keeps entries in sequence order. Separate from this object's monitor, because proposing may block. */
    private final Object proposeLock = new Object();

    private final ArrayDeque<Proposal> inFlight = new ArrayDeque<>();
    private volatile long id = -1;
    private long sequence;
    private boolean closed;

    LeaderEpoch(
            ConsensusLog log,
            JournalWorkerScheduler workers,
            ReplicaDirectory directory,
            Consumer<String> verifier) {
        this.log = log;
        this.workers = workers;
        this.disk = new ReplicatedDisk(this, log, directory, verifier);
    }

    void begin() {
        send(new ReplicaEntry(ReplicaEntry.Kind.BEGIN, 0, 0, token, "", ReplicaEntry.EMPTY).encode());
    }

    void onBegun(long index) {
        id = index;
        begun.complete(this);
    }

    /** The index of the epoch's first entry, or -1 until that is applied. */
    long id() {
        return id;
    }

    boolean isActive() {
        return id >= 0 && !ended.isDone();
    }

    CompletableFuture<Void> propose(ReplicaEntry.Kind kind, String name, long offset, ByteBuffer payload)
            throws EpochEndedException {
        synchronized (proposeLock) {
            byte[] entry = new ReplicaEntry(kind, id, sequence + 1, offset, name, payload).encode();
            Proposal proposal = new Proposal(workers.nanoTime(), entry.length, new CompletableFuture<>());
            synchronized (this) {
                requireOpen();
                inFlight.add(proposal);
            }
            sequence++;
            send(entry);
            return proposal.applied;
        }
    }

    private void send(byte[] entry) {
        try {
            if (!ended.isDone()) {
                log.propose(entry, this::onRejected);
            }
        } catch (RuntimeException e) {
            onRejected(e);
        }
    }

    private void onRejected(Throwable cause) {
        end("the consensus log rejected an entry: " + cause);
    }

    /** Blocks until the entry is applied or the epoch is closed. */
    void await(CompletableFuture<Void> applied) throws EpochEndedException {
        workers.await(applied.exceptionally(_ -> null));
        requireOpen();
    }

    private synchronized void requireOpen() throws EpochEndedException {
        if (closed) {
            throw new EpochEndedException(ended.join());
        }
    }

    /** Completes the oldest proposal; the apply rule guarantees the order. */
    synchronized void onApplied(Histogram commitNanos, Histogram entryBytes) {
        if (!ended.isDone()) {
            Proposal proposal = inFlight.remove();
            commitNanos.record(workers.nanoTime() - proposal.startNanos);
            entryBytes.record(proposal.bytes);
            proposal.applied.complete(null);
        }
    }

    @Override
    public Disk disk() {
        return disk;
    }

    @Override
    public void putDocument(String name, byte[] content) throws EpochEndedException {
        if (content.length > Replica.MAX_DOCUMENT_BYTES) {
            throw new IllegalArgumentException("cannot replicate " + name + " of " + content.length
                    + " bytes: the limit is " + Replica.MAX_DOCUMENT_BYTES);
        }
        CompletableFuture<Void> applied = propose(ReplicaEntry.Kind.DOCUMENT, name, 0, ByteBuffer.wrap(content));
        workers.await(CompletableFuture.anyOf(applied.exceptionally(_ -> null), ended));
        if (ended.isDone()) {
            throw new EpochEndedException(ended.join());
        }
    }

    @Override
    public CompletableFuture<String> ended() {
        // Not a copy: each copy would stay reachable until the epoch ends.
        return ended;
    }

    @Override
    public void end(String reason) {
        if (ended.complete(reason) && !begun.isDone()) {
            begun.completeExceptionally(new EpochEndedException(reason));
        }
    }

    @Override
    public synchronized long commitWaitNanos() {
        return inFlight.isEmpty() ? 0 : workers.nanoTime() - inFlight.peek().startNanos;
    }

    @Override
    public void close() {
        end("the broker engine has stopped");
        synchronized (this) {
            closed = true;
            inFlight.forEach(proposal -> proposal.applied.completeExceptionally(new EpochEndedException(ended.join())));
            inFlight.clear();
        }
    }
}
