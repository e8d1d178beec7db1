package io.sluicemq.broker.routing;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** Builds a routing table, asserting that each change succeeds. */
final class RoutingTableBuilder {

    private RoutingTable<TestQueue> table = RoutingTable.withDefaults();

    RoutingTable<TestQueue> table() {
        return table;
    }

    RoutingTableBuilder exchange(String name, ExchangeType type) {
        return exchange(ExchangeSpec.durable(name, type));
    }

    RoutingTableBuilder exchange(ExchangeSpec spec) {
        return apply(table.declareExchange(spec));
    }

    RoutingTableBuilder autoDelete(String name, ExchangeType type) {
        return exchange(new ExchangeSpec(name, type, false, true, false, null, RoutingArguments.NONE));
    }

    RoutingTableBuilder withAlternate(String name, ExchangeType type, String alternate) {
        return exchange(new ExchangeSpec(name, type, false, false, false, alternate, RoutingArguments.NONE));
    }

    RoutingTableBuilder queues(String... names) {
        for (String name : names) {
            apply(table.addQueue(name, new TestQueue(name)));
        }
        return this;
    }

    RoutingTableBuilder bind(String exchange, String queue, String key) {
        return bind(Binding.toQueue(exchange, queue, key));
    }

    RoutingTableBuilder bind(String exchange, String queue, Map<String, Object> arguments) {
        return bind(Binding.toQueue(exchange, queue, "", RoutingArguments.of(arguments)));
    }

    RoutingTableBuilder bindExchange(String source, String destination, String key) {
        return bind(Binding.toExchange(source, destination, key));
    }

    RoutingTableBuilder bind(Binding binding) {
        return apply(table.bind(binding));
    }

    RoutingTableBuilder unbind(Binding binding) {
        return apply(table.unbind(binding));
    }

    RoutingTableBuilder removeQueue(String name) {
        return apply(table.removeQueue(name));
    }

    private RoutingTableBuilder apply(RoutingTableUpdateResult<TestQueue> outcome) {
        table = applied(outcome).table();
        return this;
    }

    static RoutingTableUpdateResult.Applied<TestQueue> applied(RoutingTableUpdateResult<TestQueue> outcome) {
        assertThat(outcome).isInstanceOf(RoutingTableUpdateResult.Applied.class);
        return (RoutingTableUpdateResult.Applied<TestQueue>) outcome;
    }

    /** The names of the queues that a message goes to. */
    List<String> route(String exchange, String key) {
        return route(table, exchange, key, MessageHeaderSupplier.NONE);
    }

    List<String> route(String exchange, Map<String, Object> headers) {
        return route(table, exchange, "", () -> headers);
    }

    static List<String> route(RoutingTable<TestQueue> table, String exchange, String key,
            MessageHeaderSupplier headers) {
        TargetQueueSet<TestQueue> out = new TargetQueueSet<>();
        table.route(table.exchange(exchange), key, headers, out);
        return names(out);
    }

    static List<String> names(TargetQueueSet<TestQueue> routes) {
        List<String> names = new ArrayList<>();
        for (int i = 0; i < routes.size(); i++) {
            names.add(routes.get(i).name());
        }
        return names;
    }
}
