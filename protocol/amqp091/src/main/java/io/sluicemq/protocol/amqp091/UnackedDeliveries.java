package io.sluicemq.protocol.amqp091;

import io.sluicemq.api.Delivery;
import io.sluicemq.base.LoopOwned;
import java.util.Arrays;

/**
 * One channel's unacknowledged deliveries, indexed by delivery tag.
 *
 * <p>A ring buffer of parallel arrays. An out-of-order acknowledgement leaves a hole; holes at either end are dropped
 * immediately. A full ring that is at least half holes is compacted instead of grown, so memory is proportional to the
 * number of entries. In-order removal takes constant time per entry.
 *
 * <p>Invariant: tags increase strictly from head to tail, and the head is never a hole.
 */
@LoopOwned
final class UnackedDeliveries {

    private static final int INITIAL_CAPACITY = 16;

    /** Receives removed entries. May add new entries. */
    interface Visitor {
        /** @param consumer the recipient, or null for basic.get */
        void visit(long tag, Delivery delivery, ChannelConsumer consumer);
    }

    private long[] tags = {};
    private Delivery[] deliveries = {};
    private ChannelConsumer[] consumers = {};
    private int head;
    private int slots;
    private int live;

    int size() {
        return live;
    }

    int capacity() {
        return tags.length;
    }

    /** Adds an entry; {@code tag} must be greater than all previous tags. */
    void add(long tag, Delivery delivery, ChannelConsumer consumer) {
        if (slots == tags.length) {
            growOrCompact();
        }
        int at = head + slots & tags.length - 1;
        tags[at] = tag;
        deliveries[at] = delivery;
        consumers[at] = consumer;
        slots++;
        live++;
    }

    private void growOrCompact() {
        int capacity = live > slots / 2 ? Math.max(INITIAL_CAPACITY, tags.length * 2) : tags.length;
        capacity = Math.max(INITIAL_CAPACITY, capacity);
        long[] newTags = new long[capacity];
        Delivery[] newDeliveries = new Delivery[capacity];
        ChannelConsumer[] newConsumers = new ChannelConsumer[capacity];
        int kept = 0;
        for (int i = 0; i < slots; i++) {
            int at = head + i & tags.length - 1;
            if (deliveries[at] != null) {
                newTags[kept] = tags[at];
                newDeliveries[kept] = deliveries[at];
                newConsumers[kept] = consumers[at];
                kept++;
            }
        }
        tags = newTags;
        deliveries = newDeliveries;
        consumers = newConsumers;
        head = 0;
        slots = kept;
    }

    boolean contains(long tag) {
        return slotOf(tag) >= 0;
    }

    /** Returns the entry's offset from the head, or −1 if it is absent. */
    private int slotOf(long tag) {
        if (slots == 0) {
            return -1;
        }
        int mask = tags.length - 1;
        long guess = tag - tags[head];
        if (guess < 0) {
            return -1;
        }
        int found;
        if (guess < slots && tags[head + (int) guess & mask] == tag) {
            found = (int) guess;
        } else {
            found = search(tag, (int) Math.min(guess, slots - 1L));
        }
        return found >= 0 && deliveries[head + found & mask] != null ? found : -1;
    }

    private int search(long tag, int last) {
        int low = 0;
        int high = last;
        while (low <= high) {
            int middle = low + high >>> 1;
            long found = tags[head + middle & tags.length - 1];
            if (found == tag) {
                return middle;
            }
            if (found < tag) {
                low = middle + 1;
            } else {
                high = middle - 1;
            }
        }
        return -1;
    }

    /** Removes and visits one entry; returns false if it is absent. */
    boolean remove(long tag, Visitor visitor) {
        int slot = slotOf(tag);
        if (slot < 0) {
            return false;
        }
        int at = head + slot & tags.length - 1;
        Delivery delivery = deliveries[at];
        ChannelConsumer consumer = consumers[at];
        deliveries[at] = null;
        consumers[at] = null;
        live--;
        dropHoles();
        visitor.visit(tag, delivery, consumer);
        return true;
    }

    /**
     * Removes and visits entries up to and including {@code tag}, oldest first. The tag must already have been issued,
     * because the visitor may add entries.
     */
    void removeUpTo(long tag, Visitor visitor) {
        while (slots > 0 && tags[head] <= tag) {
            long removed = tags[head];
            Delivery delivery = deliveries[head];
            ChannelConsumer consumer = consumers[head];
            deliveries[head] = null;
            consumers[head] = null;
            live--;
            dropHoles();
            visitor.visit(removed, delivery, consumer);
        }
    }

    /** Removes and visits a consumer's entries, oldest first. */
    void removeByConsumer(ChannelConsumer consumer, Visitor visitor) {
        UnackedDeliveries removed = new UnackedDeliveries();
        int mask = tags.length - 1;
        for (int i = 0; i < slots; i++) {
            int at = head + i & mask;
            if (deliveries[at] != null && consumers[at] == consumer) {
                removed.add(tags[at], deliveries[at], consumer);
                deliveries[at] = null;
                consumers[at] = null;
                live--;
            }
        }
        dropHoles();
        while (removed.slots > 0) {
            removed.removeUpTo(removed.tags[removed.head], visitor);
        }
    }

    /** Merges removed entries back in tag order. */
    void restore(UnackedDeliveries removed) {
        UnackedDeliveries merged = new UnackedDeliveries();
        while (slots > 0 || removed.slots > 0) {
            boolean own = removed.slots == 0 || slots > 0 && tags[head] < removed.tags[removed.head];
            UnackedDeliveries from = own ? this : removed;
            from.removeUpTo(from.tags[from.head], merged::add);
        }
        tags = merged.tags;
        deliveries = merged.deliveries;
        consumers = merged.consumers;
        head = merged.head;
        slots = merged.slots;
        live = merged.live;
    }

    private void dropHoles() {
        int mask = tags.length - 1;
        while (slots > 0 && deliveries[head] == null) {
            head = head + 1 & mask;
            slots--;
        }
        while (slots > 0 && deliveries[head + slots - 1 & mask] == null) {
            slots--;
        }
    }

    @Override
    public String toString() {
        return live + " unacked in " + Arrays.toString(tags);
    }
}
