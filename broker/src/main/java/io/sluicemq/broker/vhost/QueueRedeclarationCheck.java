package io.sluicemq.broker.vhost;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.BrokerError.Kind;
import io.sluicemq.api.TopologyOperations.QueueSpec;
import io.sluicemq.broker.routing.RoutingArguments;
import java.util.Map;
import java.util.TreeSet;

/**
 * Checks that a redeclaration matches an existing queue in all properties and arguments; integers compare by value
 * regardless of width. For an auto-created queue only the arguments in the declaration are compared, since no client
 * chose the others. An auto-create request matches any existing queue.
 */
public final class QueueRedeclarationCheck {

    private QueueRedeclarationCheck() {}

    /** Returns the first difference, or null if the queues are equivalent. */
    public static BrokerError mismatch(QueueSpec current, QueueSpec received, String virtualHost) {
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
        TreeSet<String> names = new TreeSet<>(received.arguments().keySet());
        if (!isAutoCreated(current)) {
            names.addAll(current.arguments().keySet());
        }
        for (String name : names) {
            Object now = current.arguments().get(name);
            Object requested = received.arguments().get(name);
            if (!RoutingArguments.of(entry(name, now)).equals(RoutingArguments.of(entry(name, requested)))) {
                return new BrokerError.Inequivalent(
                        Kind.QUEUE, current.name(), virtualHost, name, describe(requested, now),
                        describe(now, requested));
            }
        }
        return null;
    }

    private static boolean isAutoCreated(QueueSpec queue) {
        return Boolean.TRUE.equals(queue.arguments().get(QueueSpec.AUTO_CREATED));
    }

    private static Map<String, Object> entry(String name, Object value) {
        return value == null ? Map.of() : Map.of(name, value);
    }

    private static BrokerError inequivalent(
            QueueSpec current, String virtualHost, String property, boolean received, boolean now) {
        return new BrokerError.Inequivalent(
                Kind.QUEUE, current.name(), virtualHost, property, "'" + received + "'", "'" + now + "'");
    }

    /** Formats an argument value, adding its type unless the values visibly differ. */
    static String describe(Object value, Object other) {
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
