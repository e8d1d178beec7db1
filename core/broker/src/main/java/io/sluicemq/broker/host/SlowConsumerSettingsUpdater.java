package io.sluicemq.broker.host;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.base.Job;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.queue.slowconsumer.SubscriptionKind;
import io.sluicemq.broker.queue.slowconsumer.SubscriptionTerms;
import io.sluicemq.broker.routing.Binding;
import io.sluicemq.broker.routing.RoutingTable;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.broker.settings.SlowConsumerSettings;
import io.sluicemq.broker.settings.options.QueueOptions;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Resolves each queue's slow consumer settings from its user, name or topic bindings, and its terms as a subscription,
 * and sends changes to the queue. Owned by the topology's loop.
 *
 * <p>Invariant: after each change and its job, the value last sent to a queue matches the routing table and address settings.
 */
@LoopOwned
final class SlowConsumerSettingsUpdater {

    private record AppliedSettings(
            @Nullable SlowConsumerSettings rule, SubscriptionKind kind, @Nullable SubscriptionTerms terms) {}

    private static final AppliedSettings NONE = new AppliedSettings(null, SubscriptionKind.NONE, null);
    /** Most bound queues share this instance. */
    private static final AppliedSettings KEPT =
            new AppliedSettings(null, SubscriptionKind.NONE, SubscriptionTerms.KEPT);

    private final Loop home;
    private final SubscriptionRegistry subscriptions;
    private final Map<QueueProxy, AppliedSettings> applied = new HashMap<>();
    private AddressSettings settings;
    /** Null while no address has slow consumer settings. */
    private @Nullable TopicBindingCounter topics;

    /** @param table a routing table without queues */
    SlowConsumerSettingsUpdater(Loop home, SubscriptionRegistry subscriptions, AddressSettings settings,
            RoutingTable<QueueProxy> table) {
        this.home = home;
        this.subscriptions = subscriptions;
        load(settings, table);
    }

    private void load(AddressSettings next, RoutingTable<QueueProxy> table) {
        settings = next;
        topics = next.hasSlowConsumerSettings() ? new TopicBindingCounter(next, table) : null;
    }

    void settings(AddressSettings next, RoutingTable<QueueProxy> table) {
        load(next, table);
        subscriptions.resetTrust();
        table.exchanges().forEach(exchange -> exchange.bindings().forEach(binding -> {
            if (binding.kind() == Binding.Kind.QUEUE) {
                subscriptions.onBound(requireNonNull(table.queue(binding.destination())), binding, settings);
            }
        }));
    }

    /** Sends the queues their settings in a job. It must follow {@link #settings}. */
    void refreshAll(VirtualHost host, Runnable done) {
        home.jobs(host.holder()).run(Job.<QueueProxy>forEach(host.table().queues(), proxy -> {
            if (host.table().queue(proxy.queue().name()) == proxy) {
                refresh(proxy);
            }
        }, done));
    }

    SubscriptionRegistry subscriptions() {
        return subscriptions;
    }

    void restored(RoutingTable<QueueProxy> table) {
        table.queues().forEach(subscriptions::onRestored);
        settings(settings, table);
        table.queues().forEach(this::refresh);
    }

    /** Applies the present groups and permissions of the users. */
    void accessChanged(VirtualHost host) {
        if (!settings.subscribers().isEmpty() || subscriptions.dependsOnPermissions()) {
            settings(settings, host.table());
            refreshAll(host, () -> {});
        }
    }

    void onExternalLogin(UserPrincipal user) {
        subscriptions.onLogin(user, settings).forEach(this::refresh);
    }

    void added(QueueProxy queue, UserPrincipal user) {
        subscriptions.onDeclared(queue, user);
        if (topics != null) {
            refresh(queue);
        }
    }

    void bound(Binding binding, RoutingTable<QueueProxy> table) {
        if (binding.kind() == Binding.Kind.QUEUE) {
            QueueProxy queue = requireNonNull(table.queue(binding.destination()));
            if (topics != null) {
                topics.bound(binding, table);
            }
            subscriptions.onBound(queue, binding, settings);
            refresh(queue);
        } else {
            subscriptions.onExchangeBound(binding).forEach(this::refresh);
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
        subscriptions.onRemoved(queue);
        if (topics != null) {
            topics.removed(queue.queue().name());
        }
    }

    private void refresh(QueueProxy proxy) {
        AppliedSettings next = resolve(proxy);
        AppliedSettings before = applied.getOrDefault(proxy, NONE);
        if (next.equals(before)) {
            return;
        }
        if (next.equals(NONE)) {
            applied.remove(proxy);
        } else {
            applied.put(proxy, next.equals(KEPT) ? KEPT : next);
        }
        proxy.run(home, () -> apply(proxy, before, next));
    }

    private AppliedSettings resolve(QueueProxy proxy) {
        Queue queue = proxy.queue();
        SubscriptionRegistry.Resolved subscription = subscriptions.resolve(proxy, settings);
        SubscriptionTerms terms = subscription == null ? null : subscription.terms();
        if (subscription != null && subscription.rule() != null) {
            return new AppliedSettings(subscription.rule(), kind(queue, true), terms);
        }
        if (topics != null) {
            SlowConsumerSettings byTopic = topics.rule(queue.name());
            SlowConsumerSettings rule = settings.slowConsumerSettingsOf(queue.spec(), byTopic);
            if (subscription != null && subscription.unchosen() instanceof QueueSpec unchosen
                    && SubscriptionRegistry.blocks(rule)) {
                rule = settings.slowConsumerSettingsOf(unchosen, byTopic);
            }
            if (rule != null) {
                return new AppliedSettings(rule, kind(queue, topics.has(queue.name())), terms);
            }
        }
        return new AppliedSettings(null, SubscriptionKind.NONE, terms);
    }

    /** Runs on the queue's loop. */
    private static void apply(QueueProxy proxy, AppliedSettings before, AppliedSettings next) {
        Queue queue = proxy.queue();
        if (queue.isRemoved()) {
            return;
        }
        if (next.terms != null) {
            queue.subscriptionTerms(next.terms);
        }
        if (Objects.equals(before.rule, next.rule) && before.kind == next.kind) {
            return;
        }
        queue.slowConsumerSettings(next.rule, next.kind);
        if (next.rule == null) {
            proxy.home().tasks().periodicChecks().cancel(queue);
        } else {
            proxy.home().tasks().periodicChecks().schedule(queue.jobs(), next.rule.periodNanos(), queue,
                    queue::checkSlowConsumers);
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
