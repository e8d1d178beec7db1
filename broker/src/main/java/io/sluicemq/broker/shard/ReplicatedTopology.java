package io.sluicemq.broker.shard;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.shard.ShardList;
import io.sluicemq.api.shard.ShardNetwork;
import io.sluicemq.api.topology.AddressSpec;
import io.sluicemq.api.topology.Ownership;
import io.sluicemq.api.topology.RoutingType;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.api.topology.TopologyOperations.ExchangeSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueStatus;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.SnapshotRef;
import io.sluicemq.broker.eventloop.CrossLoopCallback;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.journal.TopologyRecord;
import io.sluicemq.broker.queue.options.QueueOptions;
import io.sluicemq.broker.routing.Address;
import io.sluicemq.broker.routing.Binding;
import io.sluicemq.broker.routing.Exchange;
import io.sluicemq.broker.routing.RoutingTable;
import io.sluicemq.broker.shard.DefinitionCommand.Type;
import io.sluicemq.broker.vhost.QueueOwner;
import io.sluicemq.broker.vhost.SharedTopology;
import io.sluicemq.broker.vhost.TopologyListener;
import io.sluicemq.broker.vhost.TopologyWriter;
import io.sluicemq.broker.vhost.TopologyWriter.InitialBinding;
import io.sluicemq.broker.vhost.VirtualHost;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a virtual host's shared definitions equal on all shards. It sends each change to the owner, unless it concerns
 * a local resource or changes nothing. Owned by the host's home loop.
 */
@LoopOwned
final class ReplicatedTopology implements SharedTopology, TopologyListener {

    /** How long a shard that does not answer can delay a change. */
    static final int SHARD_TIMEOUT_SECONDS = 3;

    /** The owner may wait twice for other shards: for the conditions of a deletion, and for the deletion. */
    private static final int REQUEST_TIMEOUT_SECONDS = 10;

    private static final long CATCH_UP_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** A connected shard gets longer, but not forever: its full disk can postpone a catch-up indefinitely. */
    private static final int MAX_CATCH_UP_TIMEOUTS = 6;

    private static final long RETRY_NANOS = TimeUnit.SECONDS.toNanos(2);

    private final VirtualHost host;
    private final Loop loop;
    private final TopologyWriter writer;
    private final ShardNetwork network;
    private final CommandChannel requests;
    private final CommandChannel queries;
    private final LocalDefinitions local;
    private final DefinitionOwner owner;
    private final DefinitionFollower follower;

    /** Counts the changes to each resource that other shards may not have applied yet. */
    private final Map<String, Integer> unsettled = new HashMap<>();

    /** The automatic deletions that wait for a shard, each with the test whether its resource still exists. */
    private final Map<DefinitionCommand, BooleanSupplier> postponed = new LinkedHashMap<>();

    /** The auto-delete exchanges that are known to have had a binding on any shard. */
    private final Set<String> boundExchanges = new LinkedHashSet<>();

    private final SnapshotRef<Boolean> caughtUp = new SnapshotRef<>(false);
    private final List<Consumer<@Nullable BrokerError>> awaitingCatchUp = new ArrayList<>();

    /** Whether the wait has timed out while this shard has no definitions, or is in the middle of a catch-up. */
    private boolean refusesClients;

    /** Whether this shard has become the owner before its first catch-up, and so needs the definitions of another. */
    private boolean promoted;

    /** The shards that have asked a {@link #promoted} owner for a catch-up, and have no definitions either. */
    private final Set<String> newPeers = new LinkedHashSet<>();

    private Loop.Timer catchUpTimer = () -> {};
    private ShardList list;

    ReplicatedTopology(VirtualHost host, ShardNetwork network) {
        this.host = host;
        this.loop = host.home().loop;
        this.writer = host.topology();
        this.network = network;
        this.list = network.list();
        this.requests = new CommandChannel(host, network, DefinitionService.REQUESTS, REQUEST_TIMEOUT_SECONDS, _ -> {});
        this.queries = new CommandChannel(host, network, DefinitionService.REQUESTS, SHARD_TIMEOUT_SECONDS, _ -> {});
        this.local = new LocalDefinitions(host, this);
        this.owner = new DefinitionOwner(host, network, local, queries);
        this.follower = new DefinitionFollower(host, network, local, requests, this);
    }

