package io.sluicemq.base;

import java.lang.ref.WeakReference;
import java.util.Map;
import java.util.Objects;
import java.util.WeakHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Lets concurrent users share one large array that is derived from a key. The cache keeps neither keys nor arrays in
 * memory. Thread-safe; the lock covers only the lookup.
 *
 * @param <K> the key
 * @param <M> immutable metadata, which must not refer to the key or the array
 */
public final class WeakArrayCache<K, M> {

    private final Map<K, WeakReference<byte[]>> arrays = new WeakHashMap<>();
    private final WeakHashMap<Object, M> metadata = new WeakHashMap<>();

    /** Returns the key's array, or null if there is none or it is no longer in use. */
    public synchronized byte @Nullable [] get(K key) {
        WeakReference<byte[]> reference = arrays.get(key);
        return reference == null ? null : reference.get();
    }

    /** Adds a new array unless the key already has one; returns the array to use. */
    public synchronized byte[] putIfAbsent(K key, byte[] array, M description) {
        byte[] existing = get(key);
        if (existing != null) {
            return existing;
        }
        arrays.put(key, new WeakReference<>(array));
        metadata.put(array, description);
        return array;
    }

    /** Returns the metadata of an array that this cache has returned. */
    public synchronized M metadataOf(byte[] array) {
        return Objects.requireNonNull(metadata.get(array));
    }
}
