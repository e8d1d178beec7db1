package io.sluicemq.broker.host;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.BrokerError.Kind;
import io.sluicemq.api.admin.PartitionStore;
import io.sluicemq.api.admin.TopologyDeclarations;
import io.sluicemq.api.admin.TopologyDeclarations.Rejection;
import io.sluicemq.api.topology.Ownership;
import io.sluicemq.api.topology.QueueKind;
import io.sluicemq.api.topology.RoutingType;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.api.topology.TopologyOperations.ExchangeSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.base.SnapshotRef;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.routing.Exchange;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.broker.settings.SlowConsumerSettings;
import io.sluicemq.broker.settings.options.QueueOptions;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Refuses whatever needs one decision for all partitions of a virtual host. Each check returns the error or null, and
 * every check passes in an ordinary virtual host. Any loop may call them.
 */
public final class PartitionRules {

    private static final String ORDINARY = "use an ordinary vhost";
    private static final String OPERATOR = "use the HTTP API, the command line or the configuration";

    private record Snapshot(PartitionStore.State state, Set<List<?>> pending) {}

    private final VirtualHost host;
    private final SnapshotRef<@Nullable Snapshot> snapshot = new SnapshotRef<>(null);

    PartitionRules(VirtualHost host) {
        this.host = host;
    }

    /** Call on the home loop. */
    public void configure(PartitionStore.State state) {
        Set<List<?>> pending = new HashSet<>();
        state.pending().addresses().forEach(each -> pending.add(List.of(Kind.ADDRESS, each.name())));
        state.pending().exchanges().forEach(each -> pending.add(List.of(Kind.EXCHANGE, each.name())));
        state.pending().queues().forEach(each -> pending.add(List.of(Kind.QUEUE, each.name())));
        state.pending().bindings().forEach(each -> pending.add(keyOf(each)));
        snapshot.publish(new Snapshot(state, pending));
    }

    private static List<?> keyOf(BindingSpec binding) {
        return List.of(binding.source(), binding.destination(), binding.routingKey());
    }

    public boolean isPartitioned() {
        return snapshot.get() != null;
    }

    /** Returns whether the other partitions have this queue too. */
    public boolean isPartitioned(QueueProxy queue) {
        return isPartitioned() && queue.isShared();
    }

    /** The virtual host must be partitioned. */
    public PartitionStore.State state() {
        return requireNonNull(snapshot.get()).state;
    }

    // ---- sessions

    public @Nullable BrokerError checkOpen(boolean admin) {
        if (!(snapshot.get() instanceof Snapshot(var state, _))) {
            return null;
        }
        String reason = state.sealed() ? drainReason() : admin ? null : state.refusal();
        return reason == null ? null : new BrokerError.Unavailable(reason);
    }

    /** Returns why a client or a link must close, or null. A link's sequence numbers are on one partition. */
    public @Nullable String closeReason(boolean link) {
        if (isPartitioned() && link && !state().servesLinks()) {
            return "the links of the partitioned vhost '" + host.name() + "' must connect to its first shard";
        }
        return isPartitioned() && !link && state().draining() ? drainReason() : null;
    }

    private String drainReason() {
        return "this partition of vhost '" + host.name() + "' is draining; connect again";
    }

    // ---- features

    /** @param feature a noun phrase */
    public BrokerError.@Nullable NotAllowed checkFeature(String feature) {
        return isPartitioned() ? refuse(Kind.VIRTUAL_HOST, host.name(), host.name(), feature, ORDINARY) : null;
    }

    public @Nullable BrokerError checkExclusiveUse(QueueProxy queue) {
        return isPartitioned(queue)
                ? refuse(Kind.QUEUE, queue.spec().name(), host.name(), "exclusive consumers or unshared subscriptions",
                        "share the queue, or " + ORDINARY)
                : null;
    }

    /** @param action a plural noun for what only an administrator may do */
    public BrokerError refuseClient(Kind kind, String name, String action) {
        return refuse(kind, name, host.name(), action + " by clients ('" + name + "')", OPERATOR);
    }

    public BrokerError refuseConditionalDeletion(String queue) {
        return refuse(Kind.QUEUE, queue, host.name(), "if-unused or if-empty", "delete the queue without them");
    }

    private static BrokerError.NotAllowed refuse(
            Kind kind, String name, String virtualHost, String feature, String alternative) {
        return new BrokerError.NotAllowed(
                kind, name, virtualHost, "a partitioned vhost does not support " + feature + "; " + alternative);
    }

    // ---- declarations

    /** A client that saw a resource here could otherwise publish through a partition that lacks it. */
    public @Nullable BrokerError checkVisible(Kind kind, String name) {
        return isPending(List.of(kind, name)) ? notEverywhere(kind.label() + " '" + name + "'") : null;
    }

    private boolean isPending(List<?> key) {
        return snapshot.get() instanceof Snapshot known && known.pending.contains(key);
    }

    private BrokerError notEverywhere(String subject) {
        return new BrokerError.Unavailable(subject + " is not on every partition of vhost '" + host.name() + "' yet");
    }

    private boolean restricts(QueueOwner declarer) {
        return isPartitioned() && !(declarer instanceof BrokerQueueOwner);
    }

    /** A client's declaration succeeds only if it changes nothing. */
    @Nullable
    BrokerError checkDeclaration(QueueOwner declarer, Kind kind, String name, boolean changes) {
        if (!restricts(declarer)) {
            return null;
        }
        BrokerError hidden = checkVisible(kind, name);
        return hidden == null && changes ? refuseClient(kind, name, "new declarations") : hidden;
    }

