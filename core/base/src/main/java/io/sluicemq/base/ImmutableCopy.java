package io.sluicemq.base;

import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collector;
import java.util.stream.Collectors;

/**
 * Replaces {@link Set#copyOf} and {@link Map#copyOf}, which probe linearly: copying keys with one hash code takes quadratic time.
 */
public final class ImmutableCopy {
    private static final int MAX_PROBED_KEYS = 16;

    private ImmutableCopy() {}

    public static <E> Set<E> ofSet(Collection<? extends E> elements) {
        return elements.size() <= MAX_PROBED_KEYS
                ? Set.copyOf(elements)
                : Collections.unmodifiableSet(new LinkedHashSet<>(elements));
    }

    public static <K, V> Map<K, V> ofMap(Map<? extends K, ? extends V> entries) {
        return entries.size() <= MAX_PROBED_KEYS
                ? Map.copyOf(entries)
                : Collections.unmodifiableMap(new LinkedHashMap<>(entries));
    }

    public static <E> Collector<E, ?, Set<E>> toSet() {
        return Collectors.collectingAndThen(Collectors.toSet(), ImmutableCopy::ofSet);
    }
}
