package io.sluicemq.broker.queue.index;

import io.sluicemq.broker.queue.entry.QueueEntry;
import java.util.Comparator;
import java.util.PriorityQueue;

/**
 * Finds the resident message that expires first. Messages with the queue's TTL expire in order, so only the head of
 * each priority matters; those with their own TTL are also kept in a heap. Removal from the heap is lazy: it is rebuilt
 * when half of it is stale. Owned by the queue's loop.
 */
public final class ExpiryIndex {

    private static final int MIN_STALE_FOR_REBUILD = 64;

    private final ReadyMessages ready;
    private PriorityQueue<QueueEntry> heap;
    private int stale;

    public ExpiryIndex(ReadyMessages ready) {
        this.ready = ready;
    }

    /** Adds a ready entry that may expire out of order. */
    public void add(QueueEntry entry) {
        if (entry.inExpiryHeap) {
            stale--;
            return;
        }
        if (heap == null) {
            heap = new PriorityQueue<>(Comparator.comparingLong((QueueEntry e) -> e.expiresAtMillis));
        }
        entry.inExpiryHeap = true;
        heap.add(entry);
    }

    public void onRemoved(QueueEntry entry) {
        if (!entry.inExpiryHeap) {
            return;
        }
        stale++;
        if (stale >= MIN_STALE_FOR_REBUILD && stale * 2 > heap.size()) {
            rebuild();
        }
    }

    private void rebuild() {
        PriorityQueue<QueueEntry> live =
                new PriorityQueue<>(Comparator.comparingLong((QueueEntry e) -> e.expiresAtMillis));
        for (QueueEntry entry : heap) {
            if (entry.isReady()) {
                live.add(entry);
            } else {
                entry.inExpiryHeap = false;
            }
        }
        heap = live;
        stale = 0;
    }

    /** Returns the ready entry that expires first, or null. */
    public QueueEntry first() {
        QueueEntry fromOrder = ready.firstToExpire();
        if (heap == null) {
            return fromOrder;
        }
        QueueEntry fromHeap = heap.peek();
        while (fromHeap != null && !fromHeap.isReady()) {
            heap.remove();
            fromHeap.inExpiryHeap = false;
            stale--;
            fromHeap = heap.peek();
        }
        if (fromHeap == null) {
            heap = null;
            return fromOrder;
        }
        return fromOrder == null || fromHeap.expiresAtMillis < fromOrder.expiresAtMillis ? fromHeap : fromOrder;
    }

    /** Includes stale entries. */
    int heapSize() {
        return heap == null ? 0 : heap.size();
    }
}
