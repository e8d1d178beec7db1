package io.sluicemq.api.users;

import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * A user's permissions in a virtual host, as configured. A name must match at least one pattern. A pattern is either
 * dot-separated words with the wildcards {@code *} (one word) and {@code #} (any number), or {@code regex:} and an RE2
 * expression, which is unanchored by default as in RabbitMQ.
 *
 * @param topics by exchange, the routing keys ({@code write}) and binding keys ({@code read}) to which the permissions
 *     for that exchange are restricted
 */
public record PermissionPatterns(
        List<String> configure, List<String> write, List<String> read, Map<String, PermissionPatterns> topics) {

    public static final PermissionPatterns ALL = new PermissionPatterns(List.of("#"), List.of("#"), List.of("#"));

    public PermissionPatterns {
        configure = List.copyOf(configure);
        write = List.copyOf(write);
        read = List.copyOf(read);
        topics = Collections.unmodifiableMap(new TreeMap<>(topics));
    }

    public PermissionPatterns(List<String> configure, List<String> write, List<String> read) {
        this(configure, write, read, Map.of());
    }

    /** Describes how a write expression from RabbitMQ acts differently here; empty if it matches all names or none. */
    public static Optional<String> writeDifferenceFromRabbitMq(String regex) {
        return regex.matches("|\\^\\$|\\^?\\.\\*\\$?")
                ? Optional.empty()
                : Optional.of("a publish to the default exchange needs write permission for the queue instead of"
                        + " amq.default, and one to amq.topic is also allowed by its routing key");
    }
}
