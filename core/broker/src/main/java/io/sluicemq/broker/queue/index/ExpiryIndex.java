package io.sluicemq.broker.queue.index;

import io.sluicemq.broker.queue.entry.QueueEntry;
import java.util.Comparator;
import java.util.PriorityQueue;
import org.jspecify.annotations.Nullable;

/**
 * Finds the resident message that expires first. Messages with the queue's TTL expire in order, so only the head of
 * each priority matters; those with their own TTL are also kept in a heap. Removal from the heap is lazy: it is rebuilt
 * when half of it is stale, or earlier if the stale entries reference large messages.
 * Owned by the queue's loop.
 */
public final class ExpiryIndex {

    private static final int MIN_STALE_FOR_REBUILD = 64;
    private static final long MIN_STALE_BYTES_FOR_REBUILD = 16 << 10;
    /** Keeps the cost of rebuilding proportional to the bytes that it frees. */
    private static final long STALE_BYTES_PER_ENTRY = 256;

    /** Messages that expire in the same millisecond are dead-lettered in the order of their arrival. */
    private static final Comparator<QueueEntry> ORDER =
            Comparator.comparingLong(QueueEntry::steadyExpiryMillis).thenComparingLong(QueueEntry::sequence);

    private final ReadyMessages ready;
    private @Nullable PriorityQueue<QueueEntry> heap;
    private int stale;
    /** An upper bound on the size of the stale entries, which message memory may no longer count. */
    private long staleBytes;

    public ExpiryIndex(ReadyMessages ready) {
        this.ready = ready;
    }

    /** Adds a ready entry that may expire out of order. */
    public void add(QueueEntry entry) {
        if (entry.inExpiryHeap()) {
            stale--;
            return;
        }
        if (heap == null) {
            heap = new PriorityQueue<>(ORDER);
        }
        entry.setInExpiryHeap(true);
        heap.add(entry);
    }

    public void onRemoved(QueueEntry entry) {
        if (heap == null || !entry.inExpiryHeap()) {
            return;
        }
        stale++;
        staleBytes += entry.queuedMessage().memoryBytes();
        if (stale >= MIN_STALE_FOR_REBUILD && stale * 2 > heap.size()
                || staleBytes > MIN_STALE_BYTES_FOR_REBUILD + STALE_BYTES_PER_ENTRY * heap.size()) {
            rebuild(heap);
        }
    }

    /** Drops the entries that a purge has removed. */
    public void onPurged() {
        if (heap != null) {
            heap.forEach(entry -> entry.setInExpiryHeap(false));
            heap = null;
            stale = 0;
            staleBytes = 0;
        }
    }

    private void rebuild(PriorityQueue<QueueEntry> all) {
        PriorityQueue<QueueEntry> live =
                new PriorityQueue<>(ORDER);
        for (QueueEntry entry : all) {
            if (entry.isReady()) {
                live.add(entry);
            } else {
                entry.setInExpiryHeap(false);
            }
        }
        heap = live;
        staleBytes = 0;
        stale = 0;
    }

    /** Returns the ready entry that expires first, or null. */
    public @Nullable QueueEntry first() {
        QueueEntry fromOrder = ready.firstToExpire();
        if (heap == null) {
            return fromOrder;
        }
        QueueEntry fromHeap = heap.peek();
        while (fromHeap != null && !fromHeap.isReady()) {
            heap.remove();
            fromHeap.setInExpiryHeap(false);
            stale--;
            fromHeap = heap.peek();
        }
        if (fromHeap == null) {
            heap = null;
            return fromOrder;
        }
        return fromOrder == null || ORDER.compare(fromHeap, fromOrder) < 0
                ? fromHeap
                : fromOrder;
    }
}
