package io.sluicemq.api.admin;

import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A RabbitMQ policy, as it was written. Of the policies that match a queue or exchange, the one with the highest
 * priority applies. An operator policy applies in addition, and has a namespace of its own.
 *
 * @param pattern a regular expression (RE2) that must be found in the name
 * @param applyTo one of {@link #TARGETS}
 * @param definition values by key, such as {@code max-length}
 */
public record PolicyDefinition(
        String virtualHost, String name, boolean operator, String pattern, String applyTo, int priority,
        Map<String, @Nullable Object> definition) {

    public static final List<String> TARGETS =
            List.of("all", "queues", "classic_queues", "quorum_queues", "streams", "exchanges");

    /** Whether one of the two policies replaces the other. */
    public boolean hasNameOf(PolicyDefinition other) {
        return virtualHost.equals(other.virtualHost) && name.equals(other.name) && operator == other.operator;
    }

    @Override
    public String toString() {
        return (operator ? "operator policy '" : "policy '") + name + "' in vhost '" + virtualHost + "'";
    }
}
