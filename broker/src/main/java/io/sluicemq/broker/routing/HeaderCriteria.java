package io.sluicemq.broker.routing;

import java.util.Map;
import java.util.Set;

/**
 * The immutable match criteria of a headers exchange binding (0-9-1 §3.1.3.4, with RabbitMQ's extensions).
 *
 * <p>The {@code x-match} modes {@code all} (default) and {@code any} ignore arguments starting with {@code x-};
 * {@code all-with-x} and {@code any-with-x} ignore only {@code x-match}. A criterion without a value tests for
 * presence. With no criteria, {@code all} matches every message and {@code any} matches none.
 */
final class HeaderCriteria {

    private static final String MATCH = "x-match";

    private static final Set<String> MATCHES = Set.of("all", "any", "all-with-x", "any-with-x");

    private final boolean all;
    private final String[] names;

    private final Object[] values;

    private HeaderCriteria(boolean all, String[] names, Object[] values) {
        this.all = all;
        this.names = names;
        this.values = values;
    }

    /** Returns null if the arguments are valid. */
    static RoutingTableUpdateError validate(RoutingArguments arguments) {
        Map<String, Object> map = arguments.normalizedMap();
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
        Map<String, Object> map = arguments.normalizedMap();
        Object match = map.getOrDefault(MATCH, "all");
        boolean withX = match.equals("all-with-x") || match.equals("any-with-x");
        String[] names = map.keySet().stream()
                .filter(name -> withX ? !name.equals(MATCH) : !name.startsWith("x-"))
                .sorted()
                .toArray(String[]::new);
        Object[] values = new Object[names.length];
        for (int i = 0; i < names.length; i++) {
            values[i] = map.get(names[i]);
        }
        return new HeaderCriteria(match.equals("all") || match.equals("all-with-x"), names, values);
    }

    /** Whether every criterion must match, rather than any. */
    boolean all() {
        return all;
    }

    int size() {
        return names.length;
    }

    String name(int index) {
        return names[index];
    }

    /** The required value, normalized; null if presence is enough. */
    Object value(int index) {
        return values[index];
    }

    /** Normalizes a header value, and charges the work of copying, hashing and comparing it. */
    static Object normalize(Object value, TargetQueueSet<?> out) {
        out.charge(HeapSizeEstimator.ofValue(value));
        return RoutingArguments.normalize(value);
    }

    boolean allMetBy(Map<String, Object> headers, TargetQueueSet<?> out) {
        for (int i = 0; i < names.length; i++) {
            if (values[i] == null) {
                if (!headers.containsKey(names[i])) {
                    return false;
                }
            } else if (!values[i].equals(normalize(headers.get(names[i]), out))) {
                return false;
            }
        }
        return true;
    }
}
