package io.sluicemq.crash;

/** A message that a producer has sent, or was about to send. Guarded by the {@link Ledger}. */
final class Publication {

    final long id;
    final boolean persistent;
    /** Null if not transactional. */
    final Transaction transaction;
    /** {@link System#nanoTime} of its confirm; 0 if it was not confirmed. */
    long confirmedAt;

    Publication(long id, boolean persistent, Transaction transaction) {
        this.id = id;
        this.persistent = persistent;
        this.transaction = transaction;
    }

    /** Returns whether it was confirmed or committed. */
    boolean isCertain() {
        return transaction == null ? confirmedAt != 0 : transaction.state == Transaction.State.COMMITTED;
    }

    boolean mayBe() {
        return transaction == null || transaction.mayApply();
    }
}
