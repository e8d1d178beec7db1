package io.sluicemq.broker.queue.dispatch;

import io.sluicemq.api.Completion;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.message.DeadLetterEvent;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.RemovalReason;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.consumer.MessageGroups;
import io.sluicemq.broker.queue.consumer.QueueConsumers;
import io.sluicemq.broker.queue.consumer.UndeliverableHereIndex;
import io.sluicemq.broker.queue.context.QueueContext;
import io.sluicemq.broker.queue.entry.QueueConsumer;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.expiry.ExpiryScheduler;
import io.sluicemq.broker.queue.index.ReadyMessages;
import io.sluicemq.broker.queue.index.UnackedMessages;
import io.sluicemq.broker.queue.options.QueueOptions;
import io.sluicemq.broker.queue.paging.QueuePager;
import io.sluicemq.broker.queue.pending.DequeueHandler;
import io.sluicemq.broker.queue.pending.PendingMessages;
import io.sluicemq.broker.queue.pending.RateMeter;

/**
 * Applies the outcome of each delivery: removes, dead-letters or requeues the message. A delivery is counted until it
 * is settled, even if its consumer has ended or the queue was deleted.
 */
@LoopOwned
public final class AckHandler {

    /** The count saturates here, so that it neither overflows nor reaches values that the journal reserves. */
    private static final int MAX_DELIVERY_COUNT = 1 << 30;

    private final QueueContext queue;
    private final ReadyMessages ready;
    private final PendingMessages pending;
    private final DequeueHandler dequeue;
    private final ExpiryScheduler expiry;
    private final QueueConsumers consumers;
    private final MessageGroups groups;
    private final UndeliverableHereIndex undeliverable;
    private final Loop loop;
    private final RateMeter rates;
    private final UnackedMessages unacked;
    private final Dispatcher dispatcher;
    private final RedeliveryScheduler redeliveries;
    private QueuePager pager;

    public AckHandler(
            QueueContext queue, ReadyMessages ready, PendingMessages pending, DequeueHandler dequeue,
            ExpiryScheduler expiry, QueueConsumers consumers, MessageGroups groups,
            UndeliverableHereIndex undeliverable, RateMeter rates, UnackedMessages unacked, Dispatcher dispatcher,
            Runnable onRedeliveriesChanged) {
        this.queue = queue;
        this.ready = ready;
        this.pending = pending;
        this.dequeue = dequeue;
        this.expiry = expiry;
        this.consumers = consumers;
        this.groups = groups;
        this.undeliverable = undeliverable;
        this.rates = rates;
        this.loop = queue.loop();
        this.unacked = unacked;
        this.dispatcher = dispatcher;
        this.redeliveries = new RedeliveryScheduler(queue, unacked, groups, this::requeue, onRedeliveriesChanged);
    }

    public RedeliveryScheduler redeliveries() {
        return redeliveries;
    }

    public void enablePaging(QueuePager messages) {
        pager = messages;
    }

    /** Applies an outcome and returns whether the message was requeued. The caller must dispatch afterwards. */
    public boolean settle(QueueEntry entry, Outcome requested, Completion completion, boolean committed) {
        Outcome outcome = requested == Outcome.POISONED ? poisonOutcome(entry) : requested;
        QueueConsumer consumer = entry.consumer;
        consumer.onSettled(entry.message.sizeBytes());
        dispatcher.onSettled(entry);
        unacked.remove(entry);
        queue.metrics().addCounts(0, 0, -1);
        if (queue.isRemoved()) {
            // The queue's deletion record may not be durable yet. It does not cover a committed rejection.
            dequeue.remove(entry, RemovalReason.QUEUE_DELETED, !committed || outcome == Outcome.ACCEPTED, completion);
            return false;
        }
        boolean acquiredBefore = entry.acquiredBefore();
        boolean requeued = switch (outcome) {
            case ACCEPTED -> {
                rates.countAcknowledged();
                dequeue.remove(entry, RemovalReason.ACKNOWLEDGED, committed, completion);
                yield false;
            }
            case REJECTED -> {
                dequeue.deadLetter(entry, DeadLetterEvent.Reason.REJECTED, completion);
                yield false;
            }
            case POISONED -> {
                dequeue.deadLetter(entry, DeadLetterEvent.Reason.POISONED, completion);
                yield false;
            }
            case FILTERED -> {
                dequeue.remove(entry, RemovalReason.FILTERED, false, completion);
                yield false;
            }
            case REQUEUED, REQUEUED_ELSEWHERE -> countFailure(entry, completion);
            case RELEASED, RELEASED_ELSEWHERE -> true;
            case RETURNED, RETURNED_ELSEWHERE -> {
                entry.acquired = true;
                yield true;
            }
        };
        if (requeued) {
            if (isUndeliverableHere(outcome)) {
                undeliverable.add(entry, consumer);
            }
            if (queue.options().redelivery().isEnabled() && backsOff(outcome, consumer, acquiredBefore)) {
                redeliveries.add(entry);
            } else {
                requeue(entry);
            }
            if (completion != null) {
                completion.succeed(loop);
            }
        }
        if (entry.inGroup) {
            groups.onSettled(entry, consumer);
        }
        if (consumer.listener != null) {
            consumer.listener.onSettled(!requeued);
        }
        if (!consumer.hasEnded()) {
            consumers.offer(consumer);
        }
        return requeued;
    }

