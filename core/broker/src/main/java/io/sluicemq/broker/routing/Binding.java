package io.sluicemq.broker.routing;

import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import java.util.Objects;

/**
 * Routes messages from an exchange to a queue or another exchange. All components form its identity.
 *
 * @param routingKey interpreted by the exchange type; may be empty but not null
 * @param arguments the criteria of a headers exchange; a {@link BindingFilter} for any type
 */
public record Binding(String source, Kind kind, String destination, String routingKey, RoutingArguments arguments)
        implements Comparable<Binding> {

    /** The type of the destination. */
    public enum Kind {
        QUEUE,
        EXCHANGE
    }

    public Binding {
        Objects.requireNonNull(source);
        Objects.requireNonNull(kind);
        Objects.requireNonNull(destination);
        Objects.requireNonNull(routingKey);
        Objects.requireNonNull(arguments);
    }

    public static Binding toQueue(String exchange, String queue, String routingKey, RoutingArguments arguments) {
        return new Binding(exchange, Kind.QUEUE, queue, routingKey, arguments);
    }

    public static Binding toQueue(String exchange, String queue, String routingKey) {
        return toQueue(exchange, queue, routingKey, RoutingArguments.NONE);
    }

    public static Binding toExchange(String source, String destination, String routingKey, RoutingArguments arguments) {
        return new Binding(source, Kind.EXCHANGE, destination, routingKey, arguments);
    }

    public static Binding toExchange(String source, String destination, String routingKey) {
        return toExchange(source, destination, routingKey, RoutingArguments.NONE);
    }

    public BindingSpec toSpec() {
        return new BindingSpec(source, destination, kind == Kind.EXCHANGE, routingKey, arguments.asMap());
    }

    boolean isFiltered() {
        return kind == Kind.QUEUE && BindingFilter.isRequested(arguments.asMap());
    }

    /** Avoids reflection, because each change of a binding searches several maps. */
    @Override
    public int compareTo(Binding other) {
        int order = routingKey.compareTo(other.routingKey);
        order = order != 0 ? order : destination.compareTo(other.destination);
        order = order != 0 ? order : source.compareTo(other.source);
        order = order != 0 ? order : kind.compareTo(other.kind);
        return order != 0 ? order : arguments.compareTo(other.arguments);
    }
}