    private boolean isOwner() {
        return network.list().isOwner();
    }

    // ---- start and catch-up

    void start() {
        host.topologyListeners().add(this);
        local.start();
        follower.sync();
        boolean isNew = host.deletionLog().mark() == 0;
        promoted = isNew && host.deletionLog().hasServedAlone();
        // An owner waits too, for the non-durable definitions that it has lost.
        if (isOwner() && ((isNew && !promoted) || network.list().peers().isEmpty())) {
            onCaughtUp();
        } else {
            awaitCatchUp(1);
        }
    }

    private void awaitCatchUp(int timeouts) {
        catchUpTimer.cancel();
        catchUpTimer = loop.schedule(CATCH_UP_TIMEOUT_NANOS, () -> onCatchUpTimeout(timeouts));
    }

    /** The other shards have the bindings that this one lacks, so it waits like a restarted owner. */
    private void onPromotedBeforeCatchUp() {
        refusesClients = false;
        promoted = host.deletionLog().mark() == 0;
        if (promoted) {
            host.deletionLog().update(0, true); // after a restart, it must not pass for the first owner
        }
        awaitCatchUp(1);
    }

    private void onCatchUpTimeout(int timeouts) {
        if (isCaughtUp()) {
            return;
        }
        if (canCatchUp() && timeouts < MAX_CATCH_UP_TIMEOUTS) {
            awaitCatchUp(timeouts + 1);
        } else if (follower.isFollowing()) {
            refusesClients = true;
            answerWaitingClients();
            awaitCatchUp(timeouts); // the owner may fail meanwhile
        } else if (!isOwner() && host.deletionLog().mark() == 0) {
            // Without the bindings of the others, it would confirm messages that reach none of their queues.
            refusesClients = true;
            answerWaitingClients();
        } else {
            follower.recordIfAlone();
            onCaughtUp();
        }
    }

    /** A follower catches up from the owner, and the owner from any other shard. */
    private boolean canCatchUp() {
        return isOwner()
                ? possibleSources().anyMatch(peer -> network.unavailable(peer) == null)
                : network.unavailable(network.list().owner()) == null;
    }

    private Stream<String> possibleSources() {
        return network.list().peers().stream().map(ShardList.Shard::name).filter(peer -> !newPeers.contains(peer));
    }

    boolean isCaughtUp() {
        return caughtUp.get();
    }

    void onCaughtUp() {
        caughtUp.publish(true);
        promoted = false;
        newPeers.forEach(peer -> queries.ask(peer, DefinitionCommand.of(Type.RESYNC, ""), ResultAggregator.IGNORE));
        newPeers.clear();
        refusesClients = false;
        answerWaitingClients();
    }

    private void answerWaitingClients() {
        BrokerError refusal = refusesClients
                ? new BrokerError.Unavailable("shard '" + list.self() + "' has not yet received the definitions of"
                        + " virtual host '" + host.name() + "' from the owner, shard '" + list.owner() + "'")
                : null;
        awaitingCatchUp.forEach(client -> client.accept(refusal));
        awaitingCatchUp.clear();
    }

    @Override
    public void whenCaughtUp(Loop here, Runnable task, Consumer<BrokerError> refused) {
        if (isCaughtUp()) {
            task.run();
            return;
        }
        here.send(loop, () -> {
            awaitingCatchUp.add(error -> here.execute(error == null ? task : () -> refused.accept(error)));
            if (isCaughtUp() || refusesClients) {
                answerWaitingClients();
            }
        });
    }

    void onConnectionChanged(String shard, boolean connected) {
        if (isOwner() && connected) {
            owner.onConnected(shard);
        } else if (isOwner()) {
            owner.onDisconnected(shard);
        } else if (shard.equals(network.list().owner()) && connected) {
            follower.sync();
        } else if (shard.equals(network.list().owner())) {
            follower.onOwnerLost();
        }
    }

