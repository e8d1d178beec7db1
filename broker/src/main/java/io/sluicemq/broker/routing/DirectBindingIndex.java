package io.sluicemq.broker.routing;

import io.vavr.collection.HashMap;
import org.jspecify.annotations.Nullable;

/** The bindings of a direct exchange, by routing key. */
record DirectBindingIndex<Q>(HashMap<String, BindingTargets<Q>> byKey) implements BindingIndex<Q> {

    @Override
    public DirectBindingIndex<Q> with(Binding binding, @Nullable Q queue) {
        BindingTargets<Q> targets = byKey.getOrElse(binding.routingKey(), BindingTargets.none());
        return new DirectBindingIndex<>(byKey.put(binding.routingKey(), targets.with(binding, queue)));
    }

    @Override
    public DirectBindingIndex<Q> without(Binding binding, @Nullable Q queue) {
        BindingTargets<Q> rest = byKey.getOrElse(binding.routingKey(), BindingTargets.none()).without(binding, queue);
        return new DirectBindingIndex<>(
                rest.isEmpty() ? byKey.remove(binding.routingKey()) : byKey.put(binding.routingKey(), rest));
    }

    @Override
    public boolean match(String routingKey, MessageHeaderSupplier headers, TargetQueueSet<Q> out) {
        BindingTargets<Q> targets = byKey.getOrElse(routingKey, null);
        if (targets == null) {
            return false;
        }
        out.addAll(targets);
        return true;
    }
}
