package io.sluicemq.broker.routing;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.topology.AddressOperations;
import io.sluicemq.api.topology.QueueKind;
import io.sluicemq.api.topology.RoutingType;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.broker.routing.collection.PersistentMap;
import java.util.Comparator;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The addresses of a {@link RoutingTable}. Immutable. An entry omits the ordinary queue that has the address's name, so
 * that most queues need no entry.
 *
 * @param anycastMembers the number of anycast queues in the entries
 */
record AddressIndex<Q>(PersistentMap<String, Address<Q>> byName, int anycastMembers) {

    static <Q> AddressIndex<Q> empty() {
        return new AddressIndex<>(PersistentMap.empty(), 0);
    }

    /** Returns null for a handle without a declaration. */
    static @Nullable QueueSpec specOf(@Nullable Object queue) {
        return queue instanceof DeclaredQueue declared
                ? declared.spec()
                : queue instanceof QueueSpec spec ? spec : null;
    }

    /** Returns whether the queue is an anycast queue of an address with another name. */
    static boolean isAnycastMember(QueueSpec spec) {
        return spec.routingType() == RoutingType.ANYCAST && !spec.address().equals(spec.name());
    }

    /** Returns whether the queue is a multicast queue of a client, rather than of a link. */
    static boolean isSubscription(@Nullable Object queue) {
        return specOf(queue) instanceof QueueSpec spec && spec.routingType() == RoutingType.MULTICAST
                && spec.kind().has(QueueKind.Rule.SUBSCRIBER);
    }

    /** @param named the queue with the same name, or null */
    @Nullable
    Address<Q> get(String name, @Nullable Q named) {
        Address<Q> entry = byName.get(name);
        if (named == null || specOf(named) instanceof QueueSpec spec
                && (spec.routingType() == RoutingType.MULTICAST || isAnycastMember(spec))) {
            return entry;
        }
        Address<Q> address = entry == null ? Address.empty(name) : entry;
        return address.withAnycast(Stream.concat(Stream.of(named), address.anycastQueues().stream()));
    }

    boolean hasAnycastMembers(String name) {
        return anycastMembers > 0 && byName.get(name) instanceof Address<Q> entry
                && !entry.anycastQueues().isEmpty();
    }

    AddressIndex<Q> withTypes(String name, Set<RoutingType> types) {
        return updated(name, 0, address -> address.withTypes(types));
    }

    AddressIndex<Q> withQueue(Q queue, boolean present) {
        if (!(specOf(queue) instanceof QueueSpec spec) || !isAnycastMember(spec)) {
            return this;
        }
        return updated(spec.address(), present ? 1 : -1, address -> address.withAnycast(present
                ? Stream.concat(address.anycastQueues().stream(), Stream.of(queue))
                        .sorted(Comparator.comparing(each -> requireNonNull(specOf(each)).name()))
                : address.anycastQueues().stream().filter(each -> !each.equals(queue))));
    }

    /** @param queue the binding's queue, or null if it leads to an exchange */
    AddressIndex<Q> withBinding(Binding binding, @Nullable Q queue, boolean present) {
        if (queue == null || !isSubscription(queue) || !subscribes(binding, requireNonNull(specOf(queue)))) {
            return this;
        }
        return updated(binding.routingKey(), 0, address -> address.withMulticast(
                present ? address.multicastQueues().add(queue) : address.multicastQueues().remove(queue)));
    }

    private static boolean subscribes(Binding binding, QueueSpec queue) {
        return binding.source().equals(AddressOperations.TOPIC_EXCHANGE)
                && binding.routingKey().equals(queue.address())
                && binding.arguments().isEmpty();
    }

    private AddressIndex<Q> updated(String name, int addedMembers, UnaryOperator<Address<Q>> change) {
        Address<Q> next = change.apply(byName.get(name) instanceof Address<Q> known ? known : Address.empty(name));
        return new AddressIndex<>(
                next.isDeclared() || next.hasQueues() ? byName.put(name, next) : byName.remove(name),
                anycastMembers + addedMembers);
    }
}
