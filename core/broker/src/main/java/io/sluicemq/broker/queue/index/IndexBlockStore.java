package io.sluicemq.broker.queue.index;

import io.sluicemq.base.Jobs;
import io.sluicemq.base.Loop;
import java.io.IOException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Writes and reads one queue's {@link IndexBlock}s. Called on the queue's loop, where all callbacks run in later tasks. */
public interface IndexBlockStore {

    /** The time after which a failed read is repeated. */
    long RETRY_NANOS = TimeUnit.SECONDS.toNanos(5);

    Loop loop();

    Jobs jobs();

    /** Returns the number of ready messages that a new leaf should hold. */
    int leafEntries();

    /** Returns the number of scheduled messages whose entries may stay in memory. */
    int maxScheduledEntries();

    /** Appends and retains a block; returns null if the journal has no capacity. */
    @Nullable
    IndexBlock write(BlockContents contents, long firstSequence, long lastSequence);

    /** Runs {@code task} once when the journal may have capacity again. */
    void whenWritable(Runnable task);

    /** Reads a block. A failure has been logged by the time it is reported. */
    void read(IndexBlock block, Consumer<BlockContents> onRead, Consumer<IOException> onFailed);

    /** Reports that later checkpoints may not refer to a block. It stays on disk while earlier ones are in use. */
    void onBlockRemoved(IndexBlock block);

    /** Releases the record of a block that has been removed. */
    void release(IndexBlock block);
}
