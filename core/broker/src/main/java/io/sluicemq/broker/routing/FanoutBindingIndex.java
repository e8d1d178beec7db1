package io.sluicemq.broker.routing;

import org.jspecify.annotations.Nullable;

/** The bindings of a fanout exchange. */
record FanoutBindingIndex<Q>(BindingTargets<Q> targets) implements BindingIndex<Q> {

    @Override
    public FanoutBindingIndex<Q> with(Binding binding, @Nullable Q queue) {
        return new FanoutBindingIndex<>(targets.with(binding, queue));
    }

    @Override
    public FanoutBindingIndex<Q> without(Binding binding, @Nullable Q queue) {
        return new FanoutBindingIndex<>(targets.without(binding, queue));
    }

    @Override
    public boolean match(String routingKey, MessageHeaderSupplier headers, TargetQueueSet<Q> out) {
        if (targets.isEmpty()) {
            return false;
        }
        out.addAll(targets);
        return true;
    }
}
