package io.sluicemq.broker.routing;

/** The distinct destination queues and exchanges of bindings that share a match condition. Immutable. */
final class BindingTargets<Q> {

    private static final BindingTargets<?> NONE =
            new BindingTargets<>(ImmutableMultiset.empty(), ImmutableMultiset.empty());

    final ImmutableMultiset<Q> queues;
    final ImmutableMultiset<String> exchanges;

    private BindingTargets(ImmutableMultiset<Q> queues, ImmutableMultiset<String> exchanges) {
        this.queues = queues;
        this.exchanges = exchanges;
    }

    @SuppressWarnings("unchecked") // the instance is empty
    static <Q> BindingTargets<Q> none() {
        return (BindingTargets<Q>) NONE;
    }

    boolean isEmpty() {
        return queues.isEmpty() && exchanges.isEmpty();
    }

    BindingTargets<Q> with(Binding binding, Q queue) {
        return switch (binding.kind()) {
            case QUEUE -> new BindingTargets<>(queues.with(queue), exchanges);
            case EXCHANGE -> new BindingTargets<>(queues, exchanges.with(binding.destination()));
        };
    }

    BindingTargets<Q> without(Binding binding, Q queue) {
        BindingTargets<Q> rest = switch (binding.kind()) {
            case QUEUE -> new BindingTargets<>(queues.without(queue), exchanges);
            case EXCHANGE -> new BindingTargets<>(queues, exchanges.without(binding.destination()));
        };
        return rest.isEmpty() ? none() : rest;
    }
}
