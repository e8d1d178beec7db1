package io.sluicemq.broker.transaction;

import io.sluicemq.api.BrokerError;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.LoopContext;
import io.sluicemq.broker.memory.MemoryBudget;
import java.util.ArrayList;
import java.util.List;

/**
 * The uncommitted messages of one transaction. They are paged out to the journal as the transaction grows. A transaction
 * that exceeds a limit is discarded at once and fails at commit; blocking its producer would deadlock, because only that
 * producer can end it. Owned by the session's loop.
 */
@LoopOwned
final class TransactionBuffer {

    private static final long MAX_RESIDENT_BYTES = 8L << 20;
    private static final long MAX_RESIDENT_BYTES_WHEN_TIGHT = 16L << 10;
    private static final int RESIDENT_BUDGET_DIVISOR = 16;
    /** Heap size of a paged-out message, including its entry in the commit record. */
    private static final int PAGED_BYTES = 180;
    /** Additional heap size for each target of a paged-out message. */
    private static final int TARGET_BYTES = 16;
    /** Memory up to which a transaction is exempt from the shared limit, so that large ones cannot make it fail. */
    private static final long EXEMPT_BYTES = 256L << 10;

    private final LocalTransaction.Owner session;
    private final LoopContext here;
    private List<PendingPublish> publishes = new ArrayList<>();
    private long sizeBytes;
    private int largestBytes;
    private long memoryBytes;
    private long largeMemoryBytes;
    /** This transaction's part of {@link MemoryBudget#transactionBytes}. */
    private long sharedBytes;
    private int nextToPage;
    /** The size of the messages from {@link #nextToPage} onwards. */
    private long pageableBytes;
    private boolean awaitingJournal;
    private boolean sealed;
    private BrokerError failure;

    TransactionBuffer(LocalTransaction.Owner session, LoopContext here) {
        this.session = session;
        this.here = here;
    }

    void add(PendingPublish publish) {
        if (failure != null) {
            here.counters.refusedByPolicy++;
            return;
        }
        int bytes = publish.sizeBytes();
        publishes.add(publish);
        sizeBytes += bytes;
        pageableBytes += bytes;
        largestBytes = Math.max(largestBytes, bytes);
        adjustMemory(bytes, MemoryBudget.largePart(bytes));
        if (!session.isAdmin()) { // admin operations bound their own batches
            enforceLimits();
        }
        if (!awaitingJournal && pageableBytes > maxResidentBytes() && !pageOut()) {
            // A parked write pauses the producer until the journal has caught up.
            awaitingJournal = true;
            here.journalBackpressure.park(this::retryPageOut, List.of());
        }
    }

    private long maxResidentBytes() {
        return Math.min(
                here.memory.budget().budgetBytes() / RESIDENT_BUDGET_DIVISOR,
                here.memory.isTight() ? MAX_RESIDENT_BYTES_WHEN_TIGHT : MAX_RESIDENT_BYTES);
    }

    /** A record does not identify its publisher, which a no-local consumer needs to know. */
    private boolean canPage() {
        return !sealed && here.journal() != null && !here.alarms.hasDiskAlarm() && !session.usesNoLocal();
    }

    /** Returns false if the rest must wait for journal capacity. */
    private boolean pageOut() {
        while (nextToPage < publishes.size() && canPage()) {
            PendingPublish publish = publishes.get(nextToPage);
            int bytes = publish.sizeBytes();
            boolean fits = here.journal().fits(publish.message(), publish.route.size());
            if (fits && !publish.pageOut(here.journal())) {
                return false;
            }
            nextToPage++;
            pageableBytes -= bytes;
            if (fits) {
                here.counters.pagedOut++;
                here.counters.pagedOutBytes += bytes;
                long remaining = PAGED_BYTES + (long) TARGET_BYTES * publish.route.size();
                adjustMemory(remaining - bytes, -MemoryBudget.largePart(bytes));
            }
        }
        return true;
    }

    private void retryPageOut() {
        awaitingJournal = !pageOut();
        if (awaitingJournal) {
            here.journalBackpressure.stillFull();
        }
    }

    private void enforceLimits() {
        if (sizeBytes > session.maxTransactionBytes()) {
            fail("bytes in a transaction", "limits.max-transaction-size", session.maxTransactionBytes());
            return;
        }
        // As outside a transaction, one message may exceed the memory budget.
        long unpageable = memoryBytes <= EXEMPT_BYTES ? 0 : memoryBytes - (canPage() ? pageableBytes : largestBytes);
        setSharedBytes(unpageable > EXEMPT_BYTES ? unpageable : 0);
        MemoryBudget budget = here.memory.budget();
        if (sharedBytes > 0 && budget.transactionBytes().sum() > budget.budgetBytes() / 2) {
            fail("bytes of memory in open transactions", "limits.message-memory", budget.budgetBytes() / 2);
        }
    }

    private void fail(String resource, String setting, long limit) {
        failure = new BrokerError.LimitReached(resource, setting, session.host().name(), limit);
        here.counters.refusedByPolicy += publishes.size();
        discard();
    }

    /** Returns the limit that the transaction exceeded, or null. */
    BrokerError failure() {
        return failure;
    }

    /** Stops paging and returns the live list of messages. {@link #releaseMemory} or {@link #discard} must follow. */
    List<PendingPublish> seal() {
        sealed = true;
        return publishes;
    }

    /** Releases the messages' memory and records. */
    void discard() {
        seal().forEach(publish -> publish.discard(here.journal()));
        releaseMemory();
    }

    /** Releases the messages' memory; their records now belong to the queues. */
    void releaseMemory() {
        publishes = List.of();
        setSharedBytes(0);
        adjustMemory(-memoryBytes, -largeMemoryBytes);
    }

    private void setSharedBytes(long bytes) {
        if (bytes != sharedBytes) {
            here.memory.budget().transactionBytes().add(bytes - sharedBytes);
            sharedBytes = bytes;
        }
    }

    private void adjustMemory(long deltaBytes, long largeDeltaBytes) {
        memoryBytes += deltaBytes;
        largeMemoryBytes += largeDeltaBytes;
        here.memory.adjust(deltaBytes, largeDeltaBytes);
    }
}
