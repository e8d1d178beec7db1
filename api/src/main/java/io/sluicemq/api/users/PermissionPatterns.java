package io.sluicemq.api.users;

import java.util.List;
import java.util.Optional;

/**
 * A user's permissions in a virtual host, as configured. A name must match at least one pattern. A pattern is either
 * dot-separated words with the wildcards {@code *} (one word) and {@code #} (any number), or {@code regex:} and an RE2
 * expression, which is unanchored by default as in RabbitMQ.
 */
public record PermissionPatterns(List<String> configure, List<String> write, List<String> read) {

    public PermissionPatterns {
        configure = List.copyOf(configure);
        write = List.copyOf(write);
        read = List.copyOf(read);
    }

    /** Describes how a write expression from RabbitMQ acts differently here; empty if it matches all names or none. */
    public static Optional<String> writeDifferenceFromRabbitMq(String regex) {
        return regex.matches("|\\^\\$|\\^?\\.\\*\\$?")
                ? Optional.empty()
                : Optional.of("a publish to the default exchange needs write permission for the queue instead of"
                        + " amq.default, and one to amq.topic is also allowed by its routing key");
    }
}
