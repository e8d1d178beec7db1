package io.sluicemq.broker.bridge;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.Completion;
import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.api.topology.AddressOperations;
import io.sluicemq.api.topology.Ownership;
import io.sluicemq.api.topology.RoutingType;
import io.sluicemq.api.topology.ServiceNames;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.WildcardPattern;
import io.sluicemq.broker.capacity.CapacityAccount;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.journal.TopologyRecord;
import io.sluicemq.broker.routing.Binding;
import io.sluicemq.broker.routing.BindingFilter;
import io.sluicemq.broker.routing.ExchangeType;
import io.sluicemq.broker.routing.RoutingArguments;
import io.sluicemq.broker.routing.RoutingTable;
import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.broker.settings.AddressLimits;
import io.sluicemq.broker.vhost.TopologyListener;
import io.sluicemq.broker.vhost.VirtualHost;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Tells the other shards which messages the local queues of a virtual host need, and which of them are full. Equal
 * bindings of several queues are announced once for routing, and once per queue for the order of blocked publishes.
 * Owned by the host's home loop.
 *
 * <p>The changes are topology records, sent in batches. A peer has at most one unacknowledged batch, and changes that
 * cancel each other out in the meantime are never sent, so a peer that hangs costs no more than the bindings.
 */
@LoopOwned
final class BindingAnnouncer implements TopologyListener {

    /** The destination of an announced binding, unless it leads to the gate of a full account. */
    static final String LINK_QUEUE = "";

    /** Followed by a queue's name, the destination of a binding that only says which messages may reach that queue. */
    static final String SUBSCRIBER = ".queue.";

    // The arguments of an announced gate.
    static final String REASON = "reason";
    static final String FAILS = "fails";
    static final String TIMEOUT_NANOS = "timeout";

    private static final int MAX_BATCH = 256;
    private static final long MAX_WAIT_NANOS = TimeUnit.SECONDS.toNanos(3);

    private final VirtualHost host;
    private final Loop loop;
    private final Map<Binding, Integer> counts = new LinkedHashMap<>();
    private final Set<Peer> peers = new LinkedHashSet<>();

    BindingAnnouncer(VirtualHost host) {
        this.host = host;
        this.loop = host.home().loop;
    }

    /** Returns whether the queue belongs to a client of this shard alone. */
    static boolean isLocal(QueueProxy queue) {
        return !queue.isShared() && !queue.ownership().is(Ownership.Kind.INTERNAL);
    }

    private Stream<QueueProxy> localQueues() {
        return host.table().queues().stream().filter(BindingAnnouncer::isLocal);
    }

    /** Returns the bindings that another shard needs for a local queue. Its name counts as one. */
    private Stream<Binding> bindingsOf(QueueProxy queue, UnaryOperator<Binding> announce) {
        RoutingTable<QueueProxy> table = host.table();
        return Stream.concat(
                Stream.ofNullable(nameOf(queue)),
                table.bindingsToQueue(queue.spec().name()).stream().filter(each -> crosses(each, table)).map(announce));
    }

    /** Generated names need no announcement, because they name their shard. */
    private static @Nullable Binding nameOf(QueueProxy queue) {
        return isLocal(queue) && queue.ownership().is(Ownership.Kind.ORDINARY)
                ? Binding.toQueue("", LINK_QUEUE, queue.spec().name())
                : null;
    }

    /** Events stay on their shard, and the link for replies reaches temporary topics. */
    private static boolean crosses(Binding binding, RoutingTable<QueueProxy> table) {
        return binding.kind() == Binding.Kind.QUEUE
                && table.queue(binding.destination()) instanceof QueueProxy queue && isLocal(queue)
                && !ServiceNames.isEventExchange(binding.source())
                && requireNonNull(table.exchange(binding.source())).spec().ownership().is(Ownership.Kind.ORDINARY);
    }

    /** Keeps the arguments that the exchange matches. Selectors and no-local apply after a message has crossed. */
    private static Binding announced(Binding binding, RoutingTable<QueueProxy> table) {
        Map<String, @Nullable Object> arguments = new LinkedHashMap<>();
        ExchangeType type = table.typeOf(binding);
        if (type == ExchangeType.HEADERS) {
            arguments.putAll(binding.arguments().asMap());
            arguments.keySet().removeAll(Set.of(BindingFilter.SELECTOR, BindingFilter.NO_LOCAL));
        } else if (type == ExchangeType.CONSISTENT_HASH) {
            arguments.put(Binding.STANDS_FOR, binding.destination());
        } else if (BridgeBindings.isTopicExchange(binding.source())
                && WildcardPattern.hasWildcardCharacter(binding.routingKey())
                && table.queue(binding.destination()) instanceof QueueProxy queue
                && queue.spec().routingType() != RoutingType.MULTICAST) {
            // Such a queue does not make an unknown name a topic. Neither does a binding with a filter.
            arguments.put(BindingFilter.NO_LOCAL, true);
        }
        return Binding.toQueue(binding.source(), LINK_QUEUE, binding.routingKey(), RoutingArguments.of(arguments));
    }

