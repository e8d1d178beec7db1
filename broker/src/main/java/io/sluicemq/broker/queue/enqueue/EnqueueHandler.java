package io.sluicemq.broker.queue.enqueue;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.message.DeadLetterEvent;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageCapacityCharge;
import io.sluicemq.api.producer.Producer;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.consumer.QueueConsumers;
import io.sluicemq.broker.queue.context.QueueContext;
import io.sluicemq.broker.queue.dispatch.Dispatcher;
import io.sluicemq.broker.queue.entry.CommittedMessage;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.expiry.ExpiryScheduler;
import io.sluicemq.broker.queue.index.PagedIndex;
import io.sluicemq.broker.queue.index.ReadyMessages;
import io.sluicemq.broker.queue.index.ScheduledMessage;
import io.sluicemq.broker.queue.options.QueueOptions;
import io.sluicemq.broker.queue.paging.QueuePager;
import io.sluicemq.broker.queue.pending.DequeueHandler;
import io.sluicemq.broker.queue.pending.PendingMessages;
import io.sluicemq.broker.queue.pending.ProducerThrottle;
import io.sluicemq.broker.queue.pending.RateMeter;
import java.util.List;

/**
 * Adds incoming messages to a queue: dispatches them directly, stores them as resident, paged or scheduled, or rejects
 * them. An accepted message is counted in the queue's account; a rejected one is released everywhere.
 */
@LoopOwned
public final class EnqueueHandler {

    private final QueueContext queue;
    private final QueueOptions options;
    private final ReadyMessages ready;
    private final PendingMessages pending;
    private final ScheduledDeliveryHandler scheduled;
    private final OverflowPolicyHandler overflow;
    private final DequeueHandler dequeue;
    private final Dispatcher dispatcher;
    private final ExpiryScheduler expiry;
    private final QueueConsumers consumers;
    private final ProducerThrottle throttle;
    private final RateMeter rates;
    /** Null unless this is a last-value queue. */
    private final LastValueIndex lastValues;

    private final Loop loop;
    private QueuePager pager;

    public EnqueueHandler(
            QueueContext queue, ReadyMessages ready, PendingMessages pending, ScheduledDeliveryHandler scheduled,
            OverflowPolicyHandler overflow, DequeueHandler dequeue, Dispatcher dispatcher, ExpiryScheduler expiry,
            QueueConsumers consumers, ProducerThrottle throttle, RateMeter rates, LastValueIndex lastValues) {
        this.lastValues = lastValues;
        this.queue = queue;
        this.options = queue.options();
        this.ready = ready;
        this.pending = pending;
        this.scheduled = scheduled;
        this.overflow = overflow;
        this.dequeue = dequeue;
        this.dispatcher = dispatcher;
        this.expiry = expiry;
        this.consumers = consumers;
        this.throttle = throttle;
        this.rates = rates;
        this.loop = queue.loop();
        scheduled.whenDue(this::onDue, this::onBatchEnd);
    }

    public void enablePaging(QueuePager messages) {
        pager = messages;
    }

    public BrokerError enqueue(Message message, long position, int share, boolean reserved, Producer producer) {
        if (!admit(message, position, share, reserved)) {
            return null;
        }
        BrokerError rejection = overflow.rejection(message);
        if (rejection != null) {
            if (queue.options().overflow() == QueueOptions.OverflowPolicy.REJECT_PUBLISH_DLX) {
                dequeue.deadLetter(message, DeadLetterEvent.Reason.MAX_LENGTH, position, share, QueueEntry.NEVER, null);
                queue.memory().releaseUnretained(message);
            } else {
                queue.metrics().onDropped(DeadLetterEvent.Reason.MAX_LENGTH);
                dequeue.releaseRejected(message, position, share, true);
            }
            return rejection;
        }
        add(message, position, share);
        if (producer != null && consumers.hasLocal() && ready.size() > 0 && !queue.isPaused()
                && !dispatcher.awaitsSelector()) {
            throttle.onEnqueued(producer, ready.size(), pending.bodyBytes());
        }
        return null;
    }

    public void enqueuePromised(List<CommittedMessage> messages, boolean journaledQueue, boolean reserved) {
        boolean anyPaged = false;
        for (CommittedMessage each : messages) {
            long location = each.location(journaledQueue);
            int share = each.share(journaledQueue);
            if (each.message() == null) {
                enqueuePaged(each.metadata(), each.charge(), location, share, reserved);
                anyPaged = true;
            } else if (admit(each.message(), location, share, reserved)) {
                add(each.message(), location, share);
            }
        }
        if (anyPaged) {
            onBatchEnd();
        }
    }

