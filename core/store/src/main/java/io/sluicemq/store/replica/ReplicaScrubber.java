package io.sluicemq.store.replica;

import io.sluicemq.store.disk.DiskFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.concurrent.TimeUnit;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/** Verifies files in the background, so that corruption is found while the other members still have intact copies. */
final class ReplicaScrubber {
    private static final long PASS_INTERVAL_NANOS = TimeUnit.MINUTES.toNanos(10);
    private static final long STEP_NANOS = TimeUnit.MILLISECONDS.toNanos(250);
    private static final int STEP_BYTES = 1 << 20;

    private final ReplicaDirectory directory;
    private final ArrayDeque<ReplicaMarker.FileState> remaining = new ArrayDeque<>();
    private final CRC32C crc = new CRC32C();
    private long offset;
    private long dueNanos;

    ReplicaScrubber(ReplicaDirectory directory, long nowNanos) {
        this.directory = directory;
        this.dueNanos = nowNanos + PASS_INTERVAL_NANOS;
    }

    /** Returns the nanoseconds until the next step. */
    long step(long nowNanos) throws IOException {
        if (nowNanos - dueNanos >= 0) {
            if (remaining.isEmpty()) {
                remaining.addAll(directory.states());
            } else if (verify(remaining.peek(), crc, offset, STEP_BYTES)) {
                remaining.remove();
                crc.reset();
                offset = 0;
            } else {
                offset += STEP_BYTES;
            }
            dueNanos = nowNanos + (remaining.isEmpty() ? PASS_INTERVAL_NANOS : STEP_NANOS);
        }
        return dueNanos - nowNanos;
    }

    /** Verifies a whole file. Thread-safe. */
    void verify(ReplicaMarker.FileState state) throws IOException {
        verify(state, new CRC32C(), 0, state.immutable());
    }

    /** Returns whether the file is finished or has been deleted. */
    private boolean verify(ReplicaMarker.FileState state, CRC32C sum, long from, long bytes) throws IOException {
        try (DiskFile file = openIfCurrent(state)) {
            if (file != null) {
                ReplicaFile.update(sum, file, from, Math.min(from + bytes, state.immutable()));
                if (from + bytes < state.immutable()) {
                    return false;
                }
                ReplicaFile.check(directory.disk, state, file, sum);
            }
            return true;
        }
    }

    private @Nullable DiskFile openIfCurrent(ReplicaMarker.FileState state) throws IOException {
        synchronized (directory) {
            String name = state.name();
            boolean current = directory.contains(name) && directory.state(name).id() == state.id();
            return current ? directory.openReadOnly(name) : null;
        }
    }

    /** Checks the zeros by which recovery recognizes a spare segment. Valid only if no entries remain to replay. */
    void verifyUnwritten(ReplicaMarker.FileState state) throws IOException {
        int length = (int) Math.min(STEP_BYTES, state.size() - state.written());
        ByteBuffer bytes = ByteBuffer.allocate(length);
        try (DiskFile file = directory.openReadOnly(state.name())) {
            file.read(bytes, state.written());
        }
        if (!bytes.flip().equals(ByteBuffer.allocate(length))) {
            throw new CorruptReplicaException(state.name() + " in " + directory.disk.location() + " is corrupt");
        }
    }
}
