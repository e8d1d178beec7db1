package io.sluicemq.store;

import io.sluicemq.base.Loop;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A checkpoint in progress: append chunks, then {@link #commit} or {@link #abandon}. Any thread may call, but not
 * concurrently. The I/O runs on the checkpoint thread.
 */
public final class Checkpoint {

    /** A work item for the checkpoint thread. */
    sealed interface Task {
        record Chunk(ByteBuffer bytes) implements Task {}

        record Commit(Loop loop, Consumer<@Nullable IOException> listener) implements Task {}

        record Abandon() implements Task {}
    }

    private final CheckpointWriter checkpointer;
    final long position;
    final long replayFrom;
    private boolean closed;
    /** The chunks may reflect records up to this position, so the journal must be synced this far first. */
    volatile long syncPosition;

    Checkpoint(CheckpointWriter checkpointer, long position, long replayFrom) {
        this.checkpointer = checkpointer;
        this.position = position;
        this.replayFrom = replayFrom;
    }

    public long position() {
        return position;
    }

    /** Appends a non-empty chunk, which must not be modified afterwards. Recovery replays chunks in order. */
    public void append(ByteBuffer chunk) {
        checkOpen();
        if (!chunk.hasRemaining()) {
            throw new IllegalArgumentException("checkpoint chunk is empty");
        }
        checkpointer.add(new Task.Chunk(chunk.duplicate()));
    }

    /** Bytes appended but not yet written. Callers use this for backpressure. */
    public long pendingBytes() {
        return checkpointer.pendingBytes();
    }

    /**
     * Makes this the latest checkpoint. The two latest are retained.
     *
     * @param listener called on {@code loop} with null on success, or with the failure, in which case the previous
     *     checkpoint remains in use
     */
    public void commit(Loop loop, Consumer<@Nullable IOException> listener) {
        checkOpen();
        closed = true;
        syncPosition = checkpointer.end();
        checkpointer.add(new Task.Commit(loop, listener));
    }

    public void abandon() {
        checkOpen();
        closed = true;
        checkpointer.add(new Task.Abandon());
    }

    private void checkOpen() {
        if (closed) {
            throw new IllegalStateException("checkpoint is already committed or abandoned");
        }
    }
}
