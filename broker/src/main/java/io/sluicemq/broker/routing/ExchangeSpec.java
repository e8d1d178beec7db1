package io.sluicemq.broker.routing;

import io.sluicemq.api.topology.Ownership;
import io.sluicemq.api.topology.TopologyOperations;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The declared properties of an exchange.
 *
 * @param alternate the exchange for unroutable messages, or null; it need not exist
 * @param autoDelete whether removing the last outgoing binding deletes the exchange
 * @param internal whether direct publishing is forbidden; enforced by the caller
 * @param arguments stored for display only
 */
public record ExchangeSpec(
        String name,
        ExchangeType type,
        boolean durable,
        boolean autoDelete,
        boolean internal,
        @Nullable String alternate,
        RoutingArguments arguments,
        Ownership ownership) {

    /** Describes an ordinary exchange. */
    public ExchangeSpec(String name, ExchangeType type, boolean durable, boolean autoDelete, boolean internal,
            @Nullable String alternate, RoutingArguments arguments) {
        this(name, type, durable, autoDelete, internal, alternate, arguments, Ownership.ORDINARY);
    }

    public ExchangeSpec {
        Objects.requireNonNull(name);
        Objects.requireNonNull(type);
        Objects.requireNonNull(arguments);
    }

    public ExchangeSpec with(Ownership other) {
        return new ExchangeSpec(name, type, durable, autoDelete, internal, alternate, arguments, other);
    }

    public TopologyOperations.ExchangeSpec toDeclaration() {
        return new TopologyOperations.ExchangeSpec(name, type.label(), durable, autoDelete, internal,
                arguments.asMap());
    }

    public static ExchangeSpec durable(String name, ExchangeType type) {
        return new ExchangeSpec(name, type, true, false, false, null, RoutingArguments.NONE);
    }

    /**
     * Returns the first conflict with a redeclaration, or null. As in RabbitMQ, the alternate exchange is the only
     * argument compared.
     */
    RoutingTableUpdateError.@Nullable Inequivalent differenceTo(ExchangeSpec requested) {
        if (type != requested.type) {
            return new RoutingTableUpdateError.Inequivalent(name, "type", type.label(), requested.type.label());
        }
        if (durable != requested.durable) {
            return new RoutingTableUpdateError.Inequivalent(name, "durable", durable, requested.durable);
        }
        if (autoDelete != requested.autoDelete) {
            return new RoutingTableUpdateError.Inequivalent(name, "auto_delete", autoDelete, requested.autoDelete);
        }
        if (internal != requested.internal) {
            return new RoutingTableUpdateError.Inequivalent(name, "internal", internal, requested.internal);
        }
        if (!Objects.equals(alternate, requested.alternate)) {
            return new RoutingTableUpdateError.Inequivalent(name, "alternate-exchange", alternate, requested.alternate);
        }
        return null;
    }
}
