package io.sluicemq.broker.queue;

import io.sluicemq.api.Completion;
import io.sluicemq.api.DeadLetterEvent;
import io.sluicemq.api.Message;
import io.sluicemq.api.MessageCharge;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.flow.CapacityAccount;

/**
 * Removes messages from a queue permanently, releasing each exactly once from its accounts, message memory and the
 * journal. A dead-lettered message keeps its account share and record until it reaches its target.
 */
@LoopOwned
final class DequeueHandler {

    private final Queue queue;
    private final QueueOptions options;
    private final ReadyMessages ready;
    private final PendingMessages pending;
    private final ExpiryScheduler expiry;
    private final JournaledMessages journaled;
    private final QueueEffects effects;
    private final Loop loop;
    private final CapacityAccount account;

    DequeueHandler(
            Queue queue, ReadyMessages ready, PendingMessages pending, ExpiryScheduler expiry,
            JournaledMessages journaled,
            QueueEffects effects, Loop loop, CapacityAccount account) {
        this.queue = queue;
        this.options = queue.options();
        this.ready = ready;
        this.pending = pending;
        this.expiry = expiry;
        this.journaled = journaled;
        this.effects = effects;
        this.loop = loop;
        this.account = account;
    }

    /**
     * Removes an entry that is no longer ready.
     *
     * @param recorded whether an earlier journal record covers the removal
     * @param completion has one obligation met when the removal is final; may be null
     */
    void remove(QueueEntry entry, boolean recorded, Completion completion) {
        entry.markRemoved();
        release(entry.message);
        removeFromJournal(entry, recorded, completion);
    }

    void removePresettled(QueueEntry entry) {
        release(entry.message);
        removeFromJournal(entry, false, null);
    }

    private void release(Message message) {
        releaseAccounts(message);
        effects.release(message);
    }

    void releaseAccounts(Message message) {
        releaseAccounts(message.sizeBytes(), message.charge());
    }

    /** Releases one message from the queue's account and from {@code charge}, which may be null. */
    void releaseAccounts(int sizeBytes, MessageCharge charge) {
        account.release(loop, sizeBytes, 1);
        if (charge != null) {
            charge.onRemoved(loop);
        }
    }

    /** Releases a message that was never counted in the queue's own account. */
    void releaseCharge(Message message) {
        if (message.charge() != null) {
            message.charge().onRemoved(loop);
        }
    }

    /** Corrects the account after a page-in; the size of a recovered message may have been incomplete. */
    void correctSize(Message message, int counted) {
        int more = message.sizeBytes() - counted;
        if (more > 0) {
            account.addUnreserved(more, 0);
        } else if (more < 0) {
            account.release(loop, -more, 0);
        }
    }

    void removeFromJournal(long position, int share) {
        if (position != QueueEntry.NOT_JOURNALED) {
            effects.recordRemoval(queue, position, share, null);
        }
    }

    private void removeFromJournal(QueueEntry entry, boolean recorded, Completion completion) {
        if (!entry.isJournaled()) {
            if (completion != null) {
                completion.succeed(loop);
            }
        } else if (recorded) {
            effects.releaseRecord(entry.position, entry.share, completion);
        } else {
            effects.recordRemoval(queue, entry.position, entry.share, completion);
        }
    }

    /** Dead-letters or drops a resident ready entry. */
    void evict(QueueEntry entry, DeadLetterEvent.Reason reason) {
        pending.remove(entry);
        deadLetter(entry, reason, null);
        expiry.onRemoved(entry);
    }

    /** Dead-letters or drops an entry that is no longer ready. */
    void deadLetter(QueueEntry entry, DeadLetterEvent.Reason reason, Completion completion) {
        entry.markRemoved();
        effects.release(entry.message);
        deadLetter(entry.message, reason, entry.position, entry.share, entry.expiresAtMillis, completion);
    }

    /** Dead-letters or drops a message that is not retained in message memory. */
    void deadLetter(
            Message message, DeadLetterEvent.Reason reason, long position, int share, long expiresAtMillis,
            Completion completion) {
        // Producers keep causing overflow, so these dead letters must not accumulate without bound.
        if (options.deadLetters(reason)
                && (reason != DeadLetterEvent.Reason.MAX_LENGTH || !isDeadLetterBacklogFull())) {
            journaled.addDeadLetter(
                    ready.level(message.priority()), position, share, message.header().length, message.body().length,
                    expiresAtMillis);
            effects.deadLetter(queue, message, reason, position, share, completion);
            return;
        }
        releaseAccounts(message);
        effects.onDropped(reason);
        if (position != QueueEntry.NOT_JOURNALED) {
            effects.recordRemoval(queue, position, share, completion);
        } else if (completion != null) {
            completion.succeed(loop);
        }
    }

    /** Returns whether so many dead letters are blocked that consumers must not cause more. */
    boolean isDeadLetterBacklogFull() {
        return options.deadLetters() && effects.blockedDeadLetters(queue) >= Queue.MAX_BLOCKED_DEAD_LETTERS;
    }
}
