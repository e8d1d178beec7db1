package io.sluicemq.broker.host;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.routing.Binding;
import io.sluicemq.broker.routing.Exchange;
import io.sluicemq.broker.routing.ExchangeType;
import io.sluicemq.broker.routing.RoutingTable;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.broker.settings.SlowConsumerSettings;
import io.sluicemq.broker.settings.SlowConsumerTopicRules;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Counts each queue's topic bindings by the first topic rule that covers them, so that a bind or unbind matches only
 * its own key, however many bindings the queue has. Owned by the topology's loop.
 *
 * <p>Invariant: after each reported change, the counts equal a recount of the routing table.
 */
@LoopOwned
final class TopicBindingCounter {

    /** Exists only for queues with topic bindings. */
    private static final class BindingCounts {

        private long all;
        /** Keyed by the index of the first covering rule. */
        private final TreeMap<Integer, Long> byRule = new TreeMap<>();

        void add(int rule, long delta) {
            all += delta;
            if (rule != SlowConsumerTopicRules.NO_RULE) {
                byRule.merge(rule, delta, (before, by) -> before + by == 0 ? null : Long.valueOf(before + by));
            }
        }
    }

    private final AddressSettings settings;
    private final Map<String, BindingCounts> queues = new HashMap<>();

    TopicBindingCounter(AddressSettings settings, RoutingTable<?> table) {
        this.settings = settings;
        for (Exchange<?> exchange : table.exchanges()) {
            if (exchange.type() == ExchangeType.TOPIC) {
                exchange.bindings().forEach(this::count);
            }
        }
    }

    private void count(Binding binding) {
        if (binding.kind() == Binding.Kind.QUEUE) {
            queues.computeIfAbsent(binding.destination(), name -> new BindingCounts())
                    .add(settings.topicRulesOf(binding.destination()).firstCovering(binding.routingKey()), 1);
        }
    }

    /** @param table a table that contains the binding's source exchange */
    void bound(Binding binding, RoutingTable<?> table) {
        if (table.typeOf(binding) == ExchangeType.TOPIC) {
            count(binding);
        }
    }

    /** @param before the table before the binding was removed */
    void unbound(Binding binding, RoutingTable<?> before) {
        BindingCounts counts = queues.get(binding.destination());
        if (counts != null && binding.kind() == Binding.Kind.QUEUE && before.typeOf(binding) == ExchangeType.TOPIC) {
            counts.add(settings.topicRulesOf(binding.destination()).firstCovering(binding.routingKey()), -1);
            if (counts.all == 0) {
                queues.remove(binding.destination());
            }
        }
    }

    void removed(String queue) {
        queues.remove(queue);
    }

    /** Whether a queue is bound to any topic exchange. */
    boolean has(String queue) {
        return queues.containsKey(queue);
    }

    /** The slow consumer settings for the queue's topics, or null. */
    @Nullable
    SlowConsumerSettings rule(String queue) {
        BindingCounts counts = queues.get(queue);
        return counts == null || counts.byRule.isEmpty()
                ? null
                : settings.topicRulesOf(queue).rules().get(counts.byRule.firstKey()).consumer();
    }
}
