package io.sluicemq.api.users;

import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/** A user's level of access to the admin API. Of several roles, the last one in this order applies. */
public enum AdminRole {
    /** Like {@link #OPERATOR}, but sees and closes only the user's own connections, as RabbitMQ's tag does. */
    MANAGEMENT,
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
            case "operator" -> Optional.of(OPERATOR);
            case "management", "policymaker" -> Optional.of(MANAGEMENT);
            case "monitor", "monitoring" -> Optional.of(MONITOR);
            default -> Optional.empty();
        };
    }

    /** Returns the highest role among tags that come from RabbitMQ, where the labels of other roles grant nothing. */
    public static Optional<AdminRole> ofRabbitMqTags(List<String> tags) {
        return tags.stream().filter(tag -> !tag.equals(OPERATOR.label()) && !tag.equals(MONITOR.label()))
                .flatMap(tag -> ofTag(tag).stream()).max(Comparator.naturalOrder());
    }

    public boolean includes(AdminRole other) {
        return compareTo(other) >= 0;
    }

    public String label() {
        return name().toLowerCase(Locale.ROOT);
    }
}
