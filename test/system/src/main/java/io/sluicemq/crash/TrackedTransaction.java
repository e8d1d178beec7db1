package io.sluicemq.crash;

/** The client's view of a transaction. Guarded by the {@link DurabilityChecker}. */
final class TrackedTransaction {

    enum State {
        /** Must have no effect. */
        OPEN,
        /** In doubt: must apply completely or not at all. */
        COMMITTING,
        /** Must apply completely. */
        COMMITTED,
        /** Must have no effect. */
        ROLLED_BACK
    }

    State state = State.OPEN;

    /** {@link System#nanoTime} of the commit-ok; 0 if none. */
    long committedAt;

    boolean mayApply() {
        return state == State.COMMITTING || state == State.COMMITTED;
    }
}
