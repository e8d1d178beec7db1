package io.sluicemq.broker.shard;

import io.sluicemq.api.bridge.BridgeQueueSpec;
import io.sluicemq.api.topology.AddressSpec;
import io.sluicemq.api.topology.Ownership;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.api.topology.TopologyOperations.ExchangeSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.journal.TopologyRecord;
import io.sluicemq.broker.routing.Address;
import io.sluicemq.broker.routing.Binding;
import io.sluicemq.broker.routing.Exchange;
import io.sluicemq.broker.routing.RoutingArguments;
import io.sluicemq.broker.routing.RoutingRules;
import io.sluicemq.broker.routing.RoutingTable;
import io.sluicemq.broker.shard.DefinitionCommand.Type;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Decides which exchanges and bindings are shared, and converts definitions to commands. */
final class DefinitionMapper {

    private DefinitionMapper() {}

    /** Whether the exchange is a temporary topic. */
    static boolean isLocal(RoutingTable<QueueProxy> table, String exchange) {
        return table.exchange(exchange) instanceof Exchange<QueueProxy> found
                && found.spec().ownership().is(Ownership.Kind.TEMPORARY);
    }

    /** Whether either end of the binding is local, or each shard derives it from the settings for virtual topics. */
    static boolean isLocal(RoutingTable<QueueProxy> table, BindingSpec binding) {
        return (binding.toExchange()
                ? isLocal(table, binding.destination())
                : table.queue(binding.destination()) instanceof QueueProxy queue && !queue.isShared())
                || isLocal(table, binding.source())
                || binding.arguments().equals(RoutingRules.VIRTUAL_TOPIC.asMap());
    }

    /** Whether the binding only stands for one on another shard. */
    static boolean isMirrored(Binding binding) {
        return binding.kind() == Binding.Kind.QUEUE && BridgeQueueSpec.isForShard(binding.destination());
    }

    static boolean isUsed(Exchange<QueueProxy> exchange) {
        return exchange.hasBinding(binding -> !isMirrored(binding));
    }

    /** Returns the shared addresses, exchanges, queues and bindings, in an order in which they can be declared. */
    static List<DefinitionCommand> all(RoutingTable<QueueProxy> table) {
        List<DefinitionCommand> all = new ArrayList<>();
        List<Exchange<QueueProxy>> exchanges = table.exchanges();
        exchanges.stream()
                .filter(each -> !RoutingTable.isPredeclared(each.name()) && !isLocal(table, each.name()))
                .forEach(each -> all.add(of(each.spec().toDeclaration())));
        table.addresses().stream()
                .filter(Address::isDeclared)
                .forEach(each -> all.add(of(new AddressSpec(each.name(), each.declaredTypes()))));
        table.queues().stream().filter(QueueProxy::isShared).forEach(each -> all.add(of(each)));
        exchanges.stream()
                .flatMap(each -> each.bindings().stream())
                .map(Binding::toSpec)
                .filter(each -> !isLocal(table, each))
                .forEach(each -> all.add(of(Type.DECLARE, each)));
        return all;
    }

    /** Returns a value that is equal for two commands that define the same resource. */
    static Object keyOf(DefinitionCommand command) {
        return switch (command.records().isEmpty() ? command.type() : command.records().getFirst()) {
            case TopologyRecord.Bound bound -> List.of(bound.source(), bound.destination(), bound.toExchange(),
                    bound.routingKey(), RoutingArguments.of(bound.arguments()));
            case TopologyRecord.AddressDeclared address -> address;
            case TopologyRecord other -> List.of(other.getClass(), command.name());
            case Object type -> List.of(type, command.name());
        };
    }

    // A request names the virtual host once, so its records do not.

    static DefinitionCommand of(AddressSpec spec) {
        return DefinitionCommand.of(Type.DECLARE, spec.name(),
                TopologyRecord.AddressDeclared.of("", spec.name(), spec.routingTypes()));
    }

    static DefinitionCommand of(ExchangeSpec spec) {
        return DefinitionCommand.of(Type.DECLARE, spec.name(), TopologyRecord.ExchangeDeclared.of("", spec));
    }

    static DefinitionCommand of(QueueProxy queue) {
        return DefinitionCommand.of(
                Type.DECLARE, queue.spec().name(), record(queue.spec(), queue.declaredBy(), queue.ownership()));
    }

    static DefinitionCommand of(Type type, BindingSpec spec) {
        return DefinitionCommand.of(type, spec.destination(), record(spec));
    }

    static TopologyRecord record(QueueSpec spec, @Nullable String user, Ownership ownership) {
        return new TopologyRecord.QueueDeclared(
                "", 0, spec.name(), spec.durable(), false, spec.autoDelete(), user, spec.arguments(), ownership);
    }

    static TopologyRecord record(BindingSpec spec) {
        return TopologyRecord.Bound.of("", spec);
    }

    /** Returns the binding that is the command's last record. */
    static BindingSpec bindingOf(DefinitionCommand command) {
        return ((TopologyRecord.Bound) command.records().getLast()).toSpec();
    }
}
