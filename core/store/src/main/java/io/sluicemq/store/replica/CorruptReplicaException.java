package io.sluicemq.store.replica;

import java.io.IOException;

/** A replica's marker or one of its files is missing or corrupt. The node must not vote until it is rebuilt. */
public final class CorruptReplicaException extends IOException {
    private static final long serialVersionUID = 1L;

    public CorruptReplicaException(String message) {
        super(message);
    }
}