    void onListChanged() {
        ShardList before = list;
        list = network.list();
        // A removed shard may have been the one that was to ask for a deletion.
        boolean removed = before.peers().stream().anyMatch(each -> list.find(each.name()).isEmpty());
        if (removed && list.find(list.self()).isPresent()) {
            boundExchanges.forEach(this::deleteIfUnbound); // on every shard, because the owner may have restarted
        }
        if (removed && list.isOwner()) {
            host.table().queues().stream().filter(QueueProxy::isShared)
                    .forEach(queue -> deleteWhenUnused(queue, queue.spec().durable() || !local.wasConsumed(queue)));
        }
        if (!before.owner().equals(list.owner())) {
            owner.resign();
            follower.onOwnerLost();
            follower.sync();
            if (!isCaughtUp() && list.isOwner()) {
                onPromotedBeforeCatchUp();
            }
        }
    }

    // ---- commands of other shards

    void onPush(String shard, DefinitionCommand command, Callback<Long> result) {
        if (shard.equals(network.list().owner())) {
            follower.onPush(command, result);
        } else {
            result.onFailure(new BrokerError.Unavailable("shard '" + shard + "' does not own the definitions"));
        }
    }

    void onRequest(String shard, DefinitionCommand command, Callback<Long> result) {
        if (command.has(DefinitionCommand.CHECK)) {
            owner.check(command, result);
        } else if (command.type() == Type.PURGE) {
            local.purge(command.name(), result);
        } else if (command.type() == Type.FIND_CLIENT) {
            // A client of a draining shard may reach another one before its session here has ended.
            boolean draining = network.list().isDraining(network.list().self());
            result.onSuccess(!draining && host.isClientIdInUse(command.name()) ? 1L : 0L);
        } else if (command.type() == Type.RESYNC) {
            follower.sync();
            result.onSuccess(0L);
        } else {
            local.inOrder(next -> {
                onRequestToOwner(shard, command, result);
                next.run();
            });
        }
    }

    private void onRequestToOwner(String shard, DefinitionCommand command, Callback<Long> result) {
        // Two shards without definitions must not take each other for caught up.
        boolean bothNew = promoted && command.type() == Type.SYNC && command.number() == 0;
        if (bothNew && newPeers.add(shard) && isOwner() && possibleSources().findAny().isEmpty()) {
            onCaughtUp();
        }
        if (!isOwner() || network.unavailable(shard) != null || bothNew) {
            result.onFailure(new BrokerError.Unavailable(
                    "shard '" + network.list().self() + "' is not ready to act as the owner of the definitions"));
        } else if (command.type() == Type.SYNC) {
            owner.catchUp(shard, command.number());
            result.onSuccess(0L);
        } else if (command.type() == Type.END) {
            onCaughtUp();
            result.onSuccess(0L);
        } else {
            owner.execute(command, result);
        }
    }

    // ---- changes of this shard's clients

    /** Has the owner carry out a command. The result follows the pushes that the command caused. */
    private void submit(DefinitionCommand command, Callback<Long> result) {
        if (isOwner()) {
            owner.execute(command, result);
            return;
        }
        unsettled.merge(command.name(), 1, Integer::sum);
        ResultAggregator response = new ResultAggregator();
        requests.ask(network.list().owner(), command, response.add());
        response.then(() -> local.inOrder(next -> {
            settle(command.name());
            response.report(result);
            next.run();
        }));
    }

    private void settle(String name) {
        unsettled.computeIfPresent(name, (_, count) -> count == 1 ? null : count - 1);
    }

    /** A client that repeats a new binding must also wait until all shards have it. */
    void onBindingPushed(String destination) {
        unsettled.merge(destination, 1, Integer::sum);
        loop.schedule(TimeUnit.SECONDS.toNanos(SHARD_TIMEOUT_SECONDS), () -> settle(destination));
    }

    private <T extends @Nullable Object> Callback<Long> replyWith(CrossLoopCallback<T> response, T value) {
        return Callback.of(_ -> response.done(loop, value), error -> response.failed(loop, error));
    }

    private DefinitionCommand deletion(Type type, String name) {
        return DefinitionCommand.of(type, name).withNumber(host.deletionLog().mark());
    }

