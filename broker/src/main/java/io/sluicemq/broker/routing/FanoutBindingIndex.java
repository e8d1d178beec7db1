package io.sluicemq.broker.routing;

/** The bindings of a fanout exchange. */
final class FanoutBindingIndex<Q> implements BindingIndex<Q> {

    private static final FanoutBindingIndex<?> EMPTY = new FanoutBindingIndex<>(BindingTargets.none());

    private final BindingTargets<Q> targets;

    private FanoutBindingIndex(BindingTargets<Q> targets) {
        this.targets = targets;
    }

    @SuppressWarnings("unchecked") // the instance is empty
    static <Q> FanoutBindingIndex<Q> empty() {
        return (FanoutBindingIndex<Q>) EMPTY;
    }

    @Override
    public FanoutBindingIndex<Q> with(Binding binding, Q queue) {
        return new FanoutBindingIndex<>(targets.with(binding, queue));
    }

    @Override
    public FanoutBindingIndex<Q> without(Binding binding, Q queue) {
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
