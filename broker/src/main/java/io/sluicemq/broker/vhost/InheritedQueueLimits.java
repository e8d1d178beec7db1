package io.sluicemq.broker.vhost;

import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.routing.Binding;
import io.sluicemq.broker.routing.RoutingTable;
import io.sluicemq.broker.settings.AddressLimits;
import io.sluicemq.broker.settings.AddressSettings;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Passes the {@code ring} and {@code page} limits of topics and exchanges on to the queues that clients bind to them.
 * A queue inherits limits only while all its bindings agree, so a ring never discards another topic's new messages.
 *
 * <p>Invariant: after each reported change, the counts equal a recount of the routing table.
 */
@LoopOwned
final class InheritedQueueLimits {

    /** By queue name, the number of bindings that pass on each set of limits. */
    private final Map<String, Map<AddressLimits, Integer>> counts = new HashMap<>();

    private final AddressSettings settings;
    private final boolean enabled;

    InheritedQueueLimits(AddressSettings settings, RoutingTable<QueueProxy> table) {
        this.settings = settings;
        this.enabled = settings.hasInheritableLimits();
        if (enabled) {
            table.exchanges().forEach(exchange -> exchange.bindings().forEach(binding -> count(binding, 1)));
        }
    }

    private void count(Binding binding, int delta) {
        if (binding.kind() == Binding.Kind.QUEUE) {
            Map<AddressLimits, Integer> own = counts.computeIfAbsent(binding.destination(), name -> new HashMap<>(2));
            AddressLimits limits =
                    settings.inheritedLimitsOf(binding.destination(), binding.source(), binding.routingKey());
            own.merge(limits, delta, Integer::sum);
            own.remove(limits, 0);
            counts.remove(binding.destination(), Map.of());
        }
    }

    /** Counts added (1) or removed (-1) bindings, and sends the resulting limits to their queues. */
    void onChanged(Loop home, List<Binding> bindings, int delta, RoutingTable<QueueProxy> table) {
        if (!enabled) {
            return;
        }
        bindings.forEach(binding -> count(binding, delta));
        bindings.stream().map(Binding::destination).distinct().map(table::queue).forEach(proxy -> {
            if (proxy != null) {
                AddressLimits limits = limitsOf(proxy.queue().spec());
                proxy.run(home, () -> proxy.queue().limits(limits));
            }
        });
    }

    /** Returns the limits that the queue inherits, or otherwise its own. */
    AddressLimits limitsOf(QueueSpec queue) {
        Set<AddressLimits> inherited = counts.getOrDefault(queue.name(), Map.of()).keySet();
        boolean inherits = inherited.size() == 1
                && !inherited.contains(AddressLimits.UNLIMITED)
                && !queue.arguments().containsKey(QueueSpec.SUBSCRIPTION_TOPIC);
        return inherits ? inherited.iterator().next() : settings.limitsOf(queue);
    }
}
