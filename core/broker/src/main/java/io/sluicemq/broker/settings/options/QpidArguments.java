package io.sluicemq.broker.settings.options;

import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.broker.settings.options.QueueOptions.InvalidQueueArgumentException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The queue arguments of Apache Qpid. Most are aliases of a standard argument. Unknown {@code qpid.} and
 * {@code x-qpid-} arguments are rejected, because they would change the queue's behavior.
 *
 * @param standard the declared arguments with the aliases translated
 * @param groupHeader the header that groups messages instead of their group ID, or null
 * @param sharedGroups whether a group is free whenever it has no unacknowledged messages
 */
record QpidArguments(
        ArgumentReader standard, boolean exclusive, boolean autoDelete, boolean deletedWithConnection,
        @Nullable String groupHeader, boolean sharedGroups) {

    private interface Translation {

        /** Returns the value of the standard argument, or null if the alias has no effect. */
        @Nullable
        Object apply(ArgumentReader in, Alias alias) throws InvalidQueueArgumentException;
    }

    /**
     * @param overrides whether the alias wins if both are set. For example, {@code qpid.priorities} overrides
     *     {@code x-max-priority}, but {@code lvqKey} does not override {@code x-last-value-key}.
     */
    private record Alias(String name, String standardName, boolean overrides, Translation translation) {}

    private static final List<Alias> ALIASES = List.of(
            new Alias("qpid.max_count", "x-max-length", false, QpidArguments::limit),
            new Alias("qpid.max_size", "x-max-length-bytes", false, QpidArguments::limit),
            new Alias("qpid.policy_type", "x-overflow", true, QpidArguments::overflow),
            new Alias("qpid.priorities", "x-max-priority", true, QpidArguments::maxPriority),
            new Alias("x-qpid-priorities", "x-max-priority", true, QpidArguments::maxPriority),
            new Alias("x-qpid-maximum-delivery-count", "x-delivery-limit", true, QpidArguments::deliveryLimit),
            new Alias("qpid.last_value_queue_key", "x-last-value-key", false, (in, alias) -> in.text(alias.name)),
            new Alias("lvqKey", "x-last-value-key", false, (in, alias) -> in.text(alias.name)),
            new Alias("qpid.ensure_nondestructive_consumers", "x-non-destructive", false,
                    (in, alias) -> flag(in, alias.name) ? true : null),
            new Alias("ensureNondestructiveConsumers", "x-non-destructive", false,
                    (in, alias) -> flag(in, alias.name) ? true : null),
            new Alias("qpid.last_value_queue", "x-last-value-key", false,
                    (in, alias) -> flag(in, alias.name) ? "qpid.LVQ_key" : null));

    static QpidArguments parse(QueueSpec spec, ArgumentReader in) throws InvalidQueueArgumentException {
        Map<String, @Nullable Object> standard = new HashMap<>(in.values());
        for (Alias alias : ALIASES) {
            Object value = alias.translation.apply(in, alias);
            if (value != null && (alias.overrides || standard.get(alias.standardName) == null)) {
                standard.put(alias.standardName, value);
            }
        }
        String lifetime = in.oneOf("qpid.lifetime_policy", "PERMANENT", "PERMANENT", "DELETE_ON_CONNECTION_CLOSE",
                "DELETE_ON_NO_OUTBOUND_LINKS", "DELETE_ON_NO_LINKS");
        String exclusivity = in.oneOf("qpid.exclusivity_policy", "NONE", "NONE", "CONNECTION");
        for (String name : in.values().keySet()) {
            if ((name.startsWith("qpid.") || name.startsWith("x-qpid-"))
                    && Conventions.refusal(Conventions.Kind.QUEUE, name) != null) {
                throw in.invalid(name, "this argument is not supported");
            }
        }
        long capacity = in.number("x-qpid-capacity", 0, 0, Long.MAX_VALUE);
        in.number("x-qpid-flow-resume-capacity", 0, 0, capacity);
        // Qpid JMS also sets auto-delete on a temporary queue, for brokers without lifetime policies.
        boolean autoDelete = in.has("qpid.lifetime_policy") ? lifetime.startsWith("DELETE_ON_NO_") : spec.autoDelete();
        return new QpidArguments(
                new ArgumentReader(in.queue(), in.virtualHost(), standard),
                spec.exclusive() || exclusivity.equals("CONNECTION"), autoDelete,
                spec.exclusive() || lifetime.equals("DELETE_ON_CONNECTION_CLOSE"),
                in.text("qpid.group_header_key"), flag(in, "qpid.shared_msg_group"));
    }

    private static @Nullable Long limit(ArgumentReader in, Alias alias) throws InvalidQueueArgumentException {
        long limit = in.has(alias.standardName) ? 0 : in.number(alias.name, 0, 0, Long.MAX_VALUE);
        return limit == 0 ? null : limit; // in Qpid, 0 means unlimited
    }

    /** Qpid rejects by default, so its limits alone must not discard accepted messages. */
    private static @Nullable String overflow(ArgumentReader in, Alias alias) throws InvalidQueueArgumentException {
        boolean limited = (in.has("qpid.max_count") || in.has("qpid.max_size")) && !in.has(alias.standardName);
        String policy = in.oneOf(alias.name, limited ? "reject" : "ring", "ring", "reject");
        return policy.equals("reject") ? "reject-publish" : null;
    }

    /** Qpid counts levels. If both of its names are set, the larger number applies. */
    private static @Nullable Long maxPriority(ArgumentReader in, Alias alias) throws InvalidQueueArgumentException {
        long levels = Math.max(in.number("qpid.priorities", 0, 1, 256), in.number(alias.name, 0, 1, 256));
        return levels == 0 ? null : levels - 1;
    }

    /** Qpid also counts the first delivery, and 0 means unlimited. */
    private static @Nullable Long deliveryLimit(ArgumentReader in, Alias alias) throws InvalidQueueArgumentException {
        long deliveries = in.number(alias.name, 0, 0, Integer.MAX_VALUE);
        return deliveries == 0 ? null : deliveries - 1;
    }

    /** Qpid address strings give flags as booleans, numbers or text. */
    private static boolean flag(ArgumentReader in, String name) throws InvalidQueueArgumentException {
        return switch (String.valueOf(in.values().get(name))) {
            case "1", "true" -> true;
            case "0", "false" -> false;
            default -> in.flag(name);
        };
    }
}