    /** Adds a message that is only in the journal, without reading it. */
    private void enqueuePaged(
            CommittedMessage.Metadata message, MessageCapacityCharge charge, long location, int share,
            boolean reserved) {
        boolean fits = overflow.tryCount(message.sizeBytes(), reserved);
        if (!fits || queue.isRemoved() || isExcludedByNoLocal(message.publisher())) {
            if (fits || reserved) {
                dequeue.releaseAccounts(message.sizeBytes(), charge);
            } else if (charge != null) {
                charge.onRemoved(loop);
            }
            if (PagedIndex.isTransient(location)) {
                queue.journal().releaseTransient(PagedIndex.position(location), share);
            } else {
                queue.journal().recordRemoval(location, share, null);
            }
            return;
        }
        rates.countIn();
        ScheduledMessage entry = new ScheduledMessage(
                ready.level(message.priority()), location, share, message.headerBytes(), message.bodyBytes(),
                expiry.expiresAt(message.ttlMillis()), message.notBeforeMillis(), null, charge);
        if (message.notBeforeMillis() > loop.currentTimeMillis()) {
            scheduled.add(entry);
            scheduled.startTimer();
            queue.metrics().addScheduled(1);
        } else {
            pager.appendScheduled(entry);
            pending.onAdded(entry.bodyBytes, entry.expiresAtMillis);
        }
    }

    /** Counts a message in the account; returns false if it is dropped instead. */
    private boolean admit(Message message, long position, int share, boolean reserved) {
        if (!overflow.tryCount(message.sizeBytes(), reserved)) {
            dequeue.releaseRejected(message, position, share, reserved);
            return false;
        }
        if (queue.isRemoved() || (options.noLocal() && isExcludedByNoLocal(message.publisher()))) {
            dequeue.releaseRejected(message, position, share, true);
            return false;
        }
        return true;
    }

    private boolean isExcludedByNoLocal(Object publisher) {
        return options.noLocal() && queue.owner() != null && publisher == queue.owner();
    }

    private void add(Message message, long position, int share) {
        rates.countIn();
        long expiresAt = expiry.expiresAt(message);
        if (message.notBeforeMillis() != 0 && message.notBeforeMillis() > loop.currentTimeMillis()) {
            scheduled.add(ready.level(message.priority()), message, position, share, expiresAt);
            queue.metrics().addScheduled(1);
        } else {
            append(message, position, share, expiresAt, false);
        }
    }

    /** @param waited whether the message was scheduled and so may have expired already */
    private void append(Message message, long position, int share, long expiresAt, boolean waited) {
        int level = ready.level(message.priority());
        if (dispatcher.tryDispatchDirectly(message, level, position, share, expiresAt, waited)) {
            return;
        }
        if (pager != null && pager.tryAppend(level, position, share, message, expiresAt)) {
            pending.onAdded(message.body().length, expiresAt);
            if (lastValues != null) {
                lastValues.onAppended(message, level, position);
                dispatcher.readAhead(); // the last resident message may have been replaced
            }
            if (expiresAt != QueueEntry.NEVER) {
                expiry.trackPaged();
            }
            overflow.dropOverflow();
            dispatcher.dispatchNewPaged();
            return;
        }
        QueueEntry entry = new QueueEntry(queue, message, ready.takeSequence(level), expiresAt);
        entry.position = position;
        entry.share = share;
        entry.waited = waited;
        queue.memory().retain(message);
        pending.append(entry);
        if (lastValues != null) {
            lastValues.onAppended(message, level, position);
        }
        dispatcher.dispatchNew();
        if (entry.isReady()) {
            entry.waited = true;
            if (entry.expiresAtMillis != QueueEntry.NEVER) {
                expiry.track(entry);
            }
            overflow.dropOverflow();
            if (pager != null) {
                pager.trim();
            }
        }
    }

    private void onDue(ScheduledMessage entry) {
        queue.metrics().addScheduled(-1);
        if (entry.message != null) {
            append(entry.message, QueueEntry.NOT_JOURNALED, 0, entry.expiresAtMillis, true);
            return;
        }
        pager.appendScheduled(entry);
        pending.onAdded(entry.bodyBytes, entry.expiresAtMillis);
    }

    private void onBatchEnd() {
        if (!queue.isRemoved()) {
            expiry.trackPaged();
            dispatcher.dispatchNew();
            overflow.dropOverflow();
            // Limits may have been lowered while these messages were scheduled and could not be dropped.
            overflow.dropOldestFor(0, 0);
        }
    }
}
