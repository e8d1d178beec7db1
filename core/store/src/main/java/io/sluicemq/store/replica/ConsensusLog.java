package io.sluicemq.store.replica;

import io.sluicemq.store.disk.RecordVersion;
import java.util.function.Consumer;

/** The leader's access to the replicated log, whose committed entries reach {@link Replica#apply} on every node. */
public interface ConsensusLog {
    /**
     * Appends an entry. Calls are serialized, never come from an event loop, and may block.
     *
     * @param entry at most {@link Replica#MAX_ENTRY_BYTES}; not modified afterwards
     * @param onFailure called on any thread if the entry was rejected or its outcome is unknown
     */
    void propose(byte[] entry, Consumer<Throwable> onFailure);

    /** The disk space that the journal may use on the leader and on a majority. Must not block. */
    long usableBytes();

    /** See {@link io.sluicemq.store.disk.Disk#recordVersion}. Must not block. */
    default int recordVersion() {
        return RecordVersion.CURRENT.number();
    }

    /** A longer write is split into several entries. */
    default int maxWriteBytes() {
        return 1000 << 10;
    }
}
