package io.sluicemq.store.replica;

import io.sluicemq.store.disk.DiskRevokedException;

/** This node no longer leads. A change that was in progress may or may not have been committed. */
public final class EpochEndedException extends DiskRevokedException {
    private static final long serialVersionUID = 1L;

    public EpochEndedException(String reason) {
        super("this node is no longer the leader: " + reason);
    }
}
