package io.sluicemq.broker.queue.index;

import static java.util.Objects.requireNonNull;

import io.sluicemq.base.TouchedEntries;
import io.sluicemq.broker.queue.entry.QueueConsumer;
import io.sluicemq.broker.queue.entry.QueueEntry;
import java.util.Collections;
import java.util.Iterator;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.BiPredicate;
import org.jspecify.annotations.Nullable;

/**
 * The in-memory ready messages of one priority level, in sequence order. New entries go into a ring buffer, requeued
 * ones into a sorted map. Removal from the middle leaves a hole. Owned by the queue's loop.
 */
public final class ResidentMessageList {

    private static final int MIN_RING_SIZE = 16;

    private static final @Nullable QueueEntry[] NO_RING = {};

    private @Nullable QueueEntry[] ring = NO_RING;
    private long head;
    private long tail;
    private int inRing;
    private @Nullable TreeMap<Long, QueueEntry> requeued;
    private int scanned;
    private long stoppedAt = Long.MAX_VALUE;

    int size() {
        return inRing + (requeued == null ? 0 : requeued.size());
    }

    /** Returns the number of entries that have been requeued. */
    public int requeuedCount() {
        return size() - inRing;
    }

    /** Appends an entry whose sequence number is above all others. */
    void append(QueueEntry entry) {
        TouchedEntries.add(1);
        if (ring == NO_RING) {
            ring = new @Nullable QueueEntry[MIN_RING_SIZE];
        } else if (tail - head == ring.length) {
            resize(inRing * 2 > ring.length ? ring.length * 2 : ring.length);
        }
        entry.setSlot(tail);
        entry.setInRing(true);
        ring[(int) (tail++ & (ring.length - 1))] = entry;
        inRing++;
    }

    void requeue(QueueEntry entry) {
        TouchedEntries.add(1);
        if (requeued == null) {
            requeued = new TreeMap<>();
        }
        entry.setInRing(false);
        requeued.put(entry.sequence(), entry);
    }

    private @Nullable QueueEntry at(long slot) {
        return ring[(int) (slot & (ring.length - 1))];
    }

    /** Returns the first entry, or null. */
    @Nullable
    QueueEntry first() {
        QueueEntry fromRing = inRing == 0 ? null : at(head);
        if (requeued == null || requeued.isEmpty()) {
            return fromRing;
        }
        QueueEntry fromRequeued = requeued.firstEntry().getValue();
        return fromRing == null || fromRequeued.sequence() < fromRing.sequence() ? fromRequeued : fromRing;
    }

    /** Returns the entry with this sequence number, or null. */
    @Nullable
    QueueEntry find(long sequence) {
        if (inRing > 0 && at(head) instanceof QueueEntry first) {
            // Until the ring is compacted, consecutive numbers are in consecutive slots.
            if (at(head + sequence - first.sequence()) instanceof QueueEntry guess && guess.sequence() == sequence) {
                return guess;
            }
        }
        QueueEntry fromRequeued = requeued == null ? null : requeued.get(sequence);
        if (fromRequeued != null) {
            return fromRequeued;
        }
        for (long slot = firstSlot(sequence); slot < tail; slot++) {
            QueueEntry entry = at(slot);
            if (entry != null) {
                return entry.sequence() == sequence ? entry : null;
            }
        }
        return null;
    }

    /**
     * Returns the first entry at or after {@code from} that the consumer accepts; null after {@code max} misses or once
     * {@code mustYield} is true.
     */
    public @Nullable QueueEntry firstFor(
            QueueConsumer consumer, BiPredicate<QueueConsumer, QueueEntry> accepts, long from, int max,
            BiPredicate<QueueConsumer, QueueEntry> mustYield) {
        scanned = 0;
        stoppedAt = Long.MAX_VALUE;
        Iterator<QueueEntry> iterator = requeued == null || requeued.isEmpty()
                ? Collections.emptyIterator()
                : requeued.tailMap(from, true).values().iterator();
        QueueEntry fromRequeued = iterator.hasNext() ? iterator.next() : null;
        long slot = firstSlot(from);
        while (true) {
            while (slot < tail && at(slot) == null) {
                slot++;
            }
            QueueEntry fromRing = slot < tail ? at(slot) : null;
            boolean isFromRing =
                    fromRequeued == null || fromRing != null && fromRing.sequence() < fromRequeued.sequence();
            QueueEntry entry = isFromRing ? fromRing : fromRequeued;
            if (entry == null) {
                return null;
            }
            if (scanned == max || mustYield.test(consumer, entry)) {
                stoppedAt = entry.sequence();
                return null;
            }
            scanned++;
            TouchedEntries.add(1);
            if (accepts.test(consumer, entry)) {
                return entry;
            }
            if (isFromRing) {
                slot++;
            } else {
                fromRequeued = iterator.hasNext() ? iterator.next() : null;
            }
        }
    }

