package io.sluicemq.broker.bridge;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.bridge.BridgeConsumerSpec;
import io.sluicemq.api.bridge.BridgeQueueSpec;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.UncooperativeProducerAction;
import io.sluicemq.api.topology.Ownership;
import io.sluicemq.api.topology.ServiceNames;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.SnapshotRef;
import io.sluicemq.broker.eventloop.CrossLoopCallback;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.journal.TopologyRecord;
import io.sluicemq.broker.memory.Budget;
import io.sluicemq.broker.queue.options.BridgeQueueFilter;
import io.sluicemq.broker.queue.options.QueueOptions;
import io.sluicemq.broker.routing.Binding;
import io.sluicemq.broker.routing.ExchangeType;
import io.sluicemq.broker.routing.HeapSizeEstimator;
import io.sluicemq.broker.routing.MessageRouter;
import io.sluicemq.broker.routing.RoutingArguments;
import io.sluicemq.broker.routing.SubscriberIndex;
import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.broker.settings.AddressLimits;
import io.sluicemq.broker.settings.SessionQueues;
import io.sluicemq.broker.vhost.TopologyListener;
import io.sluicemq.broker.vhost.VirtualHost;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Applies what another shard's {@link BindingAnnouncer} sends. Its bindings lead to one link queue, which keeps the
 * order of all its messages. For each account that is full there, a <em>gate</em> has the affected bindings too: a
 * queue without capacity, at which producers wait as at any full queue. Owned by the virtual host's home loop.
 */
@LoopOwned
final class BindingMirror implements TopologyListener, BridgeQueueFilter.Rule {

    /** Bounds the excess of a full queue on the peer, which receives these messages even after its gate has closed. */
    private static final int MAX_BACKLOG_MIB = 8;

    private final BridgeSession session;
    private final VirtualHost host;
    private final Loop loop;
    private final BridgeQueueSpec spec;
    private final Runnable onRetained;
    /** The bindings of the link queue by exchange, to restore them when the exchange or the queue is created. */
    private final Map<String, Set<Binding>> wanted = new LinkedHashMap<>();
    /** The names that each queue stands for in the default exchange. */
    private final Map<QueueProxy, Set<String>> names = new HashMap<>();
    private final SnapshotRef<SubscriberIndex> subscribers = new SnapshotRef<>(SubscriberIndex.EMPTY);
    /** The topology memory that {@link #subscribers} uses. */
    private long subscriberBytes;
    private boolean closed;

    /** @param onRetained runs when the queue of retained messages exists */
    BindingMirror(BridgeSession session, BridgeQueueSpec spec, Runnable onRetained) {
        this.onRetained = onRetained;
        this.session = session;
        this.host = session.host();
        this.loop = host.home().loop;
        this.spec = spec;
    }

    /** Creates the link queue if it does not exist; returns the error, or null. */
    @Nullable
    BrokerError open() {
        if (closed || host.table().queue(spec.queue()) != null) {
            return null;
        }
        if (host.topologyListeners().add(this) && host.table().queue(SessionQueues.RETAINED.name()) != null) {
            onRetained.run();
        }
        if (!(declare(spec.queue()) instanceof QueueProxy queue)) {
            return new BrokerError.Unavailable("a limit prevents the creation of queue '" + spec.queue() + "'");
        }
        queue.run(loop, () -> queue.queue().limitBacklog(MAX_BACKLOG_MIB << 20, backlogReason()));
        ((BridgeQueueFilter) requireNonNull(queue.queue().options().filter())).update(this);
        wanted.values().forEach(bindings -> bindings.forEach(each -> change(each, true)));
        return null;
    }

    private String backlogReason() {
        return "the backlog of " + MAX_BACKLOG_MIB + " MiB for the subscribers" + onPeer();
    }

    private String onPeer() {
        return " on shard '" + spec.link().substring(BridgeConsumerSpec.SHARD_PREFIX.length()) + "'";
    }

    /** The queues are exclusive, so they end with the session. */
    void close() {
        closed = true;
        chargeSubscribers(-subscriberBytes);
        host.topologyListeners().remove(this);
        List.copyOf(names.keySet()).forEach(this::onQueueRemoved);
    }

    private @Nullable QueueProxy declare(String name) {
        QueueSpec queue = new QueueSpec(name, false, true, false, Map.of(BridgeQueueSpec.ARGUMENT, name));
        try {
            host.topology().declareQueue(
                    session, queue, Ownership.INTERNAL, QueueOptions.parse(queue, host.name()), null, ignored());
        } catch (QueueOptions.InvalidQueueArgumentException e) {
            throw new IllegalStateException(e);
        }
        return host.table().queue(name);
    }

    /** The topology logs an exceeded limit itself, and a missing exchange is bound when it is created. */
    private <T extends @Nullable Object> CrossLoopCallback<T> ignored() {
        return new CrossLoopCallback<>(loop, Callback.of(_ -> {}, _ -> {}));
    }

    void apply(TopologyRecord record) {
        if (closed) {
            return;
        }
        switch (record) {
            case TopologyRecord.Bound bound -> apply(bound, true);
            case TopologyRecord.Unbound unbound -> apply(unbound.binding(), false);
            case TopologyRecord.QueueDeclared gate -> closeGate(gateName("" + gate.id()), gate.arguments());
            case TopologyRecord.QueueDeleted gate -> {
                if (host.table().queue(spec.queue()) instanceof QueueProxy link) {
                    // The link queue and the gates share a loop, so this runs before the gate is removed.
                    link.run(loop, () -> link.queue().limitBacklogNow(MAX_BACKLOG_MIB << 20, backlogReason()));
                }
                if (host.table().queue(gateName("" + gate.id())) instanceof QueueProxy queue) {
                    queue.run(loop, queue.queue()::remove);
                }
            }
            default -> throw new IllegalArgumentException("unexpected record " + record.getClass().getSimpleName());
        }
    }