    @Override
    public void onQueueAdded(QueueProxy queue) {
        if (nameOf(queue) instanceof Binding name) {
            count(name, queue.spec().name(), host.table(), true);
        }
    }

    @Override
    public void onQueueRemoved(QueueProxy queue) {
        if (nameOf(queue) instanceof Binding name) {
            count(name, queue.spec().name(), host.table(), false);
        }
    }

    @Override
    public void onBindingChanged(Binding binding, RoutingTable<QueueProxy> table, boolean exists) {
        if (crosses(binding, table)) {
            count(announced(binding, table), binding.destination(), table, exists);
        }
    }

    private void count(Binding binding, String queue, RoutingTable<QueueProxy> table, boolean added) {
        ExchangeType type = table.typeOf(binding);
        String pattern = type == ExchangeType.TOPIC || type == ExchangeType.DIRECT ? binding.routingKey() : "#";
        for (Binding each : List.of(Binding.toQueue(binding.source(), SUBSCRIBER + queue, pattern), binding)) {
            if (counts.merge(each, added ? 1 : -1, Integer::sum) == (added ? 1 : 0)) {
                peers.forEach(peer -> peer.change(each, each.destination(), added));
            }
            counts.remove(each, 0);
        }
        for (Peer peer : peers) {
            peer.gates.forEach((account, id) -> {
                if (account.kind() == CapacityAccount.Kind.QUEUE
                        ? account.name().equals(queue)
                        : added && account.kind() == CapacityAccount.Kind.VIRTUAL_HOST) {
                    peer.change(binding, id.toString(), added);
                }
            });
        }
    }

    @Override
    public void beforeResponse(String queue, Completion response) {
        if (host.table().queue(queue) instanceof QueueProxy found && isLocal(found)
                && (nameOf(found) != null || host.table().hasBindingsToQueue(queue))) {
            peers.forEach(peer -> peer.await(response));
        }
    }

    /** Returns the bindings whose messages count against an account. */
    private Stream<Binding> bindingsOf(CapacityAccount account) {
        String name = account.name();
        return switch (account.kind()) {
            case QUEUE -> Stream.ofNullable(host.table().queue(name))
                    .filter(BindingAnnouncer::isLocal)
                    .flatMap(queue -> bindingsOf(queue, each -> withSelector(each, queue)));
            case TOPIC -> Stream.of(Binding.toQueue(AddressOperations.TOPIC_EXCHANGE, LINK_QUEUE, name));
            case EXCHANGE -> Stream.ofNullable(host.table().exchange(name))
                    .flatMap(exchange -> requireNonNull(exchange).bindings().stream())
                    .filter(each -> each.kind() == Binding.Kind.EXCHANGE || crosses(each, host.table()))
                    .map(each -> announced(each, host.table()));
            case VIRTUAL_HOST -> counts.keySet().stream().filter(each -> each.destination().equals(LINK_QUEUE));
        };
    }

    /** A full subscription does not block the messages that its selector rejects. */
    private Binding withSelector(Binding binding, QueueProxy queue) {
        String selector = BindingFilter.selectorOf(binding.arguments().asMap());
        if (selector.isEmpty() && queue.queue().options().filter() instanceof MessageFilter filter) {
            selector = filter.text();
        }
        Map<String, @Nullable Object> arguments =
                new LinkedHashMap<>(announced(binding, host.table()).arguments().asMap());
        if (!selector.isEmpty() && !arguments.containsKey(Binding.STANDS_FOR)) {
            arguments.put(BindingFilter.SELECTOR, selector);
        }
        return Binding.toQueue(binding.source(), LINK_QUEUE, binding.routingKey(), RoutingArguments.of(arguments));
    }

    interface GateListener {
        /** The peer blocks the account's producers, or no longer needs to. */
        void onGateClosed();
    }

    /** The announcements to one shard, for the lifetime of a data connection. */
    final class Peer {

        private final Consumer<byte[]> output;
        /** In order: a binding's record under the binding, other records under themselves, and what waits for them. */
        private final Map<Object, Object> unsent = new LinkedHashMap<>();
        private final List<Completion> unacknowledged = new ArrayList<>();
        /** Unlike responses, these wait for the unacknowledged batch without a timeout. */
        private final List<GateListener> closingGates = new ArrayList<>();
        private final Map<CapacityAccount, Long> gates = new LinkedHashMap<>();
        private long lastGate;
        private boolean flushScheduled;
        /** Not null while a batch is unacknowledged. */
        private Loop.@Nullable Timer timeout;
        private boolean late;

