package io.sluicemq.broker.host;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.queue.slowconsumer.SubscriptionKind;
import io.sluicemq.broker.routing.Binding;
import io.sluicemq.broker.routing.RoutingTable;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.broker.settings.SlowConsumerSettings;
import io.sluicemq.broker.settings.options.QueueOptions;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Resolves each queue's slow consumer settings from its name or topic bindings and sends changes to the queue. Owned by
 * the topology's loop.
 *
 * <p>Invariant: after each change, the value last sent to a queue matches the routing table and address settings.
 */
@LoopOwned
final class SlowConsumerSettingsUpdater {

    private record AppliedSettings(@Nullable SlowConsumerSettings rule, SubscriptionKind kind) {}

    private static final AppliedSettings NONE = new AppliedSettings(null, SubscriptionKind.NONE);

    private final Loop home;
    private final Map<QueueProxy, AppliedSettings> applied = new HashMap<>();
    private AddressSettings settings;
    /** Null while no address has slow consumer settings. */
    private @Nullable TopicBindingCounter topics;

    /** @param table a routing table without queues */
    SlowConsumerSettingsUpdater(Loop home, AddressSettings settings, RoutingTable<QueueProxy> table) {
        this.home = home;
        load(settings, table);
    }

    private void load(AddressSettings next, RoutingTable<QueueProxy> table) {
        settings = next;
        topics = next.hasSlowConsumerSettings() ? new TopicBindingCounter(next, table) : null;
    }

    void settings(AddressSettings next, RoutingTable<QueueProxy> table) {
        load(next, table);
        if (topics != null || !applied.isEmpty()) {
            table.queues().forEach(this::refresh);
        }
    }

    void restored(RoutingTable<QueueProxy> table) {
        settings(settings, table);
    }

    void added(QueueProxy queue) {
        if (topics != null) {
            refresh(queue);
        }
    }

    void bound(Binding binding, RoutingTable<QueueProxy> table) {
        if (topics != null && binding.kind() == Binding.Kind.QUEUE) {
            topics.bound(binding, table);
            refresh(requireNonNull(table.queue(binding.destination())));
        }
    }

    /** Called after bindings were removed; their queues may be deleted too. */
    void unbound(List<Binding> bindings, RoutingTable<QueueProxy> before, RoutingTable<QueueProxy> now) {
        if (topics == null) {
            return;
        }
        Set<QueueProxy> affected = new LinkedHashSet<>();
        for (Binding binding : bindings) {
            QueueProxy queue = binding.kind() == Binding.Kind.QUEUE ? now.queue(binding.destination()) : null;
            if (queue != null) {
                topics.unbound(binding, before);
                affected.add(queue);
            }
        }
        // Refresh after all removals, so that no queue sees an intermediate state.
        affected.forEach(this::refresh);
    }

    void removed(QueueProxy queue) {
        applied.remove(queue);
        if (topics != null) {
            topics.removed(queue.queue().name());
        }
    }

    private void refresh(QueueProxy proxy) {
        AppliedSettings next = topics == null ? NONE : resolve(proxy.queue(), topics);
        if (next.equals(applied.getOrDefault(proxy, NONE))) {
            return;
        }
        if (next.rule == null) {
            applied.remove(proxy);
        } else {
            applied.put(proxy, next);
        }
        proxy.run(home, () -> apply(proxy, next));
    }

    private AppliedSettings resolve(Queue queue, TopicBindingCounter topics) {
        SlowConsumerSettings rule = settings.slowConsumerSettingsOf(queue.spec(), topics.rule(queue.name()));
        return rule == null ? NONE : new AppliedSettings(rule, kind(queue, topics.has(queue.name())));
    }

    /** Runs on the queue's loop. */
    private static void apply(QueueProxy proxy, AppliedSettings next) {
        Queue queue = proxy.queue();
        if (queue.isRemoved()) {
            return;
        }
        queue.slowConsumerSettings(next.rule, next.kind);
        if (next.rule == null) {
            proxy.home().tasks().periodicTasks().cancel(queue);
        } else {
            proxy.home().tasks().periodicTasks().schedule(next.rule.periodNanos(), queue, queue::checkSlowConsumers);
        }
    }

    private static SubscriptionKind kind(Queue queue, boolean boundToTopics) {
        boolean subscription = queue.spec().arguments().containsKey(QueueSpec.SUBSCRIPTION_TOPIC)
                && !queue.spec().arguments().containsKey(QueueSpec.ANYCAST);
        if (!subscription && !boundToTopics) {
            return SubscriptionKind.NONE;
        }
        QueueOptions options = queue.options();
        boolean temporary = options.exclusive() || options.autoDelete() || options.deletedWithConnection()
                || options.expiresMillis() != QueueOptions.NONE || subscription && !queue.spec().durable();
        return temporary ? SubscriptionKind.TRANSIENT : SubscriptionKind.DURABLE;
    }
}
