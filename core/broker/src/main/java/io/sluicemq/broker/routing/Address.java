package io.sluicemq.broker.routing;

import io.sluicemq.api.topology.AddressSpec;
import io.sluicemq.api.topology.RoutingType;
import io.sluicemq.base.ConcurrentCounter;
import io.sluicemq.base.ImmutableCopy;
import io.sluicemq.broker.routing.collection.PersistentSet;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A name that producers send to, with its routing types and its queues. Immutable. An address exists while it is
 * declared or has queues, so a topic without subscribers costs nothing. Its account and its settings are found by its
 * name, and each queue has its own filter.
 *
 * @param declaredTypes empty if the address was auto-created
 * @param anycastQueues the queue with the address's name first, and the others by name
 * @param multicastQueues the queues that subscribe to exactly this name, each through a binding of {@code amq.topic}
 * @param turn the position among the anycast queues, which all producers and all versions of the address share
 */
public record Address<Q>(
        String name,
        Set<RoutingType> declaredTypes,
        List<Q> anycastQueues,
        PersistentSet<Q> multicastQueues,
        ConcurrentCounter turn) {

    static <Q> Address<Q> empty(String name) {
        return new Address<>(name, Set.of(), List.of(), PersistentSet.empty(), new ConcurrentCounter());
    }

    public boolean isDeclared() {
        return !declaredTypes.isEmpty();
    }

    public boolean hasQueues() {
        return !anycastQueues.isEmpty() || !multicastQueues.isEmpty();
    }

    /** Returns whether the type is declared or has a queue. */
    public boolean supports(RoutingType type) {
        return declaredTypes.contains(type)
                || !(type == RoutingType.ANYCAST ? anycastQueues.isEmpty() : multicastQueues.isEmpty());
    }

    public Stream<Q> queues() {
        return Stream.concat(anycastQueues.stream(), multicastQueues.stream());
    }

    /** Returns a declaration with all the types that the address {@link #supports}. */
    public AddressSpec toSpec() {
        return new AddressSpec(
                name, Stream.of(RoutingType.values()).filter(this::supports).collect(Collectors.toSet()));
    }

    /** Returns the next anycast queue in turn that accepts a message, or null if none does. Call on any loop. */
    public @Nullable Q nextAnycastQueue(Predicate<Q> accepts) {
        int size = anycastQueues.size();
        long start = size == 1 ? 0 : turn.getAndIncrement();
        for (int skipped = 0; skipped < size; skipped++) {
            Q queue = anycastQueues.get(Math.floorMod(start + skipped, size));
            if (accepts.test(queue)) {
                if (skipped > 0) {
                    turn.add(skipped);
                }
                return queue;
            }
        }
        return null;
    }

    Address<Q> withTypes(Set<RoutingType> types) {
        return new Address<>(name, ImmutableCopy.ofSet(types), anycastQueues, multicastQueues, turn);
    }

    Address<Q> withAnycast(Stream<Q> queues) {
        return new Address<>(name, declaredTypes, queues.toList(), multicastQueues, turn);
    }

    Address<Q> withMulticast(PersistentSet<Q> queues) {
        return new Address<>(name, declaredTypes, anycastQueues, queues, turn);
    }
}
