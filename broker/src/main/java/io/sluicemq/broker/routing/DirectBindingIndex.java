package io.sluicemq.broker.routing;

import io.vavr.collection.HashMap;

/** The bindings of a direct exchange, by routing key. */
final class DirectBindingIndex<Q> implements BindingIndex<Q> {

    private static final DirectBindingIndex<?> EMPTY = new DirectBindingIndex<>(HashMap.empty());

    private final HashMap<String, BindingTargets<Q>> byKey;

    private DirectBindingIndex(HashMap<String, BindingTargets<Q>> byKey) {
        this.byKey = byKey;
    }

    @SuppressWarnings("unchecked") // the instance is empty
    static <Q> DirectBindingIndex<Q> empty() {
        return (DirectBindingIndex<Q>) EMPTY;
    }

    @Override
    public DirectBindingIndex<Q> with(Binding binding, Q queue) {
        BindingTargets<Q> targets = byKey.getOrElse(binding.routingKey(), BindingTargets.none());
        return new DirectBindingIndex<>(byKey.put(binding.routingKey(), targets.with(binding, queue)));
    }

    @Override
    public DirectBindingIndex<Q> without(Binding binding, Q queue) {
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
