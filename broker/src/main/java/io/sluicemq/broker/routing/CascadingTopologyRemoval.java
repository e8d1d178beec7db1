package io.sluicemq.broker.routing;

import io.vavr.collection.HashMap;
import io.vavr.collection.HashSet;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;

/**
 * Removes an existing binding, queue or exchange from a {@link RoutingTable}, cascading to dependent bindings and to
 * auto-delete exchanges that lose their last binding. Single-use.
 */
final class CascadingTopologyRemoval<Q> {

    private HashMap<String, Exchange<Q>> exchanges;
    private HashMap<String, Q> queues;
    private HashMap<String, HashSet<Binding>> toQueues;
    private HashMap<String, HashSet<Binding>> toExchanges;
    private Object queuesStamp;
    private AddressIndex<Q> addresses;

    /** A work list instead of recursion, because exchange chains may be long. */
    private final Deque<String> toDelete = new ArrayDeque<>();

    private final List<Exchange<Q>> deletedExchanges = new ArrayList<>();
    private final List<Binding> removedBindings = new ArrayList<>();

    CascadingTopologyRemoval(RoutingTable<Q> table) {
        this.exchanges = table.exchangeMap();
        this.queues = table.queueMap();
        this.toQueues = table.toQueues();
        this.toExchanges = table.toExchanges();
        this.queuesStamp = table.queuesStamp();
        this.addresses = table.addressIndex();
    }

    RoutingTableUpdateResult<Q> removeBinding(Binding binding) {
        removeTo(binding);
        removeFrom(binding);
        return cascade();
    }

    RoutingTableUpdateResult<Q> removeQueue(String name) {
        HashSet<Binding> bindings = toQueues.getOrElse(name, HashSet.empty());
        toQueues = toQueues.remove(name);
        for (Binding binding : bindings) {
            removeFrom(binding);
        }
        addresses = addresses.withQueue(queues.get(name).get(), false);
        queues = queues.remove(name);
        queuesStamp = new Object();
        return cascade();
    }

    RoutingTableUpdateResult<Q> removeExchange(String name) {
        toDelete.add(name);
        return cascade();
    }

    private RoutingTableUpdateResult<Q> cascade() {
        for (String name = toDelete.poll(); name != null; name = toDelete.poll()) {
            exchanges.get(name).forEach(this::delete);
        }
        return new RoutingTableUpdateResult.Applied<>(
                new RoutingTable<>(exchanges, queues, toQueues, toExchanges, queuesStamp, addresses),
                List.copyOf(deletedExchanges),
                List.copyOf(removedBindings));
    }

    private void delete(Exchange<Q> exchange) {
        exchanges = exchanges.remove(exchange.name());
        deletedExchanges.add(exchange);
        for (Binding binding : exchange.bindingSet()) {
            removeTo(binding);
            removedBindings.add(binding);
        }
        HashSet<Binding> incoming = toExchanges.getOrElse(exchange.name(), HashSet.empty());
        toExchanges = toExchanges.remove(exchange.name());
        for (Binding binding : incoming) {
            removeFrom(binding);
        }
    }

    /** Removes a binding from its destination's index. */
    private void removeTo(Binding binding) {
        switch (binding.kind()) {
            case QUEUE -> toQueues = withoutTo(toQueues, binding);
            case EXCHANGE -> toExchanges = withoutTo(toExchanges, binding);
        }
    }

    private static HashMap<String, HashSet<Binding>> withoutTo(
            HashMap<String, HashSet<Binding>> to, Binding binding) {
        HashSet<Binding> rest = to.getOrElse(binding.destination(), HashSet.empty()).remove(binding);
        return rest.isEmpty() ? to.remove(binding.destination()) : to.put(binding.destination(), rest);
    }

    /** Removes a binding from its source exchange, which must exist. */
    private void removeFrom(Binding binding) {
        Exchange<Q> source = exchanges.get(binding.source()).get();
        Q queue = binding.kind() == Binding.Kind.QUEUE ? queues.get(binding.destination()).get() : null;
        Exchange<Q> rest = source.without(binding, queue);
        exchanges = exchanges.put(rest.name(), rest);
        addresses = addresses.withBinding(binding, queue, false);
        removedBindings.add(binding);
        if (rest.bindingCount() == 0 && rest.spec().autoDelete()) {
            toDelete.add(rest.name());
        }
    }
}
