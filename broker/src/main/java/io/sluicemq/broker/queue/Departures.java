package io.sluicemq.broker.queue;

import io.sluicemq.api.Charge;
import io.sluicemq.api.Completion;
import io.sluicemq.api.Death;
import io.sluicemq.api.Message;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.flow.Account;

/**
 * Removes messages from a queue permanently, releasing each exactly once from its accounts, message memory and the
 * journal. A dead-lettered message keeps its account share and record until it reaches its target.
 */
@LoopOwned
final class Departures {

    private final Queue queue;
    private final QueueOptions options;
    private final PriorityMessages ready;
    private final Stock stock;
    private final Expirations expirations;
    private final LoggedMessages logged;
    private final QueueEffects effects;
    private final Loop loop;
    private final Account account;

    Departures(
            Queue queue, PriorityMessages ready, Stock stock, Expirations expirations, LoggedMessages logged,
            QueueEffects effects, Loop loop, Account account) {
        this.queue = queue;
        this.options = queue.options();
        this.ready = ready;
        this.stock = stock;
        this.expirations = expirations;
        this.logged = logged;
        this.effects = effects;
        this.loop = loop;
        this.account = account;
    }

    /**
     * Removes an entry that is no longer ready.
     *
     * @param already whether an earlier journal record covers the removal
     * @param completion has one obligation met when the removal is final; may be null
     */
    void ended(QueueEntry entry, boolean already, Completion completion) {
        entry.gone();
        ended(entry.message);
        unlog(entry, already, completion);
    }

    void endedAsDelivered(QueueEntry entry) {
        ended(entry.message);
        unlog(entry, false, null);
    }

    private void ended(Message message) {
        left(message);
        effects.released(message);
    }

    void left(Message message) {
        left(message.sizeBytes(), message.charge());
    }

    /** Releases one message from the queue's account and from {@code charge}, which may be null. */
    void left(int sizeBytes, Charge charge) {
        account.left(loop, sizeBytes, 1);
        if (charge != null) {
            charge.left(loop);
        }
    }

    /** Releases a message that was never counted in the queue's own account. */
    void uncharge(Message message) {
        if (message.charge() != null) {
            message.charge().left(loop);
        }
    }

    /** Corrects the account after a page-in; the size of a recovered message may have been incomplete. */
    void recount(Message message, int counted) {
        int more = message.sizeBytes() - counted;
        if (more > 0) {
            account.stored(more, 0);
        } else if (more < 0) {
            account.left(loop, -more, 0);
        }
    }

    void unlog(long position, int share) {
        if (position != QueueEntry.NOT_LOGGED) {
            effects.unlog(queue, position, share, null);
        }
    }

    private void unlog(QueueEntry entry, boolean already, Completion completion) {
        if (!entry.isLogged()) {
            if (completion != null) {
                completion.met(loop);
            }
        } else if (already) {
            effects.unlogged(entry.position, entry.share, completion);
        } else {
            effects.unlog(queue, entry.position, entry.share, completion);
        }
    }


    /** Dead-letters or drops a resident ready entry. */
    void leave(QueueEntry entry, Death.Reason reason) {
        stock.remove(entry);
        bury(entry, reason, null);
        expirations.left(entry);
    }

    /** Dead-letters or drops an entry that is no longer ready. */
    void bury(QueueEntry entry, Death.Reason reason, Completion completion) {
        entry.gone();
        effects.released(entry.message);
        deadLetter(entry.message, reason, entry.position, entry.share, entry.expiresAtMillis, completion);
    }

    /** Dead-letters or drops a message that is not retained in message memory. */
    void deadLetter(
            Message message, Death.Reason reason, long position, int share, long expiresAtMillis,
            Completion completion) {
        // Producers keep causing overflow, so these dead letters must not accumulate without bound.
        if (options.hasLetters(reason) && (reason != Death.Reason.MAX_LENGTH || !tooManyLettersWait())) {
            logged.dying(
                    ready.level(message.priority()), position, share, message.header().length, message.body().length,
                    expiresAtMillis);
            effects.deadLetter(queue, message, reason, position, share, completion);
            return;
        }
        left(message);
        effects.dropped(reason);
        if (position != QueueEntry.NOT_LOGGED) {
            effects.unlog(queue, position, share, completion);
        } else if (completion != null) {
            completion.met(loop);
        }
    }

    /** Returns whether so many dead letters are blocked that consumers must not cause more. */
    boolean tooManyLettersWait() {
        return options.hasLetters() && effects.lettersWaiting(queue) >= Queue.MOST_LETTERS;
    }
}
