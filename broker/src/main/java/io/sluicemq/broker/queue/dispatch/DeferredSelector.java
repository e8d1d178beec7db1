package io.sluicemq.broker.queue.dispatch;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.message.DeadLetterEvent;
import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.api.message.RemovalReason;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.pending.QueueState;
import org.jspecify.annotations.Nullable;

/**
 * Applies a subscription's selector at the head of its queue, to the messages for which it was too expensive during
 * routing. The subscriber therefore waits for its selector, and the publisher does not. The cost alone identifies
 * these messages, so they need no mark in the journal.
 */
@LoopOwned
final class DeferredSelector {

    private final QueueState queue;
    private final Runnable resume;
    // The last message that matched.
    private int matchedLevel = -1;
    private long matchedSequence;
    private long prepaidCost;
    private boolean waiting;

    /** @param resume continues dispatch after a wait */
    DeferredSelector(QueueState queue, Runnable resume) {
        this.queue = queue;
        this.resume = resume;
    }

    boolean isWaiting() {
        return waiting;
    }

    /** Removes messages until the first one matches and returns it; null if none is resident, or while waiting. */
    @Nullable
    QueueEntry firstMatch() {
        for (QueueEntry entry = queue.ready.first(); entry != null && !waiting; entry = queue.ready.first()) {
            long cost = queue.options().deferredCost(entry.message);
            if (cost == 0 || queue.ready.level(entry) == matchedLevel && entry.sequence == matchedSequence) {
                return entry;
            }
            if (cost > MessageFilter.MAX_COST) {
                boolean deadLetters = queue.options().deadLetters(DeadLetterEvent.Reason.REJECTED);
                queue.services.limitAudit().accept("selector of " + queue
                        + " over the matching work limit; the message is "
                        + (deadLetters ? "dead-lettered" : "treated as a match"));
                if (!deadLetters) {
                    return markMatched(entry); // it may match, so dropping it could lose a confirmed message
                }
                entry.refusal = "the selector exceeds the matching work limit";
                queue.dequeue.evict(entry, RemovalReason.UNDELIVERABLE);
            } else if (pay(cost)) {
                if (requireNonNull(queue.options().filter()).matches(entry.message)) {
                    return markMatched(entry);
                }
                queue.dequeue.evict(entry, RemovalReason.FILTERED);
            }
        }
        return null;
    }

    private QueueEntry markMatched(QueueEntry entry) {
        matchedLevel = queue.ready.level(entry);
        matchedSequence = entry.sequence;
        return entry;
    }

    private boolean pay(long cost) {
        waiting = cost > prepaidCost && !queue.services.matching().tryCharge(cost);
        prepaidCost = 0;
        if (waiting) {
            queue.services.matching().defer(cost, () -> {
                waiting = false;
                prepaidCost = cost;
                if (!queue.isRemoved()) {
                    resume.run();
                }
            });
        }
        return !waiting;
    }
}
