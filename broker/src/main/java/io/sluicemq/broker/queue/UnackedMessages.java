package io.sluicemq.broker.queue;

import io.sluicemq.base.LoopOwned;

/**
 * A queue's unsettled deliveries in delivery order, including those of ended consumers. The list is intrusive, so it
 * does not allocate.
 */
@LoopOwned
final class UnackedMessages {

    private QueueEntry oldest;
    private QueueEntry latest;

    /** Returns the head of the list, or null; iterate with {@link QueueEntry#next}. */
    QueueEntry oldest() {
        return oldest;
    }

    void add(QueueEntry entry) {
        entry.previous = latest;
        if (latest == null) {
            oldest = entry;
        } else {
            latest.next = entry;
        }
        latest = entry;
    }

    void remove(QueueEntry entry) {
        if (entry.previous == null) {
            oldest = entry.next;
        } else {
            entry.previous.next = entry.next;
        }
        if (entry.next == null) {
            latest = entry.previous;
        } else {
            entry.next.previous = entry.previous;
        }
        entry.previous = null;
        entry.next = null;
    }
}
