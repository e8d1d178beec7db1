package io.sluicemq.store.replica;

import io.sluicemq.store.disk.Disk;
import java.util.concurrent.CompletableFuture;

/** One broker engine's exclusive right to change the replicated state. Thread-safe. */
public interface Epoch extends AutoCloseable {

    /** Starts the reason of an epoch that ended because it would have overwritten committed data. */
    String DATA_LOST = "committed data was lost";

    /**
     * The journal's directory. A change returns once a majority has synced it. After the epoch has ended, changes
     * block until {@link #close}, so that the engine cannot report an unknown outcome as a failure.
     */
    Disk disk();

    /**
     * Replaces a document on all members. Blocks until this node has applied the change.
     *
     * @throws IllegalArgumentException if the content exceeds {@link Replica#MAX_DOCUMENT_BYTES}
     * @throws EpochEndedException as soon as the epoch ends; the outcome is unknown
     */
    void putDocument(String name, byte[] content) throws EpochEndedException;

    /** Completes with the reason when the epoch ends. Dependent actions must not block. */
    CompletableFuture<String> ended();

    /** Stops proposing changes. Idempotent; does not block. */
    void end(String reason);

    /** How long the oldest uncommitted change has waited, in nanoseconds; 0 if there is none. */
    long commitWaitNanos();

    /** Ends the epoch and fails its disk with {@link EpochEndedException}. Disconnect all clients first. */
    @Override
    void close();
}