        Peer(Consumer<byte[]> output) {
            this.output = output;
        }

        void open() {
            if (peers.isEmpty()) {
                host.topologyListeners().add(BindingAnnouncer.this);
                localQueues().forEach(queue -> bindingsOf(queue, each -> announced(each, host.table()))
                        .forEach(each -> count(each, queue.spec().name(), host.table(), true)));
            }
            peers.add(this);
            counts.keySet().forEach(each -> change(each, each.destination(), true));
        }

        void close() {
            peers.remove(this);
            if (peers.isEmpty()) {
                host.topologyListeners().remove(BindingAnnouncer.this);
                counts.clear();
            }
            if (timeout != null) {
                timeout.cancel();
            }
            stopWaiting();
            unsent.values().removeIf(item -> item instanceof GateListener listener && closingGates.add(listener));
            confirmGates();
            unsent.clear();
        }

        /** Makes the peer block, or refuse, the publishes that would count against an account of this shard. */
        void block(CapacityAccount account, String reason, GateListener listener) {
            long id = ++lastGate;
            gates.put(account, id);
            AddressLimits limits = account.limits();
            TopologyRecord gate = new TopologyRecord.QueueDeclared("", id, "", false, true, false, null, Map.of(
                    REASON, reason, FAILS, limits.policy() == AddressFullPolicy.FAIL,
                    TIMEOUT_NANOS, limits.blockTimeoutNanos()));
            add(id, gate);
            bindingsOf(account).distinct().forEach(each -> change(each, Long.toString(id), true));
            add(new Object(), listener);
        }

        void unblock(CapacityAccount account) {
            if (gates.remove(account) instanceof Long id) {
                unsent.keySet().removeIf(key -> key instanceof Binding each && each.destination().equals("" + id));
                if (unsent.remove(id) == null) {
                    add(id, new TopologyRecord.QueueDeleted(id));
                }
            }
        }

        private void change(Binding binding, String destination, boolean added) {
            Binding key = Binding.toQueue(binding.source(), destination, binding.routingKey(), binding.arguments());
            var bound = new TopologyRecord.Bound(
                    "", binding.source(), destination, false, binding.routingKey(), binding.arguments().asMap());
            if (unsent.get(key) instanceof Object earlier && earlier instanceof TopologyRecord.Bound != added) {
                unsent.remove(key);
            } else {
                add(key, added ? bound : new TopologyRecord.Unbound(bound));
            }
        }

        private void await(Completion response) {
            if (!late && (timeout != null || !unsent.isEmpty())) {
                response.addPending();
                add(response, response);
            }
        }

        private void add(Object key, Object item) {
            unsent.put(key, item);
            if (!flushScheduled && timeout == null) {
                flushScheduled = true;
                loop.atIterationEnd(this::flush);
            }
        }

        private void flush() {
            flushScheduled = false;
            ByteArrayOutputStream batch = new ByteArrayOutputStream();
            Iterator<Object> items = unsent.values().iterator();
            for (int i = 0; i < MAX_BATCH && items.hasNext();) {
                Object item = items.next();
                items.remove();
                if (item instanceof TopologyRecord record) {
                    byte[] bytes = record.encode();
                    batch.writeBytes(ByteBuffer.allocate(Integer.BYTES).putInt(bytes.length).array());
                    batch.writeBytes(bytes);
                    i++;
                } else if (item instanceof GateListener listener) {
                    closingGates.add(listener);
                } else {
                    unacknowledged.add((Completion) item);
                }
            }
            if (batch.size() == 0) {
                confirmGates();
                respond();
            } else {
                timeout = loop.schedule(MAX_WAIT_NANOS, this::stopWaiting);
                output.accept(batch.toByteArray());
            }
        }

        void onAcknowledged() {
            if (timeout != null && peers.contains(this)) {
                timeout.cancel();
                timeout = null;
                late = false;
                confirmGates();
                respond();
                flush();
            }
        }

        private void confirmGates() {
            closingGates.forEach(GateListener::onGateClosed);
            closingGates.clear();
        }

        /** No client waits for this peer until it answers again. */
        private void stopWaiting() {
            late = true;
            unsent.keySet().removeIf(key -> key instanceof Completion response && unacknowledged.add(response));
            respond();
        }

        private void respond() {
            unacknowledged.forEach(Completion::succeedFromAnyThread); // later, because a response may change bindings
            unacknowledged.clear();
        }
    }
}
