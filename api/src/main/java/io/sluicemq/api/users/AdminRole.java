package io.sluicemq.api.users;

import java.util.Locale;
import java.util.Optional;

/** A user's level of access to the admin API. Each role includes the preceding ones. */
public enum AdminRole {
    /** Views resources and statistics, but not messages. */
    MONITOR,
    /** Reads and moves messages, and manages resources and connections, within the user's permissions. */
    OPERATOR,
    /** Changes users, permissions and settings. */
    ADMINISTRATOR;

    /** Returns the role that one of RabbitMQ's user tags, or the label of a role, stands for. */
    public static Optional<AdminRole> ofTag(String tag) {
        return switch (tag) {
            case "administrator" -> Optional.of(ADMINISTRATOR);
            case "operator", "management", "policymaker" -> Optional.of(OPERATOR);
            case "monitor", "monitoring" -> Optional.of(MONITOR);
            default -> Optional.empty();
        };
    }

    public boolean includes(AdminRole other) {
        return compareTo(other) >= 0;
    }

    public String label() {
        return name().toLowerCase(Locale.ROOT);
    }
}