    @Nullable
    BrokerError checkBinding(QueueOwner declarer, BindingSpec binding, boolean changes) {
        if (!restricts(declarer) || isTemporaryTopic(binding.source())) {
            return null;
        } else if (isPending(keyOf(binding))) {
            return notEverywhere("the binding of '" + binding.destination() + "' to '" + binding.source() + "'");
        }
        return changes ? refuseClient(Kind.EXCHANGE, binding.source(), "new bindings") : null;
    }

    /** All messages for a temporary topic come to its own partition, as replies. */
    public boolean isTemporaryTopic(String name) {
        return host.table().exchange(name) instanceof Exchange<QueueProxy> exchange
                && exchange.spec().ownership().is(Ownership.Kind.TEMPORARY);
    }

    @Nullable
    BrokerError checkNewQueue(QueueOwner declarer, QueueSpec queue, Ownership ownership, QueueOptions options,
            TopologyWriter.@Nullable InitialBinding bound) {
        if (!isPartitioned()) {
            return null;
        } else if (queue.kind() == QueueKind.RETAINED) {
            return checkFeature("retained messages");
        } else if (ownership.is(Ownership.Kind.INTERNAL)) {
            boolean collectsTopics = queue.kind() == QueueKind.LINK && queue.durable();
            return collectsTopics
                    ? refuse(Kind.QUEUE, queue.name(), host.name(), "sending topics over a link",
                            "bind a queue to the topic and link that queue")
                    : null;
        } else if (!restricts(declarer) || options.stream()) {
            return checkShared(queue.name(), options, host.name());
        } else if (ownership.connection() != null || bound != null && isTemporaryTopic(bound.exchange())
                && !QueueProxy.isShared(queue, options, ownership)) {
            return null;
        } else if (ownership.is(Ownership.Kind.SUBSCRIPTION)) {
            return refuse(Kind.QUEUE, queue.name(), host.name(), "new subscriptions by clients",
                    "configure a shared durable subscription, or " + ORDINARY);
        } else if (options.exclusive()) {
            return refuse(Kind.QUEUE, queue.name(), host.name(), "named exclusive queues",
                    "use a server-named or temporary queue");
        }
        return checkDeclaration(declarer, Kind.QUEUE, queue.name(), true);
    }

    /** Checks a queue of which every partition is to have a part. */
    static @Nullable BrokerError checkShared(String queue, QueueOptions options, String virtualHost) {
        String feature;
        if (!options.durable() || options.autoDelete() || options.expiresMillis() != QueueOptions.NONE) {
            feature = "non-durable, auto-delete or expiring queues";
        } else if (options.stream()) {
            feature = "streams";
        } else if (options.singleActiveConsumer()) {
            feature = "single active consumers";
        } else if (options.lastValueKey() != null || options.nonDestructive()) {
            feature = "last-value or non-destructive queues";
        } else {
            return null;
        }
        return refuse(Kind.QUEUE, queue, virtualHost, feature, ORDINARY);
    }

    static @Nullable BrokerError checkShared(ExchangeSpec exchange, String virtualHost) {
        return exchange.durable() && !exchange.autoDelete()
                ? null
                : refuse(Kind.EXCHANGE, exchange.name(), virtualHost, "non-durable or auto-delete exchanges", ORDINARY);
    }

    /** Rejects the subscriptions that a slow-consumer policy would delete, and their bindings to topics. */
    public static List<Rejection> checkDeletions(AddressSettings settings, TopologyDeclarations declared) {
        Set<String> topicExchanges = new HashSet<>(Set.of("amq.topic"));
        declared.exchanges().stream().filter(each -> each.type().equals("topic"))
                .forEach(each -> topicExchanges.add(each.name()));
        Map<String, List<BindingSpec>> byQueue = declared.bindings().stream()
                .filter(each -> !each.toExchange() && topicExchanges.contains(each.source()))
                .collect(Collectors.groupingBy(BindingSpec::destination));
        List<Rejection> rejections = new ArrayList<>();
        for (QueueSpec queue : declared.queues()) {
            List<BindingSpec> bindings = byQueue.getOrDefault(queue.name(), List.of());
            List<String> topics = new ArrayList<>(bindings.stream().map(BindingSpec::routingKey).toList());
            if (queue.routingType() == RoutingType.MULTICAST) {
                topics.add(queue.address());
            }
            SlowConsumerSettings byName = settings.ruleOf(queue).slowConsumer();
            SlowConsumerSettings rule = byName != null ? byName : settings.topics().of(topics);
            if (!topics.isEmpty() && rule != null && rule.deletesDurable()) {
                BrokerError error = refuse(Kind.QUEUE, queue.name(), declared.virtualHost(),
                        "the slow-consumer setting delete-persistent", "remove it, or " + ORDINARY);
                rejections.add(new Rejection(queue, error));
                bindings.forEach(each -> rejections.add(new Rejection(each, error)));
            }
        }
        return rejections;
    }

    /** Creates a dead-letter queue that another partition has created for its first dead letter. Home loop only. */
    public void onOffered(String queue) {
        if (host.settings().receivesDeadLetters(queue)) {
            host.change(host.home().loop(), _ -> host.deadLetterQueues().create(queue));
        }
    }
}
