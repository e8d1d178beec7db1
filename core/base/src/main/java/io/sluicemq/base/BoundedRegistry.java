package io.sluicemq.base;

import java.lang.ref.Reference;
import java.lang.ref.ReferenceQueue;
import java.lang.ref.WeakReference;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A thread-safe map of values that are created on demand and evicted when idle. Lookups are lock-free.
 *
 * <p>A caller may still hold a value when it is evicted. The registry therefore keeps a weak reference and reuses the
 * value, so that a name never has two live values.
 */
public final class BoundedRegistry<V> {

    /** Bounds the time for which the lock is held. */
    private static final int MAX_EVICTION_CANDIDATES = 64;

    /** A longer name takes several units of the capacity, which therefore also bounds the bytes. */
    private static final int CHARS_PER_UNIT = 256;

    private static final class EvictedValue<V> extends WeakReference<V> {
        private final Object key;

        EvictedValue(Object key, V value, ReferenceQueue<V> collected) {
            super(value, collected);
            this.key = key;
        }
    }

    private final int capacity;
    private final Function<String, V> factory;
    private final Predicate<V> isIdle;
    private final Map<String, V> active = new ConcurrentHashMap<>();
    private final ArrayDeque<Map.Entry<String, V>> evictionOrder = new ArrayDeque<>();
    private final Map<Object, EvictedValue<V>> evicted = new MixedKeyMap<>();
    private final ReferenceQueue<V> collected = new ReferenceQueue<>();
    private int usedUnits;

    /** Both functions run under the registry's lock and must not block. */
    public BoundedRegistry(int capacity, Function<String, V> factory, Predicate<V> isIdle) {
        this.capacity = capacity;
        this.factory = factory;
        this.isIdle = isIdle;
    }

    /** Returns the value, or null if it is absent or evicted. */
    public @Nullable V get(String name) {
        return active.get(name);
    }

    /** Returns the value, creating it if necessary; null if the registry is full and found no idle value to evict. */
    public synchronized @Nullable V tryRegister(String name) {
        V value = active.get(name);
        if (value == null && freeCapacity(unitsOf(name))) {
            usedUnits += unitsOf(name);
            value = registerPermanently(name);
            evictionOrder.addLast(Map.entry(name, value));
        }
        return value;
    }

    /** Returns the value. If this call adds it, it is never evicted and does not count towards the capacity. */
    public synchronized V registerPermanently(String name) {
        return active.computeIfAbsent(name, absent -> {
            EvictedValue<V> reference = evicted.remove(evictedKeyOf(absent));
            V previous = reference == null ? null : reference.get();
            return previous == null ? factory.apply(absent) : previous;
        });
    }

    private static int unitsOf(String name) {
        return Math.max(1, Math.ceilDiv(name.length(), CHARS_PER_UNIT));
    }

    /** A key stays until after its value is collected, so a long name is replaced by its digest. */
    private static Object evictedKeyOf(String name) {
        return unitsOf(name) == 1 ? name : UUID.nameUUIDFromBytes(name.getBytes(StandardCharsets.UTF_8));
    }

    private boolean freeCapacity(int units) {
        while (usedUnits + units > capacity) {
            if (!evictOne()) {
                return false;
            }
        }
        return true;
    }

    private boolean evictOne() {
        for (Reference<? extends V> each = collected.poll(); each != null; each = collected.poll()) {
            EvictedValue<?> reference = (EvictedValue<?>) each;
            evicted.remove(reference.key, reference);
        }
        for (int i = Math.min(MAX_EVICTION_CANDIDATES, evictionOrder.size()); i > 0; i--) {
            Map.Entry<String, V> oldest = evictionOrder.removeFirst();
            if (isIdle.test(oldest.getValue())) {
                active.remove(oldest.getKey());
                usedUnits -= unitsOf(oldest.getKey());
                Object key = evictedKeyOf(oldest.getKey());
                evicted.put(key, new EvictedValue<>(key, oldest.getValue(), collected));
                return true;
            }
            evictionOrder.addLast(oldest);
        }
        return false;
    }

    /** Returns all values that a caller may hold, including evicted ones. */
    public synchronized List<V> values() {
        List<V> values = new ArrayList<>(active.values());
        for (EvictedValue<V> reference : evicted.values()) {
            V value = reference.get();
            if (value != null) {
                values.add(value);
            }
        }
        return values;
    }
}
