package io.sluicemq.api.topology;

import org.jspecify.annotations.Nullable;

/**
 * A destination that a client named, without the syntax of its protocol.
 *
 * @param name an address or, unless it is {@link Lookup#EXACT}, {@code address::queue}
 * @param type null if the client did not specify one
 */
public record Destination(String name, @Nullable RoutingType type, Lookup lookup) {

    /** How the broker interprets a name. */
    public enum Lookup {
        /** An address. If the client specifies no type, an unknown address is anycast. */
        DEFAULT_ANYCAST,
        /** An address. If the client specifies no type, an unknown address is multicast. */
        DEFAULT_MULTICAST,
        /** A queue or, if the type is multicast, an exchange. It is never auto-created. */
        EXACT
    }

    public static Destination address(String name, @Nullable RoutingType type) {
        return new Destination(name, type, Lookup.DEFAULT_ANYCAST);
    }

    public static Destination exact(String name, RoutingType type) {
        return new Destination(name, type, Lookup.EXACT);
    }
}
