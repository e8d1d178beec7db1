package io.sluicemq.broker.queue.pending;

import io.sluicemq.api.Completion;
import io.sluicemq.api.admin.BrokerEvent;
import io.sluicemq.api.message.DeadLetterEvent;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageCapacityCharge;
import io.sluicemq.api.message.RemovalReason;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.journal.DeadLetterMark;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.index.PagedIndex;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Removes messages from a queue permanently, releasing each exactly once from its accounts, message memory and the
 * journal. A dead-lettered message keeps its account share and record until it reaches its target.
 *
 * <p>Every removal passes through {@link #countRemoved}, so that the messages enqueued or recovered equal the ready,
 * scheduled and unacknowledged ones plus the {@link #removals}.
 */
@LoopOwned
public final class DequeueHandler {

    /** Dispatch stops at this many blocked dead letters, so that rejections cannot exhaust memory. */
    private static final int MAX_BLOCKED_DEAD_LETTERS = 1024;

    private final QueueState queue;
    private final DeadLetterBacklog deadLetterBacklog;
    private final RemovalCounts removals = new RemovalCounts();

    /** A queue without a dead-letter destination can still have blocked poison messages. */
    private boolean hasDeadLettered;

    DequeueHandler(QueueState queue) {
        this.queue = queue;
        this.deadLetterBacklog = new DeadLetterBacklog(queue);
    }

    public DeadLetterBacklog deadLetterBacklog() {
        return deadLetterBacklog;
    }

    public Map<RemovalReason, Long> removals() {
        return removals.toMap();
    }

    /** Counts removals. Other classes call this only for messages that they release in bulk or from the paged index. */
    public void countRemoved(RemovalReason reason, long messages) {
        removals.add(reason, messages);
        queue.counters().addRemoved(reason, messages);
    }

    /**
     * Removes an entry that is no longer ready.
     *
     * @param recorded whether an earlier journal record covers the removal
     * @param completion has one obligation met when the removal is final; may be null
     */
    public void remove(QueueEntry entry, RemovalReason reason, boolean recorded, @Nullable Completion completion) {
        countRemoved(reason, 1);
        markRemoved(entry);
        if (!entry.capacityTransferred) {
            queue.account().release(queue.loop(), entry.message.sizeBytes(), 1);
        }
        if (entry.message.charge() != null) {
            entry.message.charge().onRemoved(queue.loop());
        }
        releaseMemory(entry.message);
        removeFromJournal(entry.position, entry.share, recorded, completion);
    }

    /** Removes a message that was taken out of the paged index and is not retained in message memory. */
    public void removePaged(
            RemovalReason reason, long location, int share, int sizeBytes, @Nullable MessageCapacityCharge charge) {
        countRemoved(reason, 1);
        removeFromJournal(location, share, false, null);
        releaseAccounts(sizeBytes, charge);
    }

    public void removePresettled(QueueEntry entry) {
        countRemoved(RemovalReason.AUTO_ACKNOWLEDGED, 1);
        release(entry.message);
        removeFromJournal(entry.position, entry.share, false, null);
    }

    private void markRemoved(QueueEntry entry) {
        entry.markRemoved();
        if (entry.refusedBy != null) {
            queue.undeliverable.onRemoved(entry);
        }
    }

    /**
     * Releases an incoming message that the queue does not accept from its accounts, message memory and the journal.
     *
     * @param counted whether it is already counted in the queue's own account
     */
    public void releaseRejected(Message message, long position, int share, boolean counted) {
        if (counted) {
            releaseAccounts(message);
        } else if (message.charge() != null) {
            message.charge().onRemoved(queue.loop());
        }
        queue.memory.releaseUnretained(message);
        if (position != QueueEntry.NOT_JOURNALED) {
            queue.journal.recordRemoval(position, share, null);
        }
    }

    private void release(Message message) {
        releaseAccounts(message);
        releaseMemory(message);
    }

    /** Releases a retained message, or the placeholder of a paged-out one, from message memory. */
    public void releaseMemory(Message message) {
        if (message.hasContent()) {
            queue.memory.release(message);
        } else {
            queue.memory.adjust(-Message.OVERHEAD_BYTES);
        }
    }

    public void releaseAccounts(Message message) {
        releaseAccounts(message.sizeBytes(), message.charge());
    }

    /** Releases one message from the queue's account and from {@code charge}, which may be null. */
    public void releaseAccounts(int sizeBytes, @Nullable MessageCapacityCharge charge) {
        queue.account().release(queue.loop(), sizeBytes, 1);
        if (charge != null) {
            charge.onRemoved(queue.loop());
        }
    }

    /** Corrects the account after a page-in; the size of a recovered message may have been incomplete. */
    public void correctSize(Message message, int counted) {
        int more = message.sizeBytes() - counted;
        if (more > 0) {
            queue.account().addUnreserved(more, 0);
        } else if (more < 0) {
            queue.account().release(queue.loop(), -more, 0);
        }
    }

    /** Removes the record at a {@link PagedIndex} location, if any; see {@link #remove}. */
    public void removeFromJournal(long location, int share, boolean recorded, @Nullable Completion completion) {
        boolean isTransient = PagedIndex.isTransient(location);
        if (isTransient) {
            queue.journal.releaseTransient(PagedIndex.position(location), share);
        }
        if (isTransient || location == QueueEntry.NOT_JOURNALED) {
            if (completion != null) {
                completion.succeed(queue.loop());
            }
        } else if (recorded) {
            queue.journal.releaseRecord(location, share, completion);
        } else {
            queue.journal.recordRemoval(location, share, completion);
        }
    }

    /** Dead-letters or drops a resident ready entry. */
    public void evict(QueueEntry entry, DeadLetterEvent.Reason reason) {
        queue.pending.remove(entry);
        deadLetter(entry, reason, null);
        queue.expiryIndex.onRemoved(entry);
    }

    /** Removes a resident ready entry without dead-lettering it. */
    public void discard(QueueEntry entry, RemovalReason reason) {
        queue.pending.remove(entry);
        remove(entry, reason, false, null);
        queue.expiryIndex.onRemoved(entry);
    }

    /** Dead-letters or drops an entry that is no longer ready. */
    public void deadLetter(QueueEntry entry, DeadLetterEvent.Reason reason, @Nullable Completion completion) {
        if (entry.capacityTransferred) {
            // The queue had no dead-letter address when the commit that rejects the entry was admitted.
            queue.counters().addDropped(reason);
            remove(entry, RemovalReason.of(reason), false, completion);
            return;
        }
        countRemoved(RemovalReason.of(reason), 1);
        markRemoved(entry);
        releaseMemory(entry.message);
        deadLetter(entry.message, reason, entry.refusal, entry.position, entry.share, entry.expiresAtMillis,
                entry.isCommitted(), completion);
    }

    /** Dead-letters or drops a message that is not retained in message memory. Does not count a removal. */
    public void deadLetter(
            Message message, DeadLetterEvent.Reason reason, long position, int share, long expiresAtMillis,
            @Nullable Completion completion) {
        deadLetter(message, reason, null, position, share, expiresAtMillis, false, completion);
    }

    private void deadLetter(
            Message message, DeadLetterEvent.Reason reason, @Nullable String description, long position, int share,
            long expiresAtMillis, boolean committed, @Nullable Completion completion) {
        if (reason == DeadLetterEvent.Reason.EXPIRED) {
            queue.emit(BrokerEvent.Kind.MESSAGE_EXPIRED, message, reason);
        }
        // Producers keep causing overflow, so these dead letters must not accumulate without bound.
        if (queue.options().deadLetters(reason)
                && (reason != DeadLetterEvent.Reason.MAX_LENGTH || !isDeadLetterBacklogFull())) {
            queue.journaled.addDeadLetter(
                    DeadLetterMark.of(reason, description), queue.ready.level(message.priority()), position, share,
                    message.headerBytes(), message.bodyBytes(), expiresAtMillis);
            hasDeadLettered = true;
            queue.emit(BrokerEvent.Kind.MESSAGE_DEAD_LETTERED, message, reason);
            boolean recorded = committed || queue.options().deadLettersAtLeastOnce(reason);
            deadLetterBacklog.add(message, reason, description, position, share, recorded ? null : completion);
            if (recorded) {
                recordDeadLetter(position, completion);
            }
            return;
        }
        releaseAccounts(message);
        queue.counters().addDropped(reason);
        removeFromJournal(position, share, false, completion);
    }

    /**
     * Makes the decision to dead-letter a message durable, so that the client need not wait for the target.
     *
     * @param completion has one obligation met when the decision is durable; may be null
     */
    public void recordDeadLetter(long location, @Nullable Completion completion) {
        boolean durable = location != QueueEntry.NOT_JOURNALED && !PagedIndex.isTransient(location);
        if (durable) {
            queue.journaled.markDeadLetter(location, queue.journal::recordFailedDelivery);
        }
        if (completion != null && durable) {
            // At the end of the iteration, so that one record covers a batch of rejections.
            queue.loop().atIterationEnd(() -> queue.journal.whenDurable(() -> completion.succeed(queue.loop())));
        } else if (completion != null) {
            completion.succeed(queue.loop());
        }
    }

    /** Returns whether so many dead letters are blocked that consumers must not cause more. */
    public boolean isDeadLetterBacklogFull() {
        int blocked = hasDeadLettered || queue.options().deadLetters() ? deadLetterBacklog.blockedCount() : 0;
        // A target may be missing for long, so at-least-once dead letters may fill the queue's share of memory.
        return blocked >= MAX_BLOCKED_DEAD_LETTERS
                && (!queue.options().deadLettersAtLeastOnce()
                        || blocked >= queue.memory.maxResidentBytes() / Message.OVERHEAD_BYTES);
    }

    /** Returns whether expiry and overflow must leave messages in the queue until dead letters are unblocked. */
    public boolean mustDeferEviction() {
        return queue.options().deadLettersAtLeastOnce() && isDeadLetterBacklogFull();
    }
}
