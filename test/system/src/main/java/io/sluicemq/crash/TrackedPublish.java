package io.sluicemq.crash;

/** A message that a producer has sent, or was about to send. Guarded by the {@link DurabilityChecker}. */
final class TrackedPublish {

    final long id;
    final boolean persistent;
    /** Null if not transactional. */
    final TrackedTransaction transaction;
    /** {@link System#nanoTime} of its confirm; 0 if it was not confirmed. */
    long confirmedAt;

    TrackedPublish(long id, boolean persistent, TrackedTransaction transaction) {
        this.id = id;
        this.persistent = persistent;
        this.transaction = transaction;
    }

    /** Returns whether it was confirmed or committed. */
    boolean isCertain() {
        return transaction == null ? confirmedAt != 0 : transaction.state == TrackedTransaction.State.COMMITTED;
    }

    boolean mayBeEnqueued() {
        return transaction == null || transaction.mayApply();
    }
}
