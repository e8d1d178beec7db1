package io.sluicemq.broker.queue;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.flow.CapacityAccount;

/**
 * Adds and removes a queue's ready messages, keeping their totals and notifying the metrics, message groups, producer
 * throttle and account gate. The totals cover resident and paged messages; paging does not change them.
 */
@LoopOwned
final class PendingMessages {

    private final ReadyMessages ready;
    private final MessageGroups groups;
    private final ProducerThrottle throttle;
    private final QueueEffects effects;
    private final CapacityAccount account;
    private long bodyBytes;
    private long expiring;

    PendingMessages(ReadyMessages ready, MessageGroups groups, ProducerThrottle throttle, QueueEffects effects,
            CapacityAccount account) {
        this.ready = ready;
        this.groups = groups;
        this.throttle = throttle;
        this.effects = effects;
        this.account = account;
        account.gate().drainedWhen(() -> ready.size() == 0);
    }

    long bodyBytes() {
        return bodyBytes;
    }

    boolean hasExpiring() {
        return expiring > 0;
    }

    /** Counts recovered messages; the caller updates the metrics. */
    void onRecovered(PagedIndex index, long expiringCount) {
        bodyBytes += index.bodyBytes();
        expiring += expiringCount;
    }

    void append(QueueEntry entry) {
        ready.append(entry);
        groups.onAdded(entry);
        onAdded(entry);
    }

    void requeue(QueueEntry entry) {
        ready.requeue(entry);
        groups.onAdded(entry);
        onAdded(entry);
    }

    void remove(QueueEntry entry) {
        ready.remove(entry);
        groups.onRemoved(entry);
        onRemoved(entry);
    }

    void onAdded(QueueEntry entry) {
        onAdded(entry.message.body().length, entry.expiresAtMillis);
    }

    /** Counts a resident or paged message that became ready. */
    void onAdded(int bytes, long expiresAtMillis) {
        bodyBytes += bytes;
        if (expiresAtMillis != QueueEntry.NEVER) {
            expiring++;
        }
        effects.addCounts(0, 1, 0);
    }

    void onRemoved(QueueEntry entry) {
        onRemoved(entry.message.body().length, entry.expiresAtMillis);
        if (throttle.isActive()) {
            throttle.onRemoved(ready.size(), bodyBytes);
        }
    }

    /** Updates the totals without notifying the throttle. */
    void onRemoved(int bytes, long expiresAtMillis) {
        bodyBytes -= bytes;
        if (expiresAtMillis != QueueEntry.NEVER) {
            expiring--;
        }
        effects.addCounts(0, -1, 0);
        if (ready.size() == 0 && account.hasWaiters()) {
            // Blocked producers resume when consumers have nothing left to take.
            account.gate().scheduleGrants();
        }
    }

    void onPurged() {
        bodyBytes = 0;
        expiring = 0;
    }
}
