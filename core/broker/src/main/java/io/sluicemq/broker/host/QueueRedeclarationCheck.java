package io.sluicemq.broker.host;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.BrokerError.Kind;
import io.sluicemq.api.link.LinkQueueSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.broker.routing.RoutingArguments;
import io.sluicemq.broker.settings.AddressLimits;
import io.sluicemq.broker.settings.options.QueueOptions;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Checks that a redeclaration would have the same effect as the declaration of an existing queue. An explicit default
 * equals an absent argument, and arguments that the broker does not interpret are ignored. For an auto-created queue
 * only the arguments in the declaration are compared, since no client chose the others. An auto-create request matches
 * any existing queue.
 */
public final class QueueRedeclarationCheck {

    /** RabbitMQ does not compare it, so applications can declare a queue with it in one place and without in another. */
    private static final String CONSUMER_TIMEOUT = "x-consumer-timeout";

    /** Arguments whose effect cannot be compared through {@link QueueOptions}. */
    private static final Set<String> COMPARED_BY_VALUE = Set.of(
            "x-filter", "x-shared", CONSUMER_TIMEOUT, QueueSpec.SUBSCRIPTION_TOPIC, QueueSpec.SUBSCRIPTION_KEY,
            LinkQueueSpec.ARGUMENT, AddressLimits.CAPACITY, AddressLimits.RESUME_CAPACITY);

    private static final Set<String> ADDED_AT_CREATION = Set.of(
            QueueOptions.DEFAULT_LAST_VALUE_KEY, QueueOptions.DEFAULT_NON_DESTRUCTIVE, QueueSpec.PRIORITY_OFFSET);

    private QueueRedeclarationCheck() {}

    /** Returns the first difference, or null if the queues are equivalent. */
    public static @Nullable BrokerError mismatch(QueueSpec current, QueueSpec received, String virtualHost) {
        if (isAutoCreated(received)) {
            return null;
        }
        if (current.durable() != received.durable()) {
            return inequivalent(current, virtualHost, "durable", received.durable(), current.durable());
        }
        if (current.autoDelete() != received.autoDelete()) {
            return inequivalent(current, virtualHost, "auto_delete", received.autoDelete(), current.autoDelete());
        }
        if (RoutingArguments.of(current.arguments()).equals(RoutingArguments.of(received.arguments()))) {
            return null;
        }
        Map<String, @Nullable Object> wanted = new HashMap<>(isAutoCreated(current) ? current.arguments() : Map.of());
        wanted.putAll(received.arguments());
        wanted.computeIfAbsent(CONSUMER_TIMEOUT, current.arguments()::get);
        ADDED_AT_CREATION.forEach(name -> wanted.compute(name, (_, _) -> current.arguments().get(name)));
        Set<String> names = new TreeSet<>(COMPARED_BY_VALUE);
        QueueOptions effect = effect(current, current.arguments());
        if (!Objects.equals(effect, effect(current, wanted))) {
            names.add(firstEffectiveDifference(current, effect, wanted));
        }
        for (String name : names) {
            Object now = current.arguments().get(name);
            Object requested = wanted.get(name);
            if (!RoutingArguments.of(entry(name, now)).equals(RoutingArguments.of(entry(name, requested)))) {
                return new BrokerError.Inequivalent(
                        Kind.QUEUE, current.name(), virtualHost, name, describe(requested, now),
                        describe(now, requested));
            }
        }
        return null;
    }

    /** Finds an argument that changes the effect. Bisects, because a declaration can have thousands of arguments. */
    private static String firstEffectiveDifference(QueueSpec current, @Nullable QueueOptions effect,
            Map<String, @Nullable Object> wanted) {
        List<String> names = Stream.concat(current.arguments().keySet().stream(), wanted.keySet().stream())
                .distinct()
                .sorted()
                .toList();
        int same = 0;
        int different = names.size();
        while (different - same > 1) {
            int middle = (same + different) / 2;
            Map<String, @Nullable Object> mixed = new HashMap<>(current.arguments());
            names.subList(0, middle).forEach(name -> mixed.compute(name, (_, _) -> wanted.get(name)));
            if (Objects.equals(effect, effect(current, mixed))) {
                same = middle;
            } else {
                different = middle;
            }
        }
        return names.get(same);
    }

    /** Returns the options that the queue would have with these arguments, or null if they are invalid. */
    private static @Nullable QueueOptions effect(QueueSpec queue, Map<String, @Nullable Object> arguments) {
        Map<String, @Nullable Object> parsed = new HashMap<>(arguments);
        parsed.keySet().removeAll(COMPARED_BY_VALUE);
        try {
            return QueueOptions.parse(
                    new QueueSpec(queue.name(), queue.durable(), queue.exclusive(), queue.autoDelete(), parsed), "");
        } catch (QueueOptions.InvalidQueueArgumentException e) {
            return null;
        }
    }

    private static boolean isAutoCreated(QueueSpec queue) {
        return Boolean.TRUE.equals(queue.arguments().get(QueueSpec.AUTO_CREATED));
    }

    private static Map<String, @Nullable Object> entry(String name, @Nullable Object value) {
        return value == null ? Map.of() : Map.of(name, value);
    }

    private static BrokerError inequivalent(
            QueueSpec current, String virtualHost, String property, boolean received, boolean now) {
        return new BrokerError.Inequivalent(
                Kind.QUEUE, current.name(), virtualHost, property, "'" + received + "'", "'" + now + "'");
    }

    /** Formats an argument value, adding its type unless the values visibly differ. */
    static String describe(@Nullable Object value, @Nullable Object other) {
        if (value != null && other != null && !value.toString().equals(other.toString())) {
            return "'" + value + "'";
        }
        return value == null ? "none" : "the value '" + value + "' of type '" + type(value) + "'";
    }

    private static String type(Object value) {
        return switch (value) {
            case CharSequence text -> "longstr";
            case Boolean flag -> "bool";
            case Byte number -> "byte";
            case Short number -> "short";
            case Integer number -> "signedint";
            case Long number -> "long";
            case Float number -> "float";
            case Double number -> "double";
            case Map<?, ?> map -> "table";
            case Iterable<?> list -> "array";
            case byte[] bytes -> "binary";
            default -> value.getClass().getSimpleName().toLowerCase(java.util.Locale.ROOT);
        };
    }
}
