package io.sluicemq.broker.engine;

import io.sluicemq.api.Client.QueueSpec;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.flow.AddressSettings;
import io.sluicemq.broker.flow.ConsumerRule;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.queue.QueueOptions;
import io.sluicemq.broker.queue.SubscriptionKind;
import io.sluicemq.broker.routing.Binding;
import io.sluicemq.broker.routing.RoutingTable;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Resolves each queue's slow consumer settings from its name or topic bindings and sends changes to the queue. Owned by
 * the topology's loop.
 *
 * <p>Invariant: after each change, the value last sent to a queue matches the routing table and address settings.
 */
@LoopOwned
final class ConsumerRules {

    private record Told(ConsumerRule rule, SubscriptionKind kind) {}

    private static final Told NOTHING = new Told(null, SubscriptionKind.NONE);

    private final LoopContext home;
    private final Map<QueueProxy, Told> told = new HashMap<>();
    private AddressSettings settings;
    /** Null while no address has slow consumer settings. */
    private TopicBindings topics;

    /** @param table a routing table without queues */
    ConsumerRules(LoopContext home, AddressSettings settings, RoutingTable<QueueProxy> table) {
        this.home = home;
        know(settings, table);
    }

    private void know(AddressSettings next, RoutingTable<QueueProxy> table) {
        settings = next;
        topics = next.haveConsumerRules() ? new TopicBindings(next.topics(), table) : null;
    }

    void settings(AddressSettings next, RoutingTable<QueueProxy> table) {
        know(next, table);
        if (topics != null || !told.isEmpty()) {
            table.queues().forEach(this::look);
        }
    }

    void restored(RoutingTable<QueueProxy> table) {
        settings(settings, table);
    }

    void added(QueueProxy queue) {
        if (topics != null) {
            look(queue);
        }
    }

    void bound(Binding binding, RoutingTable<QueueProxy> table) {
        if (topics != null && binding.kind() == Binding.Kind.QUEUE) {
            topics.bound(binding, table);
            look(table.queue(binding.destination()));
        }
    }

    /** Called after bindings were removed; their queues may be deleted too. */
    void unbound(List<Binding> bindings, RoutingTable<QueueProxy> before, RoutingTable<QueueProxy> now) {
        if (topics == null) {
            return;
        }
        Set<QueueProxy> concerned = new LinkedHashSet<>();
        for (Binding binding : bindings) {
            QueueProxy queue = binding.kind() == Binding.Kind.QUEUE ? now.queue(binding.destination()) : null;
            if (queue != null) {
                topics.unbound(binding, before);
                concerned.add(queue);
            }
        }
        // Refresh after all removals, so that no queue sees an intermediate state.
        concerned.forEach(this::look);
    }

    void removed(QueueProxy queue) {
        told.remove(queue);
        if (topics != null) {
            topics.removed(queue.queue().name());
        }
    }

    private void look(QueueProxy proxy) {
        Told next = topics == null ? NOTHING : whatHolds(proxy.queue());
        if (next.equals(told.getOrDefault(proxy, NOTHING))) {
            return;
        }
        if (next.rule == null) {
            told.remove(proxy);
        } else {
            told.put(proxy, next);
        }
        proxy.run(home, () -> tell(proxy, next));
    }

    private Told whatHolds(Queue queue) {
        ConsumerRule byName = settings.consumerRuleByName(queue.name());
        ConsumerRule rule = byName != null ? byName : topics.rule(queue.name());
        return rule == null ? NOTHING : new Told(rule, kind(queue, topics.has(queue.name())));
    }

    /** Runs on the queue's loop. */
    private static void tell(QueueProxy proxy, Told next) {
        Queue queue = proxy.queue();
        if (queue.isRemoved()) {
            return;
        }
        queue.consumerRule(next.rule, next.kind);
        if (next.rule == null) {
            proxy.home().housekeeping.stop(queue);
        } else {
            proxy.home().housekeeping.every(next.rule.periodNanos(), queue, queue::checkConsumers);
        }
    }

    private static SubscriptionKind kind(Queue queue, boolean boundToTopics) {
        boolean made = queue.spec().arguments().containsKey(QueueSpec.SUBSCRIBES_TO);
        if (!made && !boundToTopics) {
            return SubscriptionKind.NONE;
        }
        QueueOptions options = queue.options();
        boolean passes = options.exclusive() || options.autoDelete() || options.deletedWithConnection()
                || options.expiresMillis() != QueueOptions.NONE || made && !queue.spec().durable();
        return passes ? SubscriptionKind.TRANSIENT : SubscriptionKind.DURABLE;
    }
}
