package io.sluicemq.broker.routing;

import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The immutable match criteria of a headers exchange binding (0-9-1 §3.1.3.4, with RabbitMQ's extensions).
 *
 * <p>The {@code x-match} modes {@code all} (default) and {@code any} ignore arguments starting with {@code x-};
 * {@code all-with-x} and {@code any-with-x} ignore only {@code x-match}. A criterion without a value tests for
 * presence. With no criteria, {@code all} matches every message and {@code any} matches none.
 *
 * @param all whether every criterion must match, rather than any
 */
record HeaderCriteria(boolean all, String[] names, @Nullable Object[] values) {

    private static final String MATCH = "x-match";

    private static final Set<String> MATCHES = Set.of("all", "any", "all-with-x", "any-with-x");

    /** Returns null if the arguments are valid. */
    static @Nullable RoutingTableUpdateError validate(RoutingArguments arguments) {
        Map<String, @Nullable Object> map = arguments.normalizedMap();
        if (!map.containsKey(MATCH)) {
            return null;
        }
        return map.get(MATCH) instanceof String match && MATCHES.contains(match)
                ? null
                : new RoutingTableUpdateError.InvalidArgument(
                        MATCH, arguments.asMap().get(MATCH), "all, any, all-with-x or any-with-x");
    }

    /** The arguments must have been validated. */
    static HeaderCriteria of(RoutingArguments arguments) {
        Map<String, @Nullable Object> map = arguments.normalizedMap();
        Object match = Objects.requireNonNullElse(map.get(MATCH), "all");
        boolean withX = match.equals("all-with-x") || match.equals("any-with-x");
        String[] names = map.keySet().stream()
                .filter(name -> withX ? !name.equals(MATCH) : !name.startsWith("x-"))
                .sorted()
                .toArray(String[]::new);
        @Nullable Object[] values = new Object[names.length];
        for (int i = 0; i < names.length; i++) {
            values[i] = map.get(names[i]);
        }
        return new HeaderCriteria(match.equals("all") || match.equals("all-with-x"), names, values);
    }

    int size() {
        return names.length;
    }

    String name(int index) {
        return names[index];
    }

    /** The required value, normalized; null if presence is enough. */
    @Nullable
    Object value(int index) {
        return values[index];
    }

    /** Normalizes a header value, and charges the work of copying, hashing and comparing it. */
    static @Nullable Object normalize(@Nullable Object value, TargetQueueSet<?> out) {
        out.charge(HeapSizeEstimator.ofValue(value));
        return RoutingArguments.normalize(value);
    }

    boolean allMetBy(Map<String, @Nullable Object> headers, TargetQueueSet<?> out) {
        for (int i = 0; i < names.length; i++) {
            Object value = values[i];
            if (value == null) {
                if (!headers.containsKey(names[i])) {
                    return false;
                }
            } else if (!value.equals(normalize(headers.get(names[i]), out))) {
                return false;
            }
        }
        return true;
    }
}