    /**
     * Makes a declaration.
     *
     * @param changes whether the declaration would change this shard's definitions
     * @param declare declares on this shard. Without a change, it only finds the result or the error.
     * @param value the result if the resource has been deleted again meanwhile
     */
    private <T extends @Nullable Object> void declare(DefinitionCommand command, BooleanSupplier changes,
            Consumer<CrossLoopCallback<T>> declare, CrossLoopCallback<T> response, T value) {
        if (isOwner()) {
            owner.whenDecided(command.name(), () -> declare.accept(new CrossLoopCallback<>(loop, Callback.of(
                    result -> whenReplicated(() -> response.done(loop, result)),
                    error -> response.failed(loop, error)))));
        } else if (!changes.getAsBoolean() && !isUnsettled(command)) {
            declare.accept(response);
        } else {
            submit(command, Callback.of(_ -> {
                if (changes.getAsBoolean()) {
                    response.done(loop, value);
                } else {
                    declare.accept(response);
                }
            }, error -> {
                if (error instanceof BrokerError.Unavailable && !changes.getAsBoolean()) {
                    declare.accept(response);
                } else {
                    response.failed(loop, error);
                }
            }));
        }
    }

    private boolean isUnsettled(DefinitionCommand command) {
        return unsettled.containsKey(command.name());
    }

    /** Submits a removal, unless this shard can tell that it changes nothing. */
    private void remove(
            DefinitionCommand command, boolean changes, Runnable unchanged,
            CrossLoopCallback<@Nullable Void> response) {
        if (changes || isUnsettled(command) && requests.unavailable(network.list().owner()) == null) {
            submit(command, replyWith(response, null));
        } else {
            unchanged.run();
        }
    }

    @Override
    public void declareAddress(QueueOwner session, AddressSpec spec, CrossLoopCallback<@Nullable Void> response) {
        this.<@Nullable Void>declare(DefinitionMapper.of(spec), () -> writer.addresses().wouldChange(spec),
                each -> writer.declareAddress(session, spec, each), response, null);
    }

    @Override
    public void deleteAddress(String name, CrossLoopCallback<@Nullable Void> response) {
        boolean changes = host.table().address(name) instanceof Address<QueueProxy> found && !found.hasQueues();
        remove(deletion(Type.DELETE_ADDRESS, name), changes, () -> writer.deleteAddress(name, response), response);
    }

    @Override
    public void declareExchange(QueueOwner session, ExchangeSpec spec, CrossLoopCallback<@Nullable Void> response) {
        this.<@Nullable Void>declare(DefinitionMapper.of(spec), () -> writer.wouldChange(spec),
                each -> writer.declareExchange(session, spec, each), response, null);
    }

    @Override
    public void deleteExchange(String name, boolean ifUnused, CrossLoopCallback<@Nullable Void> response) {
        if (DefinitionMapper.isLocal(host.table(), name) || RoutingTable.isPredeclared(name)) {
            writer.deleteExchange(name, ifUnused, response);
        } else {
            remove(deletion(Type.DELETE_EXCHANGE, name).with(ifUnused ? DefinitionCommand.IF_UNUSED : 0),
                    host.table().exchange(name) != null, () -> response.done(loop, null), response);
        }
    }

    @Override
    public void bind(QueueOwner session, BindingSpec spec, CrossLoopCallback<@Nullable Void> response) {
        if (DefinitionMapper.isLocal(host.table(), spec)) {
            writer.bind(session, spec, response);
        } else {
            this.<@Nullable Void>declare(DefinitionMapper.of(Type.DECLARE, spec), () -> writer.wouldChange(spec, true),
                    each -> writer.bind(session, spec, each), response, null);
        }
    }

    @Override
    public void unbind(QueueOwner session, BindingSpec spec, CrossLoopCallback<@Nullable Void> response) {
        if (DefinitionMapper.isLocal(host.table(), spec)) {
            writer.unbind(session, spec, response);
        } else {
            remove(DefinitionMapper.of(Type.UNBIND, spec), writer.wouldChange(spec, false),
                    () -> writer.unbind(session, spec, response), response);
        }
    }

