package io.sluicemq.store.replica;

import java.io.IOException;

/** Receives a replica's events, on any thread. Methods must not block. */
public interface ReplicaListener {
    /** The entries up to this position are durable in the replica's files and may be purged from the log. */
    void onMarker(LogPosition position);

    /** {@link Replica#documents} has changed. */
    void onDocumentsChanged();

    /** The replica has stopped permanently. After a {@link CorruptReplicaException} it must be rebuilt. */
    void onFailure(IOException cause);
}
