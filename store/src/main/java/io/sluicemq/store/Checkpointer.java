package io.sluicemq.store;

import io.sluicemq.base.LogEvent;
import io.sluicemq.store.disk.Disk;
import io.sluicemq.store.disk.DiskFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Writes checkpoints one at a time on a dedicated thread.
 *
 * <p>Invariant: a file with a checkpoint's final name is complete, and the journal is synced up to its position.
 */
final class Checkpointer implements Workers.Step {

    /** The older checkpoint is the fallback if the latest is corrupt. */
    static final int KEPT = 2;

    private static final int BUFFER_BYTES = 256 << 10;

    private final Log log;
    private final Disk disk;
    private final ConcurrentLinkedQueue<Checkpoint.Task> tasks = new ConcurrentLinkedQueue<>();
    private final AtomicLong pendingBytes = new AtomicLong();
    private final AtomicBoolean busy = new AtomicBoolean();
    private final List<String> bad;
    private final List<Kept> kept = new ArrayList<>();
    private volatile long oldestNeeded;
    private volatile boolean closing;
    private volatile Checkpoint current;

    private ByteBuffer out;
    private DiskFile file;
    private long fileBytes;
    private long pieces;
    private long pieceBytes;
    private IOException failure;
    private Workers.Worker worker;

    private record Kept(String name, long replayFrom) {}

    Checkpointer(Log log, Disk disk, List<CheckpointFile> found, List<String> bad) {
        this.log = log;
        this.disk = disk;
        this.bad = new ArrayList<>(bad);
        for (CheckpointFile each : found) {
            kept.add(new Kept(each.name(), each.replayFrom()));
        }
        findOldestNeeded();
    }

    void runBy(Workers.Worker own) {
        worker = own;
    }

    /** Recovery never needs records below this position unless they are retained. */
    long oldestNeeded() {
        return oldestNeeded;
    }

    private void findOldestNeeded() {
        oldestNeeded = kept.size() < KEPT ? 0 : kept.get(kept.size() - KEPT).replayFrom();
    }

    Checkpoint begin(long position, long replayFrom) {
        if (!busy.compareAndSet(false, true)) {
            throw new IllegalStateException("another checkpoint is in progress");
        }
        Checkpoint checkpoint = new Checkpoint(this, position, replayFrom);
        current = checkpoint;
        return checkpoint;
    }

    boolean isBusy() {
        return busy.get();
    }

    void add(Checkpoint.Task task) {
        if (task instanceof Checkpoint.Task.Piece(ByteBuffer bytes)) {
            pendingBytes.addAndGet(bytes.remaining());
        }
        tasks.add(task);
        worker.wake();
    }

    long pendingBytes() {
        return pendingBytes.get();
    }

    void close() {
        closing = true;
    }

    @Override
    public long run() {
        Checkpoint.Task task = tasks.peek();
        if (task == null) {
            return closing ? ended() : Workers.UNTIL_WOKEN;
        }
        Checkpoint checkpoint = current;
        switch (task) {
            case Checkpoint.Task.Piece(ByteBuffer bytes) -> {
                tasks.poll();
                pendingBytes.addAndGet(-bytes.remaining());
                attempt(() -> piece(checkpoint, bytes));
            }
            case Checkpoint.Task.Commit commit -> {
                if (failure == null && !log.state().isFinal() && log.synced() < checkpoint.told) {
                    // Chunks may reflect records after the checkpoint position; those must be synced first.
                    log.wantSync(checkpoint.told);
                    return Workers.UNTIL_WOKEN;
                }
                tasks.poll();
                attempt(() -> finish(checkpoint));
                IOException outcome = failure;
                reset();
                commit.loop().execute(() -> commit.listener().accept(outcome));
            }
            case Checkpoint.Task.Abandon() -> {
                tasks.poll();
                failure = failure == null ? new IOException("checkpoint abandoned") : failure;
                reset();
            }
        }
        return 0;
    }

    long end() {
        return log.end();
    }

    private interface Attempt {
        void run() throws IOException;
    }

    private void attempt(Attempt work) {
        if (failure != null) {
            return;
        }
        try {
            if (log.state().isFinal()) {
                throw new IOException(log.state().reason());
            }
            work.run();
        } catch (IOException e) {
            failure = e;
        } catch (RuntimeException | Error e) {
            // The thread must survive: without checkpoints the journal would grow forever.
            failure = new IOException("internal error while writing the checkpoint: " + e, e);
        }
    }

    private void piece(Checkpoint checkpoint, ByteBuffer bytes) throws IOException {
        begin(checkpoint);
        put(CheckpointFile.encodePieceHeader(bytes, pieces));
        pieces++;
        pieceBytes += bytes.remaining();
        put(bytes);
    }

    private void begin(Checkpoint checkpoint) throws IOException {
        if (file == null) {
            if (out == null) {
                out = ByteBuffer.allocateDirect(BUFFER_BYTES);
            }
            file = disk.create(newName(checkpoint));
            put(CheckpointFile.encodeHeader(checkpoint.position, checkpoint.replayFrom, log.id()));
        }
    }

    private static String newName(Checkpoint checkpoint) {
        return CheckpointFile.fileName(checkpoint.position) + CheckpointFile.NEW_SUFFIX;
    }

    private void put(ByteBuffer bytes) throws IOException {
        while (bytes.hasRemaining()) {
            if (!out.hasRemaining()) {
                flush();
            }
            int count = Math.min(out.remaining(), bytes.remaining());
            out.put(bytes.slice(bytes.position(), count));
            bytes.position(bytes.position() + count);
        }
    }

    private void flush() throws IOException {
        out.flip();
        int count = out.remaining();
        file.write(out, fileBytes);
        fileBytes += count;
        out.clear();
    }

    private void finish(Checkpoint checkpoint) throws IOException {
        begin(checkpoint);
        put(CheckpointFile.encodeEnd(pieces, pieceBytes));
        flush();
        file.sync();
        file.close();
        String name = CheckpointFile.fileName(checkpoint.position);
        disk.rename(newName(checkpoint), name);
        disk.syncDirectory();
        file = null;
        kept.removeIf(each -> each.name().equals(name));
        kept.add(new Kept(name, checkpoint.replayFrom));
        findOldestNeeded();
        while (kept.size() > KEPT) {
            drop(kept.removeFirst().name());
        }
        bad.remove(name);
        while (!bad.isEmpty()) {
            drop(bad.removeFirst());
        }
        log.wakeKeeper();
    }

    private void drop(String name) {
        try {
            disk.delete(name);
        } catch (IOException e) {
            log.tell(LogEvent.FILE_NOT_DELETED, "Failed to delete obsolete " + name, e);
        }
    }

    /** Deletes the partial file, if any, and prepares for the next checkpoint. */
    private void reset() {
        if (file != null) {
            try {
                file.close();
                disk.delete(newName(current));
            } catch (IOException e) {
                log.tell(LogEvent.FILE_NOT_DELETED, "Failed to delete an incomplete checkpoint", e);
            }
        }
        file = null;
        fileBytes = 0;
        pieces = 0;
        pieceBytes = 0;
        failure = null;
        if (out != null) {
            out.clear();
        }
        current = null;
        busy.set(false);
    }

    private long ended() {
        if (file != null) {
            reset();
        }
        return Workers.ENDED;
    }
}
