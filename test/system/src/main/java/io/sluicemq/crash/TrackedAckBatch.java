package io.sluicemq.crash;

/** The acks and rejects of one transaction, or between two responses. Guarded by the {@link DurabilityChecker}. */
final class TrackedAckBatch {

    /** Null if not transactional. */
    final TrackedTransaction transaction;

    /** {@link System#nanoTime} of a later response on the same channel; 0 if none. */
    long readAt;

    TrackedAckBatch(TrackedTransaction transaction) {
        this.transaction = transaction;
    }

    /** Whether the broker has read these acks for certain. */
    boolean isAnswered() {
        return transaction == null ? readAt != 0 : transaction.state == TrackedTransaction.State.COMMITTED;
    }
}
