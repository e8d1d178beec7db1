package io.sluicemq.base;

import java.util.AbstractMap;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * An insertion-ordered map with one writer and many readers. Its key and value views follow later changes, and each
 * iterator reads one snapshot. Copy a view before streaming it, because its size may change.
 */
public final class CopyOnWriteMap<K, V> extends AbstractMap<K, V> {
    private volatile Map<K, V> snapshot = new LinkedHashMap<>();

    @Override
    public Set<Map.Entry<K, V>> entrySet() {
        return Collections.unmodifiableMap(snapshot).entrySet();
    }

    @Override
    public boolean containsKey(Object key) {
        return snapshot.containsKey(key);
    }

    @Override
    public @Nullable V get(Object key) {
        return snapshot.get(key);
    }

    @Override
    public @Nullable V put(K key, V value) {
        Map<K, V> next = new LinkedHashMap<>(snapshot);
        V previous = next.put(key, value);
        snapshot = next;
        return previous;
    }

    @Override
    public @Nullable V remove(Object key) {
        Map<K, V> next = new LinkedHashMap<>(snapshot);
        V previous = next.remove(key);
        snapshot = next;
        return previous;
    }
}
