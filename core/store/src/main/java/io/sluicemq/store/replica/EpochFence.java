package io.sluicemq.store.replica;

/**
 * The apply rule, which keeps each epoch's applied entries a prefix of those that it proposed. The consensus log may
 * reject one entry and commit the next, or append an entry in a later term than the one in which it was proposed.
 *
 * @param epoch the log index of the latest {@code BEGIN}
 * @param term the term of that entry
 * @param sequence the number of entries applied since
 */
record EpochFence(long epoch, long term, long sequence) {
    static final EpochFence NONE = new EpochFence(-1, -1, 0);

    boolean admits(ReplicaEntry entry, long entryTerm) {
        return entry.epoch() == epoch && entryTerm == term && entry.sequence() == sequence + 1;
    }

    EpochFence next() {
        return new EpochFence(epoch, term, sequence + 1);
    }
}
