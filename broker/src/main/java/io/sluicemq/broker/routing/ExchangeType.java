package io.sluicemq.broker.routing;

import io.vavr.collection.HashMap;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** The matching algorithm of an exchange. */
public enum ExchangeType {
    /** Matches bindings with an equal routing key. */
    DIRECT,
    /** Matches every binding. */
    FANOUT,
    /** Matches the routing key against wildcard patterns. */
    TOPIC,
    /** Matches message headers against binding arguments. */
    HEADERS;

    /** The type's name in the protocols. */
    public String label() {
        return name().toLowerCase(Locale.ROOT);
    }

    /** Returns the type with this protocol name, or null. */
    public static @Nullable ExchangeType fromLabel(String label) {
        for (ExchangeType type : values()) {
            if (type.label().equals(label)) {
                return type;
            }
        }
        return null;
    }

    <Q> BindingIndex<Q> emptyIndex() {
        return switch (this) {
            case DIRECT -> new DirectBindingIndex<>(HashMap.empty());
            case FANOUT -> new FanoutBindingIndex<>(BindingTargets.none());
            case TOPIC -> new TopicBindingIndex<>(TopicTrieNode.empty());
            case HEADERS -> new HeadersBindingIndex<>(BindingTargets.none(), HashMap.empty());
        };
    }

    /** Returns null if the binding arguments are valid for this type. */
    @Nullable
    RoutingTableUpdateError validate(RoutingArguments bindingArguments) {
        return this == HEADERS ? HeaderCriteria.validate(bindingArguments) : null;
    }
}