    /** Returns the lowest sequence number at or above {@code from}; {@link Long#MAX_VALUE} if none. */
    public long firstFrom(long from) {
        long slot = firstSlot(from);
        while (slot < tail && at(slot) == null) {
            slot++;
        }
        long first = slot < tail ? requireNonNull(at(slot)).sequence() : Long.MAX_VALUE;
        return requeued != null && requeued.ceilingKey(from) instanceof Long other ? Math.min(first, other) : first;
    }

    /** Returns the number of entries that the last {@link #firstFor} examined. */
    public int scanned() {
        return scanned;
    }

    /** Returns the sequence number at which the last {@link #firstFor} gave up, else {@link Long#MAX_VALUE}. */
    public long stoppedAt() {
        return stoppedAt;
    }

    /** Binary search for the slot where sequence numbers of {@code from} and above start. */
    private long firstSlot(long from) {
        long low = head;
        long high = tail;
        while (low < high) {
            long middle = (low + high) >>> 1;
            long slot = middle;
            while (slot < high && at(slot) == null) {
                slot++;
            }
            if (slot < high && requireNonNull(at(slot)).sequence() < from) {
                low = slot + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }

    void remove(QueueEntry entry) {
        TouchedEntries.add(1);
        if (!entry.inRing()) {
            requireNonNull(requeued).remove(entry.sequence());
            return;
        }
        entry.setInRing(false);
        ring[(int) (entry.slot() & (ring.length - 1))] = null;
        inRing--;
        if (entry.slot() == head) {
            skipHoles();
        }
        if (ring.length > MIN_RING_SIZE && inRing < ring.length / 8) {
            resize(Math.max(MIN_RING_SIZE, ring.length / 4));
        }
    }

    /** Returns the newest entry, or null. */
    @Nullable
    QueueEntry last() {
        QueueEntry fromRequeued = requeued == null || requeued.isEmpty() ? null : requeued.lastEntry().getValue();
        if (inRing == 0) {
            return fromRequeued;
        }
        while (at(tail - 1) == null) {
            tail--;
        }
        QueueEntry fromRing = requireNonNull(at(tail - 1));
        if (fromRequeued == null || fromRequeued.sequence() < fromRing.sequence()) {
            return fromRing;
        }
        return fromRequeued;
    }

    /** Visits all entries in no particular order. */
    void forEach(java.util.function.Consumer<QueueEntry> each) {
        TouchedEntries.add(size());
        for (long slot = head; slot < tail; slot++) {
            QueueEntry entry = at(slot);
            if (entry != null) {
                each.accept(entry);
            }
        }
        if (requeued != null) {
            requeued.values().forEach(each);
        }
    }

    /**
     * Visits up to {@code max} entries from a sequence number on, in their order.
     *
     * @return the sequence number of the next entry, or {@link Long#MAX_VALUE} if there is none
     */
    long visitFrom(long from, int max, java.util.function.Consumer<QueueEntry> visitor) {
        long slot = firstSlot(from);
        Map.Entry<Long, QueueEntry> other = requeued == null ? null : requeued.ceilingEntry(from);
        for (int count = 0;; count++) {
            while (slot < tail && at(slot) == null) {
                slot++;
            }
            QueueEntry next = slot < tail ? at(slot) : null;
            if (other != null && (next == null || other.getKey() < next.sequence())) {
                next = other.getValue();
                other = requireNonNull(requeued).higherEntry(other.getKey());
            } else {
                slot++;
            }
            if (next == null || count == max) {
                TouchedEntries.add(count);
                return next == null ? Long.MAX_VALUE : next.sequence();
            }
            visitor.accept(next);
        }
    }

    private void skipHoles() {
        if (inRing == 0) {
            head = tail;
            return;
        }
        while (at(head) == null) {
            head++;
        }
    }

    private void resize(int length) {
        @Nullable QueueEntry[] next = new @Nullable QueueEntry[length];
        int count = 0;
        for (long slot = head; slot < tail; slot++) {
            QueueEntry entry = at(slot);
            if (entry != null) {
                entry.setSlot(count);
                next[count++] = entry;
            }
        }
        ring = next;
        head = 0;
        tail = count;
    }
}
