package io.sluicemq.broker.routing;

/** The matching algorithm of an exchange. */
public enum ExchangeType {
    /** Matches bindings with an equal routing key. */
    DIRECT("direct") {
        @Override
        <Q> BindingIndex<Q> emptyIndex() {
            return DirectBindingIndex.empty();
        }
    },
    /** Matches every binding. */
    FANOUT("fanout") {
        @Override
        <Q> BindingIndex<Q> emptyIndex() {
            return FanoutBindingIndex.empty();
        }
    },
    /** Matches the routing key against wildcard patterns. */
    TOPIC("topic") {
        @Override
        <Q> BindingIndex<Q> emptyIndex() {
            return TopicBindingIndex.empty();
        }
    },
    /** Matches message headers against binding arguments. */
    HEADERS("headers") {
        @Override
        <Q> BindingIndex<Q> emptyIndex() {
            return HeadersBindingIndex.empty();
        }

        @Override
        RoutingTableUpdateError validate(RoutingArguments bindingArguments) {
            return HeaderCriteria.validate(bindingArguments);
        }
    };

    private final String label;

    ExchangeType(String label) {
        this.label = label;
    }

    /** The type's name in the protocols. */
    public String label() {
        return label;
    }

    /** Returns the type with this protocol name, or null. */
    public static ExchangeType fromLabel(String label) {
        for (ExchangeType type : values()) {
            if (type.label.equals(label)) {
                return type;
            }
        }
        return null;
    }

    abstract <Q> BindingIndex<Q> emptyIndex();

    /** Returns null if the binding arguments are valid for this type. */
    RoutingTableUpdateError validate(RoutingArguments bindingArguments) {
        return null;
    }
}