    /**
     * Returns whether the redelivery delay applies. Besides failures, it covers a message that is returned repeatedly
     * by a consumer that would receive it again at once: Qpid JMS does that when an auto-acknowledge listener throws.
     * A client that returns its prefetched messages has withdrawn its credit first.
     */
    private static boolean backsOff(Outcome outcome, QueueConsumer consumer, boolean acquiredBefore) {
        return switch (outcome) {
            case REQUEUED, REQUEUED_ELSEWHERE -> !consumer.isAdmin();
            case RETURNED -> acquiredBefore && consumer.hasDemand();
            default -> false;
        };
    }

    /** Makes a paged message unacknowledged without a consumer, because a recovered XA branch has consumed it. */
    public QueueEntry holdRecovered(int level, long sequence, Message placeholder) {
        QueueEntry entry = pager.extract(level, sequence, placeholder);
        pending.onRemoved(entry);
        entry.markDelayed();
        unacked.add(entry);
        queue.metrics().addCounts(0, 0, 1);
        return entry;
    }

    /** Removes or requeues an entry from {@link #holdRecovered}. The caller must dispatch afterwards. */
    public void settleRecovered(QueueEntry entry, boolean commit) {
        unacked.remove(entry);
        queue.metrics().addCounts(0, 0, -1);
        if (queue.isRemoved()) {
            dequeue.remove(entry, RemovalReason.QUEUE_DELETED, true, null);
        } else if (commit) {
            rates.countAcknowledged();
            dequeue.remove(entry, RemovalReason.ACKNOWLEDGED, false, null);
        } else if (countFailure(entry, null)) {
            requeue(entry);
        }
    }

    private Outcome poisonOutcome(QueueEntry entry) {
        if (!entry.message.durable() || queue.options().deadLetters(DeadLetterEvent.Reason.REJECTED)) {
            return Outcome.REJECTED;
        }
        // Moving the message to its own queue would deliver it to the same consumer forever.
        return queue.name().equals(QueueOptions.POISON_QUEUE) ? Outcome.RETURNED_ELSEWHERE : Outcome.POISONED;
    }

    private static boolean isUndeliverableHere(Outcome outcome) {
        return outcome == Outcome.REQUEUED_ELSEWHERE || outcome == Outcome.RELEASED_ELSEWHERE
                || outcome == Outcome.RETURNED_ELSEWHERE;
    }

    /** Counts a failed delivery; at the delivery limit, dead-letters the message and returns false. */
    private boolean countFailure(QueueEntry entry, Completion completion) {
        entry.redelivered = true;
        entry.deliveryCount = Math.min(entry.deliveryCount + 1, MAX_DELIVERY_COUNT);
        QueueOptions options = queue.options();
        if (options.hasDeliveryLimit() && entry.deliveryCount > options.deliveryLimit()) {
            dequeue.deadLetter(entry, DeadLetterEvent.Reason.DELIVERY_LIMIT, completion);
            return false;
        }
        if (entry.isJournaled()) {
            queue.journal().recordFailedDelivery(entry.position, entry.deliveryCount);
        }
        return true;
    }

    private void requeue(QueueEntry entry) {
        queue.onReady(ready.level(entry), entry.sequence);
        if (!entry.message.hasContent() || ready.belongsInPagedIndex(entry)) {
            requeuePaged(entry);
            return;
        }
        entry.markReady();
        pending.requeue(entry);
        consumers.onRequeued(entry, ready.level(entry), groups.anyReady());
        if (entry.expiresAtMillis != QueueEntry.NEVER) {
            expiry.track(entry);
        }
    }

    /** Requeues a message that is paged out or sorts after a paged one. */
    private void requeuePaged(QueueEntry entry) {
        int level = ready.level(entry);
        pending.onAdded(entry);
        consumers.onRequeued(entry, level, groups.anyReady());
        dispatcher.onRequeuedPaged(level, entry.sequence);
        pager.requeue(entry);
        expiry.trackPaged();
    }
}
