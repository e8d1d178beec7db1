package io.sluicemq.protocol.common.consumer;

import io.sluicemq.base.LoopOwned;
import java.lang.ref.WeakReference;
import java.util.Arrays;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Unacknowledged deliveries, indexed by an increasing ID. Adding an entry does not allocate.
 *
 * <p>A ring buffer of parallel arrays. An out-of-order acknowledgement leaves a hole; holes at either end are dropped
 * immediately. A full ring that is at least half holes is compacted instead of grown, so memory is proportional to the
 * number of entries. In-order removal takes constant time per entry.
 *
 * <p>Invariant: IDs increase strictly from head to tail, and neither end is a hole.
 *
 * @param <D> the delivery
 * @param <C> the consumer that received it
 */
@LoopOwned
public final class UnackedDeliveries<D, C extends @Nullable Object> {

    private static final int INITIAL_CAPACITY = 16;
    /** A larger ring shrinks, because otherwise each channel would keep the memory of its largest backlog. */
    private static final int RETAINED_CAPACITY = 64;
    private static final int SHRINK_FACTOR = 8;

    /** Receives entries, oldest first. It may add and remove entries; those that it adds are not visited. */
    public interface Visitor<D, C extends @Nullable Object> {
        void visit(long id, D delivery, C consumer);
    }

    private record Ring(long[] ids, @Nullable Object[] deliveries, @Nullable Object[] consumers) {}

    /**
     * Empty rings by the logarithm of their capacity, so that a flow of batches does not allocate them again and again.
     * The reference is weak because no ledger counts them.
     */
    private @Nullable WeakReference<@Nullable Ring[]> spares;

    private long[] ids = {};
    private @Nullable Object[] deliveries = {};
    private @Nullable Object[] consumers = {};
    private int head;
    private int slots;
    private int live;

    public int size() {
        return live;
    }

    /** Returns the number of allocated slots. */
    public int capacity() {
        return ids.length;
    }

    private int index(int slot) {
        return (head + slot) & (ids.length - 1);
    }

    /** Adds an entry; {@code id} must be greater than all previous IDs. */
    public void add(long id, D delivery, C consumer) {
        if (slots == ids.length) {
            resize(Math.max(INITIAL_CAPACITY, live > slots / 2 ? ids.length * 2 : ids.length));
        }
        int at = index(slots++);
        ids[at] = id;
        deliveries[at] = delivery;
        consumers[at] = consumer;
        live++;
    }

    private void resize(int capacity) {
        @Nullable Ring[] unused = Math.max(capacity, ids.length) > RETAINED_CAPACITY ? spares() : null;
        Ring ring = unused == null ? null : unused[Integer.numberOfTrailingZeros(capacity)];
        if (ring == null) {
            ring = new Ring(new long[capacity], new Object[capacity], new Object[capacity]);
        }
        int beforeWrap = Math.min(slots, ids.length - head);
        int moved = moveEntries(head, head + beforeWrap, ring, 0);
        moveEntries(0, slots - beforeWrap, ring, moved);
        if (unused != null) {
            unused[Integer.numberOfTrailingZeros(capacity)] = null;
            unused[Integer.numberOfTrailingZeros(ids.length)] = new Ring(ids, deliveries, consumers);
        }
        ids = ring.ids;
        deliveries = ring.deliveries;
        consumers = ring.consumers;
        head = 0;
        slots = live;
    }

    /**
     * Moves the entries between two array indexes, and returns the next free index of the target. It copies whole runs, because
     * a large ring is resized too rarely for the JIT, and each single store would pay the garbage collector's write barrier.
     */
    private int moveEntries(int start, int end, Ring target, int targetStart) {
        int to = targetStart;
        int from = start;
        while (from < end) {
            int runEnd = live == slots ? end : from;
            while (runEnd < end && deliveries[runEnd] != null) {
                runEnd++;
            }
            if (runEnd > from) {
                System.arraycopy(ids, from, target.ids, to, runEnd - from);
                System.arraycopy(deliveries, from, target.deliveries, to, runEnd - from);
                System.arraycopy(consumers, from, target.consumers, to, runEnd - from);
                to += runEnd - from;
            }
            from = runEnd + 1;
        }
        Arrays.fill(deliveries, start, end, null);
        Arrays.fill(consumers, start, end, null);
        return to;
    }

    private @Nullable Ring[] spares() {
        @Nullable Ring[] rings = spares == null ? null : spares.get();
        if (rings == null) {
            rings = new Ring[Integer.SIZE];
            spares = new WeakReference<>(rings);
        }
        return rings;
    }

    private void replaceWith(UnackedDeliveries<D, C> other) {
        ids = other.ids;
        deliveries = other.deliveries;
        consumers = other.consumers;
        head = other.head;
        slots = other.slots;
        live = other.live;
    }

