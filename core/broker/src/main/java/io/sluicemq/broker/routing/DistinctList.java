package io.sluicemq.broker.routing;

import java.util.Arrays;

/**
 * A reusable list that deduplicates by identity, using a linear search when small and a lazily built hash table
 * otherwise. Allocates only to grow. Not thread-safe.
 */
final class DistinctList<T> {

    private static final int MAX_LINEAR = 8;

    private Object[] items = new Object[MAX_LINEAR];
    private int size;

    /** Open-addressing table of item index + 1, or 0 if free. Only the first {@code mask + 1} slots are used. */
    private int[] slots = new int[0];

    /** 0 until the table is built. */
    private int mask;

    int size() {
        return size;
    }

    @SuppressWarnings("unchecked") // items holds only T
    T get(int index) {
        return (T) items[index];
    }

    /** Returns false if the item is already present. */
    boolean add(T item) {
        if (size < MAX_LINEAR) {
            for (int i = 0; i < size; i++) {
                if (items[i] == item) {
                    return false;
                }
            }
            items[size++] = item;
            return true;
        }
        if (2 * size > mask) {
            rebuildTable();
        }
        int slot = slotOf(item);
        if (slots[slot] != 0) {
            return false;
        }
        if (size == items.length) {
            items = Arrays.copyOf(items, 2 * size);
        }
        items[size++] = item;
        slots[slot] = size;
        return true;
    }

    /** The batch must not contain duplicates. */
    void addAll(Object[] batch) {
        if (size == 0) {
            if (items.length < batch.length) {
                items = new Object[batch.length];
            }
            System.arraycopy(batch, 0, items, 0, batch.length);
            size = batch.length;
            return;
        }
        for (Object item : batch) {
            @SuppressWarnings("unchecked") // only called with arrays of T
            T it = (T) item;
            add(it);
        }
    }

    void clear() {
        Arrays.fill(items, 0, size, null);
        size = 0;
        if (mask != 0) {
            Arrays.fill(slots, 0, mask + 1, 0);
            mask = 0;
        }
    }

    /** Returns the item's slot, or the free slot to insert it into. */
    private int slotOf(T item) {
        int hash = System.identityHashCode(item);
        int slot = (hash ^ hash >>> 16) & mask;
        while (slots[slot] != 0 && items[slots[slot] - 1] != item) {
            slot = slot + 1 & mask;
        }
        return slot;
    }

    /** Makes the table at least four times as large as the list, so that it is never more than half full. */
    private void rebuildTable() {
        int capacity = Integer.highestOneBit(size) << 3;
        if (slots.length < capacity) {
            slots = new int[capacity];
        } else {
            Arrays.fill(slots, 0, capacity, 0);
        }
        mask = capacity - 1;
        for (int i = 0; i < size; i++) {
            slots[slotOf(get(i))] = i + 1;
        }
    }
}
