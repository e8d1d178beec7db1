package io.sluicemq.broker.queue;

import io.sluicemq.base.LoopOwned;

/**
 * A queue's unsettled deliveries in delivery order, including those of ended consumers. The list is intrusive, so it
 * does not allocate.
 */
@LoopOwned
final class Unsettled {

    private QueueEntry oldest;
    private QueueEntry latest;

    /** Returns the head of the list, or null; iterate with {@link QueueEntry#after}. */
    QueueEntry oldest() {
        return oldest;
    }

    void add(QueueEntry entry) {
        entry.before = latest;
        if (latest == null) {
            oldest = entry;
        } else {
            latest.after = entry;
        }
        latest = entry;
    }

    void remove(QueueEntry entry) {
        if (entry.before == null) {
            oldest = entry.after;
        } else {
            entry.before.after = entry.after;
        }
        if (entry.after == null) {
            latest = entry.before;
        } else {
            entry.after.before = entry.before;
        }
        entry.before = null;
        entry.after = null;
    }
}
