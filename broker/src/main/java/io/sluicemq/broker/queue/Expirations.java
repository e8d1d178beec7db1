package io.sluicemq.broker.queue;

import io.sluicemq.api.Death;
import io.sluicemq.api.Message;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.util.concurrent.TimeUnit;

/**
 * Expires a queue's resident and paged messages with one timer, set no later than the earliest expiry. Paged messages
 * are skipped during a read or while dead letters are blocked; {@link #watchBacklog} must follow.
 */
@LoopOwned
final class Expirations {

    private final Queue queue;
    private final QueueOptions options;
    private final Loop loop;
    private final Expiry expiry;
    private Paging paging;
    private Loop.Timer timer;
    private long timerMillis = QueueEntry.NEVER;

    Expirations(Queue queue, PriorityMessages ready, Loop loop) {
        this.queue = queue;
        this.options = queue.options();
        this.loop = loop;
        this.expiry = new Expiry(ready);
    }

    void include(Paging messages) {
        paging = messages;
    }

    /** Returns the expiry of a message arriving now, in epoch milliseconds, or {@link QueueEntry#NEVER}. */
    long expiresAt(Message message) {
        long ttl = options.messageTtlMillis();
        if (message.ttlMillis() != Message.NO_TTL && (ttl == QueueOptions.NONE || message.ttlMillis() < ttl)) {
            ttl = message.ttlMillis();
        }
        return ttl == QueueOptions.NONE ? QueueEntry.NEVER : loop.currentTimeMillis() + ttl;
    }

    /** Returns whether a message may expire earlier than those ahead of it. */
    private boolean isOutOfOrder(Message message) {
        long ownTtl = message.ttlMillis();
        return message.notBeforeMillis() != 0
                || ownTtl != Message.NO_TTL
                        && (options.messageTtlMillis() == QueueOptions.NONE || ownTtl < options.messageTtlMillis());
    }

    /** Tracks a ready entry with an expiry time; expires it immediately if that has passed. */
    void watch(QueueEntry entry) {
        if (isOutOfOrder(entry.message)) {
            expiry.watch(entry);
        }
        long now = loop.currentTimeMillis();
        if (entry.expiresAtMillis <= now) {
            queue.expired(entry);
        } else if (entry.expiresAtMillis < timerMillis) {
            arm(entry.expiresAtMillis, now);
        }
    }

    void loaded(QueueEntry entry) {
        if (isOutOfOrder(entry.message)) {
            expiry.watch(entry);
        }
        if (entry.expiresAtMillis < timerMillis) {
            // The timer may have fired during the read.
            arm(entry.expiresAtMillis, loop.currentTimeMillis());
        }
    }

    void left(QueueEntry entry) {
        expiry.left(entry);
    }

    /** Sets the timer for the earliest expiry among the paged messages. */
    void watchBacklog() {
        if (paging != null && queue.hasExpiring()) {
            long next = paging.nextExpiry();
            if (next < timerMillis) {
                arm(next, loop.currentTimeMillis());
            }
        }
    }

    void stop() {
        if (timer != null) {
            timer.cancel();
        }
    }

    private void arm(long atMillis, long nowMillis) {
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
        QueueEntry entry = expiry.first();
        while (entry != null && entry.expiresAtMillis <= now) {
            queue.expired(entry);
            entry = expiry.first();
        }
        if (entry != null) {
            arm(entry.expiresAtMillis, now);
        }
        if (paging != null && queue.hasExpiring()) {
            paging.expireDue(now, options.hasLetters(Death.Reason.EXPIRED));
            watchBacklog();
        }
    }
}
