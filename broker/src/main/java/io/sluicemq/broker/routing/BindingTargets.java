package io.sluicemq.broker.routing;

import static java.util.Objects.requireNonNull;

import org.jspecify.annotations.Nullable;

/** The distinct destination queues and exchanges of bindings that share a match condition. Immutable. */
record BindingTargets<Q>(ImmutableMultiset<Q> queues, ImmutableMultiset<String> exchanges) {

    private static final BindingTargets<?> NONE =
            new BindingTargets<>(ImmutableMultiset.empty(), ImmutableMultiset.empty());

    @SuppressWarnings("unchecked") // the instance is empty
    static <Q> BindingTargets<Q> none() {
        return (BindingTargets<Q>) NONE;
    }

    boolean isEmpty() {
        return queues.isEmpty() && exchanges.isEmpty();
    }

    BindingTargets<Q> with(Binding binding, @Nullable Q queue) {
        return switch (binding.kind()) {
            case QUEUE -> new BindingTargets<>(queues.with(requireNonNull(queue)), exchanges);
            case EXCHANGE -> new BindingTargets<>(queues, exchanges.with(binding.destination()));
        };
    }

    BindingTargets<Q> without(Binding binding, @Nullable Q queue) {
        BindingTargets<Q> rest = switch (binding.kind()) {
            case QUEUE -> new BindingTargets<>(queues.without(requireNonNull(queue)), exchanges);
            case EXCHANGE -> new BindingTargets<>(queues, exchanges.without(binding.destination()));
        };
        return rest.isEmpty() ? none() : rest;
    }
}
