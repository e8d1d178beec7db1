package io.sluicemq.metadata;

import io.sluicemq.api.admin.PolicyDefinition;
import io.sluicemq.api.admin.TopologyDeclarations;
import io.sluicemq.api.topology.TopologyOperations.ExchangeSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.broker.settings.VirtualHostPolicies;
import io.sluicemq.broker.settings.compatibility.CompatibilityEntry;
import io.sluicemq.broker.settings.compatibility.CompatibilityEntry.Kind;
import io.sluicemq.broker.settings.compatibility.CompatibilityEntry.Support;
import io.sluicemq.broker.settings.compatibility.CompatibilityEntry.Target;
import io.sluicemq.broker.settings.compatibility.CompatibilityTable;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Collects one warning for each entry of the {@link CompatibilityTable} that differs and that definitions use. */
final class DifferenceWarnings {

    private record Usage(CompatibilityEntry entry, List<String> resources) {}

    /** By the ID of the entry. */
    private final Map<String, Usage> usages = new LinkedHashMap<>();

    /** @param defaults supplies the default queue type of the virtual host */
    void add(TopologyDeclarations topology, VirtualHostPolicies defaults) {
        String host = "' in vhost '" + topology.virtualHost() + "'";
        for (QueueSpec queue : topology.queues()) {
            String type = defaults.withDefaultType(queue, null).type();
            String resource = "queue '" + queue.name() + host;
            add(Kind.QUEUE_TYPE, List.of(type), Target.ofQueueType(type), resource);
            add(Kind.QUEUE_ARGUMENT, queue.arguments().keySet(), Target.ofQueueType(type), resource);
        }
        for (ExchangeSpec exchange : topology.exchanges()) {
            String resource = "exchange '" + exchange.name() + host;
            add(Kind.EXCHANGE_TYPE, List.of(exchange.type()), Target.EXCHANGE, resource);
            add(Kind.EXCHANGE_ARGUMENT, exchange.arguments().keySet(), Target.EXCHANGE, resource);
        }
        topology.bindings().forEach(binding -> add(Kind.BINDING_ARGUMENT, binding.arguments().keySet(), Target.EXCHANGE,
                "a binding of exchange '" + binding.source() + host));
    }

    void add(PolicyDefinition policy) {
        for (Target target : Target.values()) {
            if (target.isSelectedBy(policy.applyTo())) {
                add(Kind.ofPolicy(policy.operator()), policy.definition().keySet(), target, policy.toString());
            }
        }
    }

    private void add(Kind kind, Collection<String> names, Target target, String resource) {
        for (String name : names) {
            if (CompatibilityTable.find(kind, name, target) instanceof CompatibilityEntry entry
                    && entry.support() == Support.DIFFERENT) {
                usages.computeIfAbsent(entry.id(), _ -> new Usage(entry, new ArrayList<>())).resources.add(resource);
            }
        }
    }

    List<String> toList() {
        return usages.values().stream().map(each -> warning(each.entry, each.resources)).toList();
    }

    private static String warning(CompatibilityEntry entry, List<String> resources) {
        return "the " + nameOf(entry) + " of " + resources.getFirst()
                + (resources.size() > 1 ? " and " + (resources.size() - 1) + " more" : "")
                + (entry.unneeded() ? " has no effect. " : " differs from RabbitMQ. ") + entry.note();
    }

    /** Omits the target if it repeats the name or the kind. */
    private static String nameOf(CompatibilityEntry entry) {
        return entry.kind() == Kind.QUEUE_TYPE || entry.target() == Target.EXCHANGE
                ? entry.id().substring(0, entry.id().lastIndexOf(" ("))
                : entry.id();
    }
}
