package io.sluicemq.broker.routing;

/** The reason a routing table change was rejected. Each protocol maps these to its own errors. */
public sealed interface RoutingChangeError {

    /** The binding's source or destination exchange does not exist. */
    record NoSuchExchange(String name) implements RoutingChangeError {}

    /** The binding's queue does not exist. */
    record NoSuchQueue(String name) implements RoutingChangeError {}

    /** The default exchange cannot be declared, bound, unbound or deleted. */
    record DefaultExchange() implements RoutingChangeError {}

    /** Predeclared exchanges cannot be deleted. */
    record Predeclared(String name) implements RoutingChangeError {}

    /** Deletion was requested with if-unused, but the exchange has outgoing bindings. */
    record InUse(String name) implements RoutingChangeError {}

    /**
     * A redeclaration conflicts with the existing exchange. Either value is null if unset.
     *
     * @param property {@code type}, {@code durable}, {@code auto_delete}, {@code internal} or
     *     {@code alternate-exchange}
     */
    record Inequivalent(String name, String property, Object current, Object requested) implements RoutingChangeError {}

    /** A binding argument is invalid for the exchange type; {@code expected} describes the valid values. */
    record InvalidArgument(String argument, Object value, String expected) implements RoutingChangeError {}

    /** Another queue has this name. */
    record QueueNameTaken(String name) implements RoutingChangeError {}
}
