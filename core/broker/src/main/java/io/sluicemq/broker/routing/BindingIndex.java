package io.sluicemq.broker.routing;

import org.jspecify.annotations.Nullable;

/** An immutable lookup structure for one exchange's bindings. Updates share structure with the original. */
interface BindingIndex<Q> {

    /** Adds a binding that must not be present. {@code queue} is null if the destination is an exchange. */
    BindingIndex<Q> with(Binding binding, @Nullable Q queue);

    /** Removes a binding that must be present; pass the same {@code queue} as when it was added. */
    BindingIndex<Q> without(Binding binding, @Nullable Q queue);

    /** Adds the destinations of matching bindings to {@code out}; returns whether any matched. */
    boolean match(String routingKey, MessageHeaderSupplier headers, TargetQueueSet<Q> out);

    /** Returns whether the result depends on more than the routing key, so that it must not be cached. */
    default boolean readsMessage() {
        return false;
    }
}
