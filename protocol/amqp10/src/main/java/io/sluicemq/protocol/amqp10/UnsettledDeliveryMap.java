package io.sluicemq.protocol.amqp10;

import java.util.Arrays;
import java.util.function.Consumer;

/**
 * A session's unsettled deliveries by delivery-id, an increasing serial number (§2.8.10, RFC 1982). Not thread-safe.
 *
 * <p>Invariant: {@code numbers} ascends from {@code head} to {@code tail}; removed entries are null until compaction.
 */
final class UnsettledDeliveryMap<T> {

    private static final int MIN_CAPACITY = 16;

    private long[] numbers = new long[MIN_CAPACITY];
    private Object[] entries = new Object[MIN_CAPACITY];
    private int head;
    private int tail;
    private int size;
    private long latest;
    /** Incremented when indexes change, so that iteration can find its position again. */
    private int moves;

    int size() {
        return size;
    }

    /** Expands a recent 32-bit ID to its 64-bit sequence number. */
    private long unwrap(int id) {
        return latest + (id - (int) latest);
    }

    /** The ID must be greater than all IDs added before. */
    void add(int id, T entry) {
        long number = unwrap(id);
        latest = number;
        if (tail == numbers.length) {
            compactOrGrow();
        }
        numbers[tail] = number;
        entries[tail++] = entry;
        size++;
    }

    private void compactOrGrow() {
        if (size <= numbers.length / 2) {
            moves++;
            int kept = 0;
            for (int i = head; i < tail; i++) {
                if (entries[i] != null) {
                    numbers[kept] = numbers[i];
                    entries[kept++] = entries[i];
                }
            }
            Arrays.fill(entries, kept, tail, null);
            head = 0;
            tail = kept;
        } else {
            numbers = Arrays.copyOf(numbers, numbers.length * 2);
            entries = Arrays.copyOf(entries, entries.length * 2);
        }
    }

    private int lowerBound(long number) {
        if (head < tail && numbers[head] >= number) {
            return head;
        }
        int found = Arrays.binarySearch(numbers, head, tail, number);
        return found >= 0 ? found : -found - 1;
    }

    /** Returns the delivery, or null if absent. */
    T get(int id) {
        long number = unwrap(id);
        int at = lowerBound(number);
        return at < tail && numbers[at] == number ? cast(entries[at]) : null;
    }

    /** Returns the removed delivery, or null if absent. */
    T remove(int id) {
        long number = unwrap(id);
        int at = lowerBound(number);
        if (at == tail || numbers[at] != number || entries[at] == null) {
            return null;
        }
        T entry = cast(entries[at]);
        entries[at] = null;
        onRemoved();
        return entry;
    }

    private void onRemoved() {
        size--;
        if (size == 0) {
            moves++;
            head = 0;
            tail = 0;
            return;
        }
        while (entries[head] == null) {
            head++;
        }
    }

    /** Visits an inclusive ID range. The action may remove entries; entries that it adds are not visited. */
    void forEach(int first, int last, Consumer<T> action) {
        forEach(unwrap(first), Math.min(unwrap(last), latest), action);
    }

    /** Visits all entries. The action may remove entries; entries that it adds are not visited. */
    void forEach(Consumer<T> action) {
        if (size > 0) {
            forEach(numbers[head], latest, action);
        }
    }

    private void forEach(long from, long to, Consumer<T> action) {
        int at = lowerBound(from);
        while (at < tail && numbers[at] <= to) {
            long number = numbers[at];
            T entry = cast(entries[at]);
            int before = moves;
            if (entry != null) {
                action.accept(entry);
            }
            at = moves == before ? at + 1 : lowerBound(number + 1);
        }
    }

    @SuppressWarnings("unchecked")
    private T cast(Object entry) {
        return (T) entry;
    }
}
