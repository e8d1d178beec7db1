package io.sluicemq.broker.queue;

import io.sluicemq.api.Completion;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.entry.QueueConsumer;
import io.sluicemq.broker.queue.entry.QueueEntry;
import org.jspecify.annotations.Nullable;

/**
 * Decides which of a queue's settlements wait for a job. One frame, or the end of a client, can settle any number of
 * deliveries in every protocol, so the queue paces them itself.
 *
 * <p>Invariant: while a returned message waits, dispatch is suspended, so that no later message overtakes it.
 */
@LoopOwned
final class DeferredSettlements {
    private DeferredSettlements() {}

    /** Returns whether the entry runs again in a job, which then calls {@link #apply}. */
    static boolean tryDefer(QueueCoordinator queue, QueueEntry entry, boolean committed) {
        if (committed || isPacedByCaller(queue, entry)
                || (!queue.journal().hasDeferredSettlements() && queue.jobs().hasTimeFor(1))) {
            return false;
        }
        if (returnsMessage(entry)) {
            queue.dispatcher().hold();
        }
        entry.markSettlementDeferred();
        queue.journal().deferSettlement(entry);
        return true;
    }

    /** Links, admin operations and XA branches limit their batches, and rely on the order of the journal records. */
    private static boolean isPacedByCaller(QueueCoordinator queue, QueueEntry entry) {
        QueueConsumer consumer = entry.assignedConsumer();
        return !consumer.isLocal() || consumer.isAdmin()
                || (queue.hasPrepared() && entry.outcome().isFinal());
    }

    private static boolean returnsMessage(QueueEntry entry) {
        return entry.outcome().removalReason() == null && !entry.isUnsettledCopy();
    }

    static void apply(QueueCoordinator queue, QueueEntry entry, @Nullable Completion completion) {
        boolean held = returnsMessage(entry);
        try {
            queue.store().settle(entry, entry.outcome(), completion, false);
        } finally {
            if (held) {
                queue.dispatcher().release();
            }
        }
    }
}
