package io.sluicemq.broker.routing;

import org.jspecify.annotations.Nullable;

/** The reason a routing table change was rejected. Each protocol maps these to its own errors. */
public sealed interface RoutingTableUpdateError {

    /** The binding's source or destination exchange does not exist. */
    record NoSuchExchange(String name) implements RoutingTableUpdateError {}

    /** The binding's queue does not exist. */
    record NoSuchQueue(String name) implements RoutingTableUpdateError {}

    /** The default exchange cannot be declared, bound, unbound or deleted. */
    record DefaultExchange() implements RoutingTableUpdateError {}

    /** Predeclared exchanges cannot be deleted. */
    record Predeclared(String name) implements RoutingTableUpdateError {}

    /** Deletion was requested with if-unused, but the exchange has outgoing bindings. */
    record InUse(String name) implements RoutingTableUpdateError {}

    /**
     * A redeclaration conflicts with the existing exchange. Either value is null if unset.
     *
     * @param property {@code type}, {@code durable}, {@code auto_delete}, {@code internal} or
     *     {@code alternate-exchange}
     */
    record Inequivalent(String name, String property, @Nullable Object current, @Nullable Object requested)
            implements RoutingTableUpdateError {}

    /** A binding argument is invalid for the exchange type; {@code expected} describes the valid values. */
    record InvalidArgument(String argument, @Nullable Object value, String expected)
            implements RoutingTableUpdateError {}

    /** A new exchange would take the messages of the multicast address with its name. */
    record AddressClash(String name) implements RoutingTableUpdateError {}

    /** Another queue has this name. */
    record QueueNameTaken(String name) implements RoutingTableUpdateError {}
}