    private String gateName(String id) {
        return spec.queue() + BridgeQueueSpec.GATE_INFIX + id;
    }

    private void closeGate(String name, Map<String, @Nullable Object> arguments) {
        AddressLimits noCapacity = new AddressLimits(
                AddressLimits.NONE, 0,
                Boolean.TRUE.equals(arguments.get(BindingAnnouncer.FAILS))
                        ? AddressFullPolicy.FAIL
                        : AddressFullPolicy.BLOCK,
                AddressLimits.DEFAULT_RESUME_THRESHOLD_PERCENT, AddressLimits.NONE,
                arguments.get(BindingAnnouncer.TIMEOUT_NANOS) instanceof Long nanos ? nanos : AddressLimits.NONE,
                UncooperativeProducerAction.PAUSE);
        String reason = arguments.get(BindingAnnouncer.REASON) + onPeer();
        if (declare(name) instanceof QueueProxy gate) {
            gate.run(loop, () -> {
                if (!gate.queue().isRemoved()) {
                    gate.queue().account().limits(noCapacity, AddressLimits.UNLIMITED, reason);
                }
            });
        }
    }

    /** Ignores the limit, because a missing subscriber would lose its order. The peer's own limit bounds them. */
    private void chargeSubscribers(long deltaBytes) {
        subscriberBytes += deltaBytes;
        if (deltaBytes > 0) {
            host.shares().of(Budget.TOPOLOGY).acquire(deltaBytes);
        } else {
            host.shares().of(Budget.TOPOLOGY).release(-deltaBytes);
        }
    }

    private void apply(TopologyRecord.Bound bound, boolean added) {
        if (bound.destination().startsWith(BindingAnnouncer.SUBSCRIBER)) {
            Binding entry = Binding.toQueue(bound.source(), spec.queue() + bound.destination(), bound.routingKey());
            subscribers.publish(subscribers.get().with(entry, added));
            chargeSubscribers((added ? 1 : -1) * HeapSizeEstimator.ofBinding(entry, ExchangeType.TOPIC));
            return;
        }
        boolean toGate = !bound.destination().equals(BindingAnnouncer.LINK_QUEUE);
        Binding binding = Binding.toQueue(
                bound.source(), toGate ? gateName(bound.destination()) : spec.queue(), bound.routingKey(),
                RoutingArguments.of(bound.arguments()));
        if (!toGate && added) {
            wanted.computeIfAbsent(binding.source(), _ -> new LinkedHashSet<>()).add(binding);
        } else if (!toGate) {
            wanted.computeIfPresent(binding.source(), (_, all) -> all.remove(binding) && all.isEmpty() ? null : all);
        }
        change(binding, added);
    }

    private void change(Binding binding, boolean added) {
        if (!(host.table().queue(binding.destination()) instanceof QueueProxy queue)) {
            return;
        } else if (binding.source().isEmpty()) {
            Set<String> own = names.computeIfAbsent(queue, _ -> new HashSet<>());
            if (added ? own.add(binding.routingKey()) : own.remove(binding.routingKey())) {
                host.replyRoutes().updateName(binding.routingKey(), queue, added);
            }
        } else if (added) {
            host.topology().bind(session, binding.toSpec(), ignored());
        } else {
            host.topology().unbind(session, binding.toSpec(), ignored());
        }
    }

    @Override
    public void onQueueAdded(QueueProxy queue) {
        if (SessionQueues.isRetained(queue.spec().name())) {
            onRetained.run();
        }
    }

    @Override
    public void onQueueRemoved(QueueProxy queue) {
        if (names.remove(queue) instanceof Set<String> own) {
            own.forEach(name -> host.replyRoutes().updateName(name, queue, false));
        }
    }

    @Override
    public void onExchangeChanged(String name, boolean exists) {
        if (exists && wanted.containsKey(name)) {
            loop.atIterationEnd(() -> wanted.getOrDefault(name, Set.of()).forEach(each -> change(each, true)));
        }
    }

    // ---- the link queue's rule, on any loop

    @Override
    public boolean accepts(Message message) {
        return !ServiceNames.isEventExchange(message.exchange());
    }

    /** Adds what the peer needs to route the message again and a stored message lacks: its scope and BCC keys. */
    @Override
    public List<String> topicsOf(Message message) {
        if (!message.scope().includesMulticast() && message.hiddenKeys().isEmpty()) {
            return List.of();
        }
        return Stream.of(
                List.of(message.exchange(), message.routingKey(), message.scope().name()),
                message.hiddenKeys(),
                message.exchange().isEmpty() ? message.extraKeys() : List.<String>of())
                .flatMap(List::stream)
                .toList();
    }

    /** The address counts as well, for a queue that is bound while a publish is blocked. */
    @Override
    public Set<String> orderKeys(Message message) {
        Set<String> keys = subscribers.get().find(
                MessageRouter.trace(host.table(), host.rules(), message, true),
                Stream.concat(message.extraKeys().stream(), message.hiddenKeys().stream()).toList());
        keys.add(spec.queue() + " " + message.exchange() + " " + message.routingKey());
        return keys;
    }

    @Override
    public boolean excludes(Message message) {
        return false;
    }

    @Override
    public boolean needsOwnCopy() {
        return true;
    }
}
