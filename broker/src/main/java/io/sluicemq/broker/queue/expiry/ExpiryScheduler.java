package io.sluicemq.broker.queue.expiry;

import io.sluicemq.api.message.DeadLetterEvent;
import io.sluicemq.api.message.Message;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.context.QueueContext;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.index.ExpiryIndex;
import io.sluicemq.broker.queue.options.QueueOptions;
import io.sluicemq.broker.queue.pending.DequeueHandler;
import io.sluicemq.broker.queue.pending.PendingMessages;
import java.util.concurrent.TimeUnit;

/**
 * Expires a queue's resident and paged messages with one timer, set no later than the earliest expiry. Paged messages
 * are skipped during a read or while dead letters are blocked; {@link #trackPaged} must follow.
 */
@LoopOwned
public final class ExpiryScheduler {

    private final QueueContext queue;
    /** The declared TTL, with which messages expire in order; none once a policy has overridden it. */
    private long orderedTtl;
    private long queueTtl;
    private final Loop loop;
    private final ExpiryIndex index;
    private final PendingMessages pending;
    private final DequeueHandler dequeue;
    private PagedMessageExpiry pager;
    private Loop.Timer timer;
    private long timerMillis = QueueEntry.NEVER;
    private boolean suspended;

    public ExpiryScheduler(QueueContext queue, ExpiryIndex index, PendingMessages pending, DequeueHandler dequeue) {
        this.queue = queue;
        this.queueTtl = queue.options().messageTtlMillis();
        this.orderedTtl = queueTtl;
        this.loop = queue.loop();
        this.index = index;
        this.pending = pending;
        this.dequeue = dequeue;
    }

    /** Sets the TTL of later messages. */
    public void configure(QueueOptions options) {
        queueTtl = options.messageTtlMillis();
        if (queueTtl != orderedTtl) {
            orderedTtl = QueueOptions.NONE;
        }
    }

    public void enablePaging(PagedMessageExpiry messages) {
        pager = messages;
    }

    /** Returns the expiry of a message arriving now, in epoch milliseconds, or {@link QueueEntry#NEVER}. */
    public long expiresAt(Message message) {
        return expiresAt(message.ttlMillis());
    }

    /** @param ttlMillis the message's own time-to-live, or {@link Message#NO_TTL} */
    public long expiresAt(long ttlMillis) {
        long ttl = queueTtl;
        if (ttlMillis != Message.NO_TTL && (ttl == QueueOptions.NONE || ttlMillis < ttl)) {
            ttl = ttlMillis;
        }
        return ttl == QueueOptions.NONE ? QueueEntry.NEVER : loop.currentTimeMillis() + ttl;
    }

    /** Returns whether a message may expire earlier than those ahead of it. */
    private boolean isOutOfOrder(Message message) {
        long ownTtl = message.ttlMillis();
        return message.notBeforeMillis() != 0
                || orderedTtl == QueueOptions.NONE
                || ownTtl != Message.NO_TTL && ownTtl < orderedTtl;
    }

    /** Tracks a ready entry with an expiry time; expires it immediately if that has passed. */
    public void track(QueueEntry entry) {
        if (isOutOfOrder(entry.message)) {
            index.add(entry);
        }
        long now = loop.currentTimeMillis();
        if (entry.expiresAtMillis <= now && !mustSuspend()) {
            dequeue.evict(entry, DeadLetterEvent.Reason.EXPIRED);
        } else if (entry.expiresAtMillis < timerMillis) {
            startTimer(entry.expiresAtMillis, now);
        }
    }

    public void onPagedIn(QueueEntry entry) {
        if (isOutOfOrder(entry.message)) {
            index.add(entry);
        }
        if (entry.expiresAtMillis < timerMillis) {
            // The timer may have fired during the read.
            startTimer(entry.expiresAtMillis, loop.currentTimeMillis());
        }
    }

    public void onRemoved(QueueEntry entry) {
        index.onRemoved(entry);
    }

    public void onPurged() {
        index.onPurged();
    }

    /** Sets the timer for the earliest expiry among the paged messages. */
    public void trackPaged() {
        if (suspended && !mustSuspend()) {
            suspended = false;
            startTimer(loop.currentTimeMillis(), loop.currentTimeMillis());
        } else if (!suspended && pager != null && pending.hasExpiring()) {
            long next = pager.nextExpiry();
            if (next < timerMillis) {
                startTimer(next, loop.currentTimeMillis());
            }
        }
    }

    /** Expired messages stay ready while the backlog is full, because the paged index needs far less memory. */
    private boolean mustSuspend() {
        boolean full = dequeue.mustDeferEviction();
        suspended |= full;
        return full;
    }

    public void stop() {
        if (timer != null) {
            timer.cancel();
        }
    }

    private void startTimer(long atMillis, long nowMillis) {
        stop();
        timerMillis = atMillis;
        timer = loop.schedule(TimeUnit.MILLISECONDS.toNanos(Math.max(0, atMillis - nowMillis)), this::expireDue);
    }

    private void expireDue() {
        timer = null;
        timerMillis = QueueEntry.NEVER;
        if (queue.isRemoved()) {
            return;
        }
        long now = loop.currentTimeMillis();
        QueueEntry entry = index.first();
        while (entry != null && entry.expiresAtMillis <= now) {
            if (mustSuspend()) {
                return;
            }
            dequeue.evict(entry, DeadLetterEvent.Reason.EXPIRED);
            entry = index.first();
        }
        if (entry != null) {
            startTimer(entry.expiresAtMillis, now);
        }
        if (pager != null && pending.hasExpiring()) {
            pager.expireDue(now, queue.options().deadLetters(DeadLetterEvent.Reason.EXPIRED));
            trackPaged();
        }
    }
}
