package io.sluicemq.broker.routing;

import io.sluicemq.base.KeyOrder;
import io.sluicemq.base.MixedKeyMap;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The arguments of a binding or exchange, stored as given and compared by value. Values must not be modified.
 *
 * <p>Equality ignores numeric width and string class, and compares containers element by element. Clients in different
 * languages encode the same number differently and would otherwise create duplicate bindings.
 */
public final class RoutingArguments implements Comparable<RoutingArguments> {

    public static final RoutingArguments NONE = new RoutingArguments(Map.of(), Map.of(), BindingFilter.NONE);

    private final Map<String, @Nullable Object> original;
    private final Map<String, @Nullable Object> normalized;
    private final int hash;
    private final BindingFilter filter;

    private RoutingArguments(Map<String, @Nullable Object> original, Map<String, @Nullable Object> normalized,
            BindingFilter filter) {
        this.filter = filter;
        this.original = original;
        this.normalized = normalized;
        this.hash = normalized.hashCode();
    }

    /** Copies the map, whose values may be null. */
    public static RoutingArguments of(Map<String, @Nullable Object> original) {
        if (original.isEmpty()) {
            return NONE;
        }
        Map<String, @Nullable Object> normalized = HashMap.newHashMap(original.size());
        original.forEach((key, value) -> normalized.put(key, normalize(value)));
        return new RoutingArguments(Collections.unmodifiableMap(new LinkedHashMap<>(original)), normalized,
                BindingFilter.NONE);
    }

    /** Returns equal arguments that carry the filter compiled from them. */
    public RoutingArguments withFilter(BindingFilter compiled) {
        return new RoutingArguments(original, normalized, compiled);
    }

    BindingFilter filter() {
        return filter;
    }

    /** Returns the original arguments, ordered and unmodifiable. */
    public Map<String, @Nullable Object> asMap() {
        return original;
    }

    Map<String, @Nullable Object> normalizedMap() {
        return normalized;
    }

    public boolean isEmpty() {
        return original.isEmpty();
    }

    /**
     * Normalizes a field value for comparison: integral numbers become {@code Long}, other floats {@code Double} and
     * character sequences {@code String}. Containers are normalized recursively; other types are unchanged.
     */
    static @Nullable Object normalize(@Nullable Object value) {
        return switch (value) {
            case null -> null;
            case String string -> string;
            case Long number -> number;
            case Integer number -> number.longValue();
            case Short number -> number.longValue();
            case Byte number -> number.longValue();
            case Double number -> normalize(number.doubleValue());
            case Float number -> normalize(number.doubleValue());
            case BigInteger number when number.bitLength() < Long.SIZE -> number.longValue();
            case CharSequence characters -> characters.toString();
            case byte[] bytes -> ByteBuffer.wrap(bytes.clone());
            case List<?> list -> {
                List<@Nullable Object> elements = new ArrayList<>(list.size());
                list.forEach(element -> elements.add(normalize(element)));
                yield elements;
            }
            case Map<?, ?> map -> {
                Map<@Nullable Object, @Nullable Object> entries = new MixedKeyMap<>();
                map.forEach((key, element) -> entries.put(normalize(key), normalize(element)));
                yield entries;
            }
            default -> value;
        };
    }

    private static Object normalize(double number) {
        long whole = (long) number;
        // The upper bound of the cast is excluded: 2^63 as a double saturates to a long that is one less.
        return whole == number && whole != Long.MAX_VALUE ? (Object) whole : (Object) number;
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return this == other
                || other instanceof RoutingArguments that && hash == that.hash && normalized.equals(that.normalized);
    }

    @Override
    public int compareTo(RoutingArguments other) {
        return hash == other.hash ? KeyOrder.compare(normalized, other.normalized) : Integer.compare(hash, other.hash);
    }

    @Override
    public int hashCode() {
        return hash;
    }

    @Override
    public String toString() {
        return original.toString();
    }
}