    @Override
    public void declareQueue(
            QueueOwner session, QueueSpec spec, Ownership ownership, QueueOptions options,
            @Nullable InitialBinding bound, CrossLoopCallback<QueueStatus> response) {
        String name = spec.name();
        if (name.isEmpty() || !QueueProxy.isShared(spec, options, ownership)
                || host.table().queue(name) instanceof QueueProxy existing && !existing.isShared()) {
            writer.declareQueue(session, spec, ownership, options, bound, response);
            return;
        }
        TopologyRecord queue = DefinitionMapper.record(spec, session.principal().id(), ownership);
        BindingSpec binding =
                bound != null && bound.appliesTo(spec) && !DefinitionMapper.isLocal(host.table(), bound.exchange())
                        ? bound.binding(name)
                        : null;
        DefinitionCommand command = binding == null
                ? DefinitionCommand.of(Type.DECLARE, name, queue)
                : DefinitionCommand.of(Type.DECLARE, name, queue, DefinitionMapper.record(binding));
        declare(command.withNumber(session.principal().usage().queues().limit()),
                () -> host.table().queue(name) == null
                        ? host.table().clashOf(spec) == null
                        : binding != null && writer.wouldChange(binding, true),
                each -> writer.declareQueue(session, spec, ownership, options, bound, each), response,
                new QueueStatus(name, 0, 0));
    }

    @Override
    public void deleteQueue(QueueProxy queue, boolean ifUnused, boolean ifEmpty, CrossLoopCallback<Long> response) {
        int conditions = (ifUnused ? DefinitionCommand.IF_UNUSED : 0) | (ifEmpty ? DefinitionCommand.IF_EMPTY : 0);
        if (exists(queue)) {
            submit(deletion(Type.DELETE_QUEUE, queue.spec().name()).with(conditions), forward(response));
        } else {
            response.failed(loop, host.noQueue(queue.spec().name()));
        }
    }

    private boolean exists(QueueProxy queue) {
        return queue.equals(host.table().queue(queue.spec().name()));
    }

    private Callback<Long> forward(CrossLoopCallback<Long> response) {
        return Callback.of(count -> response.done(loop, count), error -> response.failed(loop, error));
    }

    @Override
    public void purgeQueue(QueueProxy queue, CrossLoopCallback<Long> response) {
        if (requests.anyUnavailable() instanceof BrokerError error) {
            response.failed(loop, error);
            return;
        }
        ResultAggregator messages = new ResultAggregator();
        local.purge(queue.spec().name(), messages.add());
        requests.askAll(DefinitionCommand.of(Type.PURGE, queue.spec().name()), messages);
        messages.report(forward(response));
    }

    @Override
    public void pauseQueue(QueueProxy queue, boolean paused, CrossLoopCallback<@Nullable Void> response) {
        submit(DefinitionCommand.of(paused ? Type.PAUSE : Type.RESUME, queue.spec().name()), replyWith(response, null));
    }

    @Override
    public void isHeldElsewhere(String clientId, Consumer<Boolean> result) {
        ResultAggregator holders = new ResultAggregator();
        queries.askAll(DefinitionCommand.of(Type.FIND_CLIENT, clientId), holders);
        holders.then(() -> result.accept(holders.sum() > 0));
    }

    @Override
    public void whenReplicated(Runnable task) {
        owner.whenReplicated(task);
    }

    // ---- automatic deletions

    @Override
    public void deleteWhenUnused(QueueProxy queue, boolean expired) {
        deleteAutomatically(unusedQueue(queue).with(expired ? DefinitionCommand.IF_EXPIRED : 0), () -> exists(queue));
    }

    private static DefinitionCommand unusedQueue(QueueProxy queue) {
        return DefinitionCommand.of(Type.DELETE_QUEUE, queue.spec().name()).with(DefinitionCommand.IF_UNUSED);
    }

    /** A shard that still uses the resource refuses, and asks for the deletion itself when that use ends. */
    private void deleteAutomatically(DefinitionCommand command, BooleanSupplier exists) {
        if (host.isDeleted() || !exists.getAsBoolean()) {
            return;
        }
        if (queries.anyUnavailable() != null) {
            postpone(command, exists);
            return;
        }
        submit(command.withNumber(host.deletionLog().mark()), Callback.of(_ -> {}, error -> {
            if (error instanceof BrokerError.Unavailable) {
                postpone(command, exists);
            }
        }));
    }

