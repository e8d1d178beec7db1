package io.sluicemq.broker.routing;

import static java.util.Objects.requireNonNull;

import io.sluicemq.broker.routing.collection.PersistentMap;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * An unordered, immutable multiset optimized for iterating over its distinct items.
 *
 * <p>A small set is one array. A large set is an array of chunks plus a position map, so an update copies only the
 * affected chunks and the chunk list. A set stays in the large representation until it is empty.
 */
final class ImmutableMultiset<T> {

    /** The chunk size, and the maximum size of the small representation. */
    static final int CHUNK = 64;

    private static final Object[] NO_ITEMS = {};
    private static final Object[][] NO_CHUNKS = {};
    private static final ImmutableMultiset<?> EMPTY = small(NO_ITEMS, null);

    /** Small representation only. */
    private final Object[] items;

    /** Small representation only; null if all counts are one. */
    private final int @Nullable [] counts;

    /** Large representation only. All chunks but the last are full. */
    private final Object[][] chunks;

    /** Large representation only. */
    private final PersistentMap<T, Slot> slots;

    private final int size;

    private record Slot(int position, int count) {}

    private ImmutableMultiset(Object[] items, int @Nullable [] counts, Object[][] chunks, PersistentMap<T, Slot> slots,
            int size) {
        this.items = items;
        this.counts = counts;
        this.chunks = chunks;
        this.slots = slots;
        this.size = size;
    }

    private static <T> ImmutableMultiset<T> small(Object[] items, int @Nullable [] counts) {
        return new ImmutableMultiset<>(items, counts, NO_CHUNKS, PersistentMap.empty(), items.length);
    }

    @SuppressWarnings("unchecked") // the instance is empty
    static <T> ImmutableMultiset<T> empty() {
        return (ImmutableMultiset<T>) EMPTY;
    }

    boolean isEmpty() {
        return size == 0;
    }

    /** The number of distinct items. */
    int size() {
        return size;
    }

    int chunkCount() {
        return chunks.length == 0 ? 1 : chunks.length;
    }

    /** Returns an array without empty slots, which must not be modified. */
    Object[] chunk(int index) {
        return chunks.length == 0 ? items : chunks[index];
    }

    ImmutableMultiset<T> with(T item) {
        return chunks.length == 0 ? withInSmall(item) : withInLarge(item);
    }

    ImmutableMultiset<T> without(T item) {
        return chunks.length == 0 ? withoutInSmall(item) : withoutInLarge(item);
    }

    private ImmutableMultiset<T> withInSmall(T item) {
        int at = indexOf(item);
        if (at >= 0) {
            return small(items, countsPlus(at, 1));
        }
        if (size == CHUNK) {
            return enlarged().withInLarge(item);
        }
        Object[] more = Arrays.copyOf(items, size + 1);
        more[size] = item;
        int[] moreCounts = null;
        if (counts != null) {
            moreCounts = Arrays.copyOf(counts, size + 1);
            moreCounts[size] = 1;
        }
        return small(more, moreCounts);
    }

    private ImmutableMultiset<T> withoutInSmall(T item) {
        int at = indexOf(item);
        if (at < 0) {
            return this;
        }
        if (counts != null && counts[at] > 1) {
            return small(items, countsPlus(at, -1));
        }
        if (size == 1) {
            return empty();
        }
        int last = size - 1;
        Object[] fewer = Arrays.copyOf(items, last);
        int[] fewerCounts = counts == null ? null : Arrays.copyOf(counts, last);
        if (at < last) {
            fewer[at] = items[last];
            if (counts != null && fewerCounts != null) {
                fewerCounts[at] = counts[last];
            }
        }
        return small(fewer, fewerCounts);
    }

    private int indexOf(T item) {
        for (int i = 0; i < items.length; i++) {
            if (items[i].equals(item)) {
                return i;
            }
        }
        return -1;
    }

    private int @Nullable [] countsPlus(int at, int difference) {
        int[] changed;
        if (counts == null) {
            changed = new int[size];
            Arrays.fill(changed, 1);
        } else {
            changed = counts.clone();
        }
        changed[at] += difference;
        return changed;
    }

    @SuppressWarnings("unchecked") // items holds only T
    private ImmutableMultiset<T> enlarged() {
        PersistentMap<T, Slot> positions = PersistentMap.empty();
        for (int i = 0; i < size; i++) {
            positions = positions.put((T) items[i], new Slot(i, counts == null ? 1 : counts[i]));
        }
        return new ImmutableMultiset<>(NO_ITEMS, null, new Object[][] {items}, positions, size);
    }

    private ImmutableMultiset<T> withInLarge(T item) {
        Slot slot = slots.get(item);
        if (slot != null) {
            return recounted(item, slot, slot.count + 1);
        }
        int chunk = size / CHUNK;
        int offset = size % CHUNK;
        Object[][] more = Arrays.copyOf(chunks, chunk + 1);
        more[chunk] = offset == 0 ? new Object[1] : Arrays.copyOf(chunks[chunk], offset + 1);
        more[chunk][offset] = item;
        return new ImmutableMultiset<>(NO_ITEMS, null, more, slots.put(item, new Slot(size, 1)), size + 1);
    }

    private ImmutableMultiset<T> withoutInLarge(T item) {
        Slot slot = slots.get(item);
        if (slot == null) {
            return this;
        }
        if (slot.count > 1) {
            return recounted(item, slot, slot.count - 1);
        }
        if (size == 1) {
            return empty();
        }
        int last = size - 1;
        int lastChunk = last / CHUNK;
        Object[][] fewer = chunks.clone();
        PersistentMap<T, Slot> positions = slots.remove(item);
        if (slot.position < last) {
            // The last item fills the gap.
            @SuppressWarnings("unchecked") // chunks holds only T
            T moved = (T) chunks[lastChunk][last % CHUNK];
            int chunk = slot.position / CHUNK;
            fewer[chunk] = chunks[chunk].clone();
            fewer[chunk][slot.position % CHUNK] = moved;
            positions = positions.put(moved, new Slot(slot.position, requireNonNull(slots.get(moved)).count));
        }
        if (last % CHUNK == 0) {
            fewer = Arrays.copyOf(fewer, lastChunk);
        } else {
            fewer[lastChunk] = Arrays.copyOf(fewer[lastChunk], last % CHUNK);
        }
        return new ImmutableMultiset<>(NO_ITEMS, null, fewer, positions, last);
    }

    private ImmutableMultiset<T> recounted(T item, Slot slot, int count) {
        return new ImmutableMultiset<>(NO_ITEMS, null, chunks, slots.put(item, new Slot(slot.position, count)), size);
    }
}
