package io.sluicemq.broker.queue.index;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.entry.QueueEntry;

/**
 * A queue's unsettled deliveries in delivery order, including those of ended consumers. The list is intrusive, so it
 * does not allocate.
 */
@LoopOwned
public final class UnackedMessages {

    private QueueEntry oldest;
    private QueueEntry latest;
    private int size;
    private long sizeBytes;

    public int size() {
        return size;
    }

    public long sizeBytes() {
        return sizeBytes;
    }

    /** Returns the head of the list, or null; iterate with {@link QueueEntry#next}. */
    public QueueEntry oldest() {
        return oldest;
    }

    public void add(QueueEntry entry) {
        size++;
        sizeBytes += entry.message.sizeBytes();
        entry.previous = latest;
        if (latest == null) {
            oldest = entry;
        } else {
            latest.next = entry;
        }
        latest = entry;
    }

    public void remove(QueueEntry entry) {
        size--;
        sizeBytes -= entry.message.sizeBytes();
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
