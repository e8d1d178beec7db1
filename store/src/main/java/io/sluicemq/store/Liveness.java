package io.sluicemq.store;

/** Compaction callbacks. They run on the housekeeping thread and must not block; any thread may respond later. */
public interface Liveness {

    /** Must call {@link Candidates#keep} for each live record, then {@link Candidates#answer} once. */
    void examine(Candidates candidates);

    /**
     * Reports durable copies. For each record still in use, the listener must update its references, {@link Log#retain}
     * the new position and {@link Log#release} the old one, then call {@link Moves#applied} once.
     */
    void moved(Moves moves);
}
