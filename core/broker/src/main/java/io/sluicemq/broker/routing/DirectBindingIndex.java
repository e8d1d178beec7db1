package io.sluicemq.broker.routing;

import io.sluicemq.api.topology.QueueKind;
import io.sluicemq.broker.routing.collection.PersistentMap;
import org.jspecify.annotations.Nullable;

/**
 * The bindings of a direct exchange, by routing key.
 *
 * @param bridges the queues of the bridges that forward every message of the exchange
 */
record DirectBindingIndex<Q>(PersistentMap<String, BindingTargets<Q>> byKey, BindingTargets<Q> bridges)
        implements BindingIndex<Q> {

    @Override
    public DirectBindingIndex<Q> with(Binding binding, @Nullable Q queue) {
        if (takesAllKeys(binding, queue)) {
            return new DirectBindingIndex<>(byKey, bridges.with(binding, queue));
        }
        BindingTargets<Q> targets = byKey.getOrElse(binding.routingKey(), BindingTargets.none());
        return new DirectBindingIndex<>(byKey.put(binding.routingKey(), targets.with(binding, queue)), bridges);
    }

    @Override
    public DirectBindingIndex<Q> without(Binding binding, @Nullable Q queue) {
        if (takesAllKeys(binding, queue)) {
            return new DirectBindingIndex<>(byKey, bridges.without(binding, queue));
        }
        BindingTargets<Q> rest = byKey.getOrElse(binding.routingKey(), BindingTargets.none()).without(binding, queue);
        return new DirectBindingIndex<>(
                rest.isEmpty() ? byKey.remove(binding.routingKey()) : byKey.put(binding.routingKey(), rest), bridges);
    }

    @Override
    public boolean match(String routingKey, MessageHeaderSupplier headers, TargetQueueSet<Q> out) {
        BindingTargets<Q> targets = byKey.get(routingKey);
        if (!bridges.isEmpty()) {
            out.addAll(bridges);
        }
        if (targets == null) {
            return !bridges.isEmpty();
        }
        out.addAll(targets);
        return true;
    }

    /** A link's binding for a subscriber of the peer has arguments, and matches only its key. */
    private static boolean takesAllKeys(Binding binding, @Nullable Object queue) {
        return binding.routingKey().equals("#") && queue instanceof DeclaredQueue declared
                && !declared.spec().kind().has(QueueKind.Rule.SUBSCRIBER)
                && binding.arguments().asMap().isEmpty();
    }
}