    private void postpone(DefinitionCommand command, BooleanSupplier exists) {
        if (postponed.isEmpty()) {
            loop.schedule(RETRY_NANOS, this::retryDeletions);
        }
        postponed.put(command, exists);
    }

    private void retryDeletions() {
        Map<DefinitionCommand, BooleanSupplier> due = new LinkedHashMap<>(postponed);
        postponed.clear();
        boolean waits = queries.anyUnavailable() != null && !host.isDeleted();
        due.entrySet().removeIf(each -> !each.getValue().getAsBoolean());
        due.forEach(waits ? this::postpone : this::deleteAutomatically);
    }

    @Override
    public void onFirstConsumer(QueueProxy queue) {
        if (exists(queue)) {
            local.define(DefinitionCommand.of(Type.CONSUMED, queue.spec().name()), ResultAggregator.IGNORE);
        }
    }

    /** @param inCatchUp whether this shard may have had the last consumer before it was restarted */
    void onConsumed(QueueProxy queue, boolean inCatchUp) {
        onDefined(DefinitionCommand.of(Type.CONSUMED, queue.spec().name()));
        if (inCatchUp && !queue.spec().durable()) {
            postpone(unusedQueue(queue), () -> exists(queue));
        }
    }

    // ---- changes to this shard's table, whatever has made them

    void onDefined(DefinitionCommand definition) {
        if (isOwner()) {
            owner.push(definition.with(DefinitionCommand.EXISTING));
        } else {
            follower.offer(definition.with(DefinitionCommand.EXISTING));
        }
    }

    @Override
    public void onQueueAdded(QueueProxy queue) {
        if (queue.isShared()) {
            onDefined(DefinitionMapper.of(queue));
        }
    }

    @Override
    public void onQueueRemoved(QueueProxy queue) {
        if (queue.isShared()) {
            local.onRemoved(queue);
            owner.onRemoved(queue);
        } else {
            follower.onLocalQueueRemoved(queue.spec());
        }
    }

    @Override
    public void onExchangeDeclared(String name) {
        if (!DefinitionMapper.isLocal(host.table(), name)) {
            onDefined(DefinitionMapper.of(requireNonNull(host.table().exchange(name)).spec().toDeclaration()));
        }
    }

    @Override
    public void onExchangeChanged(String name, boolean exists) {
        if (!exists) {
            boundExchanges.remove(name);
        }
    }

    @Override
    public void onAddressDeclared(String name, Set<RoutingType> types) {
        if (!types.isEmpty()) {
            onDefined(DefinitionMapper.of(new AddressSpec(name, types)));
        } else if (isOwner() && !host.isDeleted()) {
            owner.pushDeletion(DefinitionCommand.of(Type.DELETE_ADDRESS, name));
        }
    }

    @Override
    public void onBindingChanged(Binding binding, RoutingTable<QueueProxy> table, boolean exists) {
        if (table.exchange(binding.source()) instanceof Exchange<QueueProxy> source && source.spec().autoDelete()) {
            boundExchanges.add(binding.source());
        }
        if (!exists && !DefinitionMapper.isMirrored(binding)) {
            deleteIfUnbound(binding.source());
        } else if (exists && !DefinitionMapper.isLocal(table, binding.toSpec())) {
            onDefined(DefinitionMapper.of(Type.DECLARE, binding.toSpec()));
        }
    }

    private void deleteIfUnbound(String name) {
        if (host.table().exchange(name) instanceof Exchange<QueueProxy> source && source.spec().autoDelete()
                && !DefinitionMapper.isUsed(source)) {
            loop.atIterationEnd(() -> deleteAutomatically(
                    DefinitionCommand.of(Type.DELETE_EXCHANGE, name).with(DefinitionCommand.IF_UNUSED),
                    () -> host.table().exchange(name) instanceof Exchange<QueueProxy> now
                            && now.spec().equals(source.spec())));
        }
    }
}
