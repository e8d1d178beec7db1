package io.sluicemq.broker.queue.pending;

import io.sluicemq.api.admin.Counter;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.index.PagedIndex;

/**
 * Adds and removes a queue's ready messages, keeping their totals and notifying the metrics, message groups, producer
 * throttle and account gate. The totals cover resident and paged messages; paging does not change them.
 */
@LoopOwned
public final class PendingMessages {

    private final QueueState queue;
    private long bodyBytes;
    private long expiring;

    PendingMessages(QueueState queue) {
        this.queue = queue;
        queue.account().gate().setDrainedCondition(() -> queue.ready().size() == 0);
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
        queue.ready().append(entry);
        queue.groups().onAdded(entry);
        onAdded(entry);
    }

    public void requeue(QueueEntry entry) {
        queue.ready().requeue(entry);
        queue.groups().onAdded(entry);
        onAdded(entry);
    }

    public void remove(QueueEntry entry) {
        queue.ready().remove(entry);
        queue.groups().onRemoved(entry);
        onRemoved(entry);
    }

    public void onAdded(QueueEntry entry) {
        onAdded(entry.queuedMessage().bodyBytes(), entry.steadyExpiryMillis());
    }

    /** Counts a resident or paged message that became ready. */
    public void onAdded(int bytes, long expiresAtMillis) {
        bodyBytes += bytes;
        if (expiresAtMillis != QueueEntry.NEVER) {
            expiring++;
        }
        queue.counters().add(Counter.READY_MESSAGES, 1);
        queue.onDemandChanged();
    }

    public void onRemoved(QueueEntry entry) {
        onRemoved(entry.queuedMessage().bodyBytes(), entry.steadyExpiryMillis());
        if (queue.throttle().isActive()) {
            queue.throttle().onRemoved(queue.ready().size(), bodyBytes);
        }
    }

    /** Updates the totals without notifying the throttle. */
    public void onRemoved(int bytes, long expiresAtMillis) {
        bodyBytes -= bytes;
        if (expiresAtMillis != QueueEntry.NEVER) {
            expiring--;
        }
        if (queue.ready().size() == 0) {
            queue.search().clear();
        }
        queue.counters().add(Counter.READY_MESSAGES, -1);
        queue.onDemandChanged();
        if (queue.ready().size() == 0 && queue.account().hasWaiters()) {
            // Blocked producers resume when consumers have nothing left to take.
            queue.account().gate().scheduleGrants();
        }
    }

    public void onPurged() {
        queue.search().clear();
        bodyBytes = 0;
        expiring = 0;
        queue.onDemandChanged();
        if (queue.account().hasWaiters()) {
            queue.account().gate().scheduleGrants();
        }
        if (queue.throttle().isActive()) {
            queue.throttle().onRemoved(0, 0);
        }
    }
}
