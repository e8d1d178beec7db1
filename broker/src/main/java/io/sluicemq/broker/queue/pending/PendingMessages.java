package io.sluicemq.broker.queue.pending;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.capacity.CapacityAccount;
import io.sluicemq.broker.queue.consumer.MessageGroups;
import io.sluicemq.broker.queue.context.QueueContext;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.index.PagedIndex;
import io.sluicemq.broker.queue.index.ReadyMessages;

/**
 * Adds and removes a queue's ready messages, keeping their totals and notifying the metrics, message groups, producer
 * throttle and account gate. The totals cover resident and paged messages; paging does not change them.
 */
@LoopOwned
public final class PendingMessages {

    private final QueueContext queue;
    private final ReadyMessages ready;
    private final MessageGroups groups;
    private final ProducerThrottle throttle;
    private final CapacityAccount account;
    private long bodyBytes;
    private long expiring;

    public PendingMessages(QueueContext queue, ReadyMessages ready, MessageGroups groups, ProducerThrottle throttle) {
        this.queue = queue;
        this.ready = ready;
        this.groups = groups;
        this.throttle = throttle;
        this.account = queue.account();
        account.gate().setDrainedCondition(() -> ready.size() == 0);
    }

    public long bodyBytes() {
        return bodyBytes;
    }

    public boolean hasExpiring() {
        return expiring > 0;
    }

    /** Counts recovered messages; the caller updates the metrics. */
    public void onRecovered(PagedIndex index, long expiringCount) {
        bodyBytes += index.bodyBytes();
        expiring += expiringCount;
    }

    public void append(QueueEntry entry) {
        ready.append(entry);
        groups.onAdded(entry);
        onAdded(entry);
    }

    public void requeue(QueueEntry entry) {
        ready.requeue(entry);
        groups.onAdded(entry);
        onAdded(entry);
    }

    public void remove(QueueEntry entry) {
        ready.remove(entry);
        groups.onRemoved(entry);
        onRemoved(entry);
    }

    public void onAdded(QueueEntry entry) {
        onAdded(entry.message.bodyBytes(), entry.expiresAtMillis);
    }

    /** Counts a resident or paged message that became ready. */
    public void onAdded(int bytes, long expiresAtMillis) {
        bodyBytes += bytes;
        if (expiresAtMillis != QueueEntry.NEVER) {
            expiring++;
        }
        queue.metrics().addCounts(0, 1, 0);
        queue.onDemandChanged();
    }

    public void onRemoved(QueueEntry entry) {
        onRemoved(entry.message.bodyBytes(), entry.expiresAtMillis);
        if (throttle.isActive()) {
            throttle.onRemoved(ready.size(), bodyBytes);
        }
    }

    /** Updates the totals without notifying the throttle. */
    public void onRemoved(int bytes, long expiresAtMillis) {
        bodyBytes -= bytes;
        if (expiresAtMillis != QueueEntry.NEVER) {
            expiring--;
        }
        queue.metrics().addCounts(0, -1, 0);
        queue.onDemandChanged();
        if (ready.size() == 0 && account.hasWaiters()) {
            // Blocked producers resume when consumers have nothing left to take.
            account.gate().scheduleGrants();
        }
    }

    public void onPurged() {
        bodyBytes = 0;
        expiring = 0;
        queue.onDemandChanged();
    }
}
