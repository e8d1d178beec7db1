package io.sluicemq.broker.host;

import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.routing.Binding;
import io.sluicemq.broker.routing.Exchange;
import io.sluicemq.broker.routing.RoutingTable;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Follows the bindings between exchanges, and their alternate exchanges, whatever a message's key is. */
record ExchangeGraph(RoutingTable<QueueProxy> table) {

    /** @param key a binding key; null for all keys */
    record Source(String exchange, @Nullable String key) {}

    /** Returns everything that a producer can publish to for its message to pass a binding. */
    List<Source> sourcesOf(Binding binding) {
        Map<String, List<Source>> byAlternate = new HashMap<>();
        for (Exchange<QueueProxy> each : table.exchanges()) {
            if (each.alternate() instanceof String alternate) {
                byAlternate.computeIfAbsent(alternate, _ -> new ArrayList<>()).add(new Source(each.name(), null));
            }
        }
        List<Source> sources = new ArrayList<>(List.of(new Source(binding.source(), binding.routingKey())));
        Set<String> visited = new HashSet<>();
        for (int i = 0; i < sources.size(); i++) {
            String exchange = sources.get(i).exchange();
            if (visited.add(exchange)) {
                table.bindingsToExchange(exchange)
                        .forEach(each -> sources.add(new Source(each.source(), each.routingKey())));
                sources.addAll(byAlternate.getOrDefault(exchange, List.of()));
            }
        }
        return sources;
    }

    /** Returns the bound queues that a message for an exchange can reach. */
    Set<QueueProxy> queuesBehind(String start) {
        Set<QueueProxy> queues = new LinkedHashSet<>();
        List<String> names = new ArrayList<>(List.of(start));
        Set<String> visited = new HashSet<>();
        while (!names.isEmpty()) {
            String name = names.removeLast();
            if (visited.add(name) && table.exchange(name) instanceof Exchange<QueueProxy> exchange) {
                for (Binding each : exchange.bindings()) {
                    if (each.kind() == Binding.Kind.EXCHANGE) {
                        names.add(each.destination());
                    } else if (table.queue(each.destination()) instanceof QueueProxy queue) {
                        queues.add(queue);
                    }
                }
                if (exchange.alternate() instanceof String alternate) {
                    names.add(alternate);
                }
            }
        }
        return queues;
    }
}