    /** Returns the first slot whose ID is at least {@code id}, or {@link #slots}. */
    private int lowerBound(long id) {
        if (slots == 0 || id <= ids[head]) {
            return 0;
        }
        long guess = id - ids[head];
        if (guess > 0 && guess < slots && ids[index((int) guess)] == id) {
            return (int) guess;
        }
        int low = 0;
        int high = slots;
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (ids[index(middle)] < id) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }

    /** Returns the entry's array index, or -1 if it is absent. */
    private int find(long id) {
        int slot = lowerBound(id);
        int at = index(slot);
        return slot < slots && ids[at] == id && deliveries[at] != null ? at : -1;
    }

    /** Returns the lowest ID, or {@link Long#MAX_VALUE} if there is no entry. */
    public long oldestId() {
        return slots == 0 ? Long.MAX_VALUE : ids[head];
    }

    public boolean isOldest(long id) {
        return slots > 0 && ids[head] == id;
    }

    public boolean contains(long id) {
        return find(id) >= 0;
    }

    public @Nullable D get(long id) {
        int at = find(id);
        return at < 0 ? null : deliveryAt(at);
    }

    /** Returns the removed delivery, or null if it is absent. */
    public @Nullable D remove(long id) {
        int at = find(id);
        if (at < 0) {
            return null;
        }
        D delivery = deliveryAt(at);
        clear(at);
        return delivery;
    }

    /** Removes and visits one entry; returns false if it is absent. */
    public boolean remove(long id, Visitor<D, C> visitor) {
        int at = find(id);
        if (at >= 0) {
            visit(at, true, visitor);
        }
        return at >= 0;
    }

    /** Removes and visits the entries up to and including {@code last}. */
    public void removeUpTo(long last, Visitor<D, C> visitor) {
        removeRange(Long.MIN_VALUE, last, visitor);
    }

    /** Removes and visits an inclusive range. The cost does not depend on the width of the range. */
    public void removeRange(long first, long last, Visitor<D, C> visitor) {
        scan(first, last, true, visitor);
    }

    /** Visits an inclusive range without removing it. */
    public void forEach(long first, long last, Visitor<D, C> visitor) {
        scan(first, last, false, visitor);
    }

    /** Removes and visits a consumer's entries. */
    public void removeByConsumer(C consumer, Visitor<D, C> visitor) {
        forEach(Long.MIN_VALUE, Long.MAX_VALUE, (id, delivery, owner) -> {
            if (owner == consumer) {
                remove(id, visitor);
            }
        });
    }

    private void scan(long first, long last, boolean remove, Visitor<D, C> visitor) {
        long end = slots == 0 ? last : Math.min(last, ids[index(slots - 1)]);
        int slot = lowerBound(first);
        while (slot < slots && ids[index(slot)] <= end) {
            int at = index(slot++);
            if (deliveries[at] != null) {
                long id = ids[at];
                visit(at, remove, visitor);
                slot = lowerBound(id + 1); // the visitor may have moved the entries
            }
        }
    }

    /** Merges removed entries back in ID order, and empties {@code removed}. */
    public void restore(UnackedDeliveries<D, C> removed) {
        UnackedDeliveries<D, C> merged = new UnackedDeliveries<>();
        while (slots > 0 || removed.slots > 0) {
            boolean own = removed.slots == 0 || (slots > 0 && ids[head] < removed.ids[removed.head]);
            UnackedDeliveries<D, C> from = own ? this : removed;
            from.visit(from.head, true, merged::add);
        }
        replaceWith(merged);
    }

    @SuppressWarnings("unchecked")
    private D deliveryAt(int at) {
        return (D) Objects.requireNonNull(deliveries[at]);
    }

    @SuppressWarnings({"unchecked", "NullAway"}) // a live entry's consumer is null only if C is nullable
    private void visit(int at, boolean remove, Visitor<D, C> visitor) {
        D delivery = deliveryAt(at);
        C consumer = (C) consumers[at];
        long id = ids[at];
        if (remove) {
            clear(at);
        }
        visitor.visit(id, delivery, consumer);
    }

    private void clear(int at) {
        deliveries[at] = null;
        consumers[at] = null;
        live--;
        while (slots > 0 && deliveries[head] == null) {
            head = index(1);
            slots--;
        }
        while (slots > 0 && deliveries[index(slots - 1)] == null) {
            slots--;
        }
        if (ids.length > RETAINED_CAPACITY && live < ids.length / (2 * SHRINK_FACTOR)) {
            resize(Math.max(RETAINED_CAPACITY, ids.length / SHRINK_FACTOR));
        }
    }
}
