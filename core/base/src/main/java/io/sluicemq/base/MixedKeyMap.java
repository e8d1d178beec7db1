package io.sluicemq.base;

import java.util.AbstractMap;
import java.util.AbstractSet;
import java.util.Collections;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A map in insertion order whose keys are lists or have several classes, and which stays fast if their hash codes collide. A
 * {@link java.util.HashMap} does that only for keys of one comparable class. Not thread-safe.
 */
public final class MixedKeyMap<K extends @Nullable Object, V extends @Nullable Object> extends AbstractMap<K, V> {

    private record OrderedKey(@Nullable Object key) implements Comparable<OrderedKey> {
        @Override
        public int compareTo(OrderedKey other) {
            return KeyOrder.compare(key, other.key);
        }
    }

    private final Map<OrderedKey, V> entries = new LinkedHashMap<>(2);

    /** Returns a set with the same properties. */
    public static <K> Set<K> newSet() {
        return Collections.newSetFromMap(new MixedKeyMap<>());
    }

    @Override
    public int size() {
        return entries.size();
    }

    @Override
    public boolean containsKey(@Nullable Object key) {
        return !entries.isEmpty() && entries.containsKey(new OrderedKey(key));
    }

    @Override
    public @Nullable V get(@Nullable Object key) {
        return entries.isEmpty() ? null : entries.get(new OrderedKey(key));
    }

    @Override
    public @Nullable V put(K key, V value) {
        return entries.put(new OrderedKey(key), value);
    }

    @Override
    public @Nullable V remove(@Nullable Object key) {
        return entries.remove(new OrderedKey(key));
    }

    /** The entries do not support {@code setValue}. */
    @Override
    public Set<Entry<K, V>> entrySet() {
        return new AbstractSet<>() {
            @Override
            public int size() {
                return entries.size();
            }

            @Override
            public Iterator<Entry<K, V>> iterator() {
                return new EntryIterator();
            }
        };
    }

    private final class EntryIterator implements Iterator<Entry<K, V>> {
        private final Iterator<Entry<OrderedKey, V>> inner = entries.entrySet().iterator();

        @Override
        public boolean hasNext() {
            return inner.hasNext();
        }

        @Override
        @SuppressWarnings({"unchecked", "NullAway"}) // put has wrapped a K
        public Entry<K, V> next() {
            Entry<OrderedKey, V> next = inner.next();
            return new SimpleImmutableEntry<>((K) next.getKey().key, next.getValue());
        }

        @Override
        public void remove() {
            inner.remove();
        }
    }
}
