package io.sluicemq.broker.routing;

import static java.util.Objects.requireNonNull;

import io.sluicemq.broker.routing.matching.SelectorIndex;
import org.jspecify.annotations.Nullable;

/**
 * The distinct destination queues and exchanges of bindings that share a match condition. Immutable.
 *
 * @param queues the queues that are not indexed
 * @param indexed the queues whose selectors are in {@code index}
 */
record BindingTargets<Q>(ImmutableMultiset<Q> queues, ImmutableMultiset<Q> indexed, SelectorIndex<Q> index,
        ImmutableMultiset<String> exchanges) {

    private static final BindingTargets<?> NONE = new BindingTargets<>(
            ImmutableMultiset.empty(), ImmutableMultiset.empty(), SelectorIndex.empty(), ImmutableMultiset.empty());

    @SuppressWarnings("unchecked") // the instance is empty
    static <Q> BindingTargets<Q> none() {
        return (BindingTargets<Q>) NONE;
    }

    boolean isEmpty() {
        return queues.isEmpty() && indexed.isEmpty() && exchanges.isEmpty();
    }

    BindingTargets<Q> with(Binding binding, @Nullable Q queue) {
        return switch (binding.kind()) {
            case QUEUE -> withQueue(requireNonNull(queue));
            case EXCHANGE -> new BindingTargets<>(queues, indexed, index, exchanges.with(binding.destination()));
        };
    }

    BindingTargets<Q> without(Binding binding, @Nullable Q queue) {
        BindingTargets<Q> rest = switch (binding.kind()) {
            case QUEUE -> withoutQueue(requireNonNull(queue));
            case EXCHANGE -> new BindingTargets<>(queues, indexed, index, exchanges.without(binding.destination()));
        };
        return rest.isEmpty() ? none() : rest;
    }

    private BindingTargets<Q> withQueue(Q queue) {
        SelectorIndex<Q> next = index.with(queue, queue instanceof SelectiveTarget target ? target.selector() : null);
        return next.contains(queue)
                ? new BindingTargets<>(queues, indexed.with(queue), next, exchanges)
                : new BindingTargets<>(queues.with(queue), indexed, index, exchanges);
    }

    private BindingTargets<Q> withoutQueue(Q queue) {
        ImmutableMultiset<Q> rest = indexed.without(queue);
        return new BindingTargets<>(
                queues.without(queue), rest, rest.size() < indexed.size() ? index.without(queue) : index, exchanges);
    }
}
