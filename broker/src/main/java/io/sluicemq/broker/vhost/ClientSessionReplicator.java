package io.sluicemq.broker.vhost;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.Completion;
import io.sluicemq.api.shard.ShardList;
import io.sluicemq.api.shard.ShardNetwork;
import io.sluicemq.api.shard.ShardRequestException;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.CrossLoopCallback;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.journal.ArgumentCodec;
import io.sluicemq.broker.journal.SessionRecord.State;
import io.sluicemq.broker.settings.SessionQueues;
import io.sluicemq.broker.vhost.ClientSessionRegistry.Request;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a replica of each persistent session on every shard, so that its client can resume it even if its shard is
 * down. The shard that had the latest connection publishes the changes and runs the timers, and the highest version
 * wins. Before a session opens, its shard <em>claims</em> the client ID from the connected shards, which close their
 * connection and return their state. Owned by the virtual host's home loop.
 */
@LoopOwned
public final class ClientSessionReplicator implements TopologyListener {

    private static final String SERVICE = "client-sessions";
    private static final long CLAIM_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(3);
    private static final int SYNC_BATCH = 64;

    /** A version is the time at which the session was opened, and the number of later changes in the low bits. */
    private static final int CHANGE_BITS = 20;

    /** A request is a list of the virtual host's name, its type and the fields given here. */
    private enum Type {
        /** Client ID, version, user, expiry, closing time and all values. */
        UPDATE,
        /** Client ID, version, the name of a subscription, and its options or null. */
        SUBSCRIPTION,
        /** Client ID and version. */
        END,
        /** Client ID and user. The response is empty, the reason for a refusal, or the fields of an update. */
        CLAIM,
        /** The response follows an update for each session whose latest connection the shard had. */
        SYNC
    }

    private final VirtualHost host;
    private final ClientSessionRegistry registry;
    private final ShardNetwork network;
    private final Loop loop;
    private final Map<String, Request> claims = new HashMap<>();
    private final Set<String> synced = new HashSet<>();
    /** For each shard that is being synchronized, the client IDs that it has not confirmed yet. */
    private final Map<String, Set<String>> unconfirmed = new HashMap<>();
    /** The shared queues to delete, once it is certain that no shard has a session for them. */
    private final Set<String> unused = new LinkedHashSet<>();

    ClientSessionReplicator(VirtualHost host, ClientSessionRegistry registry, ShardNetwork network) {
        this.host = host;
        this.registry = registry;
        this.network = network;
        this.loop = host.home().loop;
    }

    /** @param hosts a live view of the virtual hosts */
    public static void serve(ShardNetwork network, Map<String, VirtualHost> hosts) {
        network.serve(SERVICE, (shard, body) -> {
            List<?> fields = ArgumentCodec.decodeList(body);
            CompletableFuture<List<?>> response = new CompletableFuture<>();
            if (hosts.get((String) fields.get(0)) instanceof VirtualHost host) {
                runOn(host, each -> each.handle(
                        shard, Type.valueOf((String) fields.get(1)), fields.subList(2, fields.size()), response));
            } else {
                response.complete(List.of());
            }
            return response.thenApply(ArgumentCodec::encodeList);
        });
        network.addListener(new ShardNetwork.Listener() {
            @Override
            public void onConnected(String shard) {
                hosts.values().forEach(host -> runOn(host, each -> each.sync(shard)));
            }

            @Override
            public void onDisconnected(String shard) {
                hosts.values().forEach(host -> runOn(host, each -> each.synced.remove(shard)));
            }

            @Override
            public void onListChanged(ShardList list) {
                hosts.values().forEach(host -> runOn(host, ClientSessionReplicator::onListChanged));
            }
        });
    }

    private static void runOn(VirtualHost host, Consumer<ClientSessionReplicator> task) {
        host.home().loop.execute(() -> task.accept(requireNonNull(host.clientSessions().replicator)));
    }

    void start() {
        host.topologyListeners().add(this);
        host.table().queues().forEach(this::onQueueAdded);
        registry.all().forEach(this::markConnected);
        connectedPeers().forEach(this::sync);
        onListChanged();
    }

    private List<String> connectedPeers() {
        return network.list().peers().stream()
                .map(ShardList.Shard::name)
                .filter(name -> network.unavailable(name) == null)
                .toList();
    }

    private static long originOf(String shard) {
        return Integer.toUnsignedLong(shard.hashCode()) + 1;
    }

    /** @param then receives the response, or null if the shard did not answer */
    private void send(String shard, Type type, List<?> fields, Consumer<@Nullable List<?>> then) {
        List<@Nullable Object> request = new ArrayList<>(List.of(host.name(), type.name()));
        request.addAll(fields);
        var _ = network.request(shard, SERVICE, ArgumentCodec.encodeList(request)).whenComplete((body, failure) -> loop
                .execute(() -> then.accept(failure == null ? ArgumentCodec.decodeList(body) : null)));
    }

    /** A shard that misses a change learns of it from a claim, or when it reconnects. */
    private void broadcast(Type type, List<?> fields) {
        connectedPeers().forEach(shard -> send(shard, type, fields, _ -> {}));
    }

    // ---- this shard's changes

    void onChanged(ClientSession session) {
        long opened = session.holder == null ? 0 : loop.currentTimeMillis() << CHANGE_BITS;
        session.setVersion(host.home(), Math.max(session.version + 1, opened), ClientSession.HERE);
        if (session.durable) {
            markConnected(session);
            broadcast(Type.UPDATE, fieldsOf(session));
        }
    }

    private static List<?> fieldsOf(ClientSession session) {
        State state = session.state;
        return List.of(state.clientId(), session.version, state.user(), state.expiryMillis(), state.closedMillis(),
                session.values().toJavaMap());
    }

    void onSubscriptionChanged(ClientSession session, String name) {
        session.setVersion(host.home(), session.version + 1, ClientSession.HERE);
        broadcast(Type.SUBSCRIPTION,
                Arrays.asList(session.state.clientId(), session.version, name, session.values().get(name).getOrNull()));
    }

    void onEnded(ClientSession session) {
        broadcast(Type.END, List.of(session.state.clientId(), session.version));
    }

    /** Opens a session that has no connection on this shard. */
    void claim(Request request) {
        if (claims.put(request.clientId(), request) instanceof Request earlier) {
            earlier.response().failed(loop, inUse(earlier));
        }
        CompletableFuture<@Nullable Void> decided = new CompletableFuture<>();
        Loop.Timer timeout = loop.schedule(CLAIM_TIMEOUT_NANOS, () -> decided.complete(null));
        Completion answered = Completion.of(loop, _ -> decided.complete(null));
        String user = request.owner().principal().id();
        for (String shard : connectedPeers()) {
            answered.addPending();
            send(shard, Type.CLAIM, List.of(request.clientId(), user), response -> {
                if (response != null && response.size() > 1) {
                    onUpdate(shard, response);
                } else if (response != null && response.size() == 1 && !decided.isDone()) {
                    refuse(request, response.getFirst().equals(user) ? inUse(request) : registry.denial(request));
                }
                answered.succeed(loop);
            });
        }
        var _ = decided.thenRun(() -> {
            timeout.cancel();
            loop.execute(() -> onClaimed(request));
        });
        answered.seal();
    }

    private BrokerError inUse(Request request) {
        return new BrokerError.IdentityInUse(request.clientId(), host.name());
    }

    private void refuse(Request request, BrokerError error) {
        if (claims.remove(request.clientId(), request)) {
            request.response().failed(loop, error);
        }
    }

    /** Deletes the queue of a session that is replaced first, so that a refusal leaves the session as it is. */
    private void onClaimed(Request request) {
        Runnable open = () -> {
            if (claims.remove(request.clientId(), request)) {
                registry.openHere(request);
            }
        };
        QueueProxy queue = host.table().queue(SessionQueues.ofClient(request.clientId()));
        if (!request.equals(claims.get(request.clientId())) || queue == null || !queue.isShared()
                || !registry.needsNewSession(request)) {
            open.run();
        } else if (registry.find(request.clientId()) == null && !isSynced()
                && !(request.discard() && request.owner().principal().id().equals(queue.ownership().user()))) {
            refuse(request, new BrokerError.Unavailable("the session is on a shard that does not answer"));
        } else {
            requireNonNull(host.sharedTopology()).deleteQueue(queue, false, false, new CrossLoopCallback<>(loop,
                    Callback.of(_ -> open.run(), error -> {
                        if (error instanceof BrokerError.NotFound) {
                            open.run();
                        } else {
                            refuse(request, error);
                        }
                    })));
        }
    }

    // ---- other shards' requests

    private void handle(String shard, Type type, List<?> fields, CompletableFuture<List<?>> response) {
        ClientSession found = fields.isEmpty() ? null : registry.find((String) fields.getFirst());
        boolean replica = found != null && found.holder == null;
        switch (type) {
            case UPDATE -> onUpdate(shard, fields);
            case SUBSCRIPTION -> {
                if (found != null && replica && found.version + 1 == (Long) fields.get(1)) {
                    Map<String, Long> values = found.values().toJavaMap();
                    values.compute((String) fields.get(2), (_, _) -> (Long) fields.get(3));
                    found.setVersion(host.home(), found.version + 1, originOf(shard));
                    registry.setValues(found, values);
                }
            }
            case END -> {
                if (found != null && replica && found.version <= (Long) fields.get(1)) {
                    registry.remove(found);
                }
            }
            case CLAIM -> onClaim(shard, (String) fields.get(0), (String) fields.get(1), response);
            case SYNC -> sendAll(shard, List.copyOf(registry.all()).iterator(), response);
        }
        if (type != Type.CLAIM && type != Type.SYNC) {
            response.complete(List.of());
        }
    }

    private void onUpdate(String shard, List<?> fields) {
        String clientId = (String) fields.get(0);
        long version = (Long) fields.get(1);
        ClientSession found = registry.find(clientId);
        if (unconfirmed.get(shard) instanceof Set<String> waiting) {
            waiting.remove(clientId);
        }
        if (host.isDeleted() || found != null && found.version >= version) {
            return;
        } else if (found != null && found.holder != null) {
            found.takeOver(() -> onUpdate(shard, fields)); // both shards opened it while they were disconnected
            return;
        }
        State state = new State(found == null ? host.newQueueId() : found.id, host.name(), clientId,
                (String) fields.get(2), (Long) fields.get(3), (Long) fields.get(4));
        Map<String, Long> values = new HashMap<>();
        ((Map<?, ?>) fields.get(5)).forEach((name, value) -> values.put((String) name, (Long) value));
        ClientSession session = registry.storeReplica(state, version, originOf(shard));
        registry.setValues(session, values);
        markConnected(session);
    }

    /** A refusal names the user who has the client ID. Of two simultaneous claims, that of the first shard wins. */
    private void onClaim(String shard, String clientId, String user, CompletableFuture<List<?>> response) {
        if (claims.get(clientId) instanceof Request own) {
            if (network.list().self().compareTo(shard) < 0) {
                response.complete(List.of(own.owner().principal().id()));
                return;
            }
            refuse(own, inUse(own));
        }
        ClientSession found = registry.find(clientId);
        if (found != null && found.holder != null && !found.state.user().equals(user)) {
            response.complete(List.of(found.state.user()));
        } else if (found != null && found.holder != null) {
            found.takeOver(() -> onClaim(shard, clientId, user, response));
        } else {
            if (found != null && found.state.user().equals(user)) {
                markConnected(found.queue, true); // before the client receives its response
            }
            response.complete(found != null && found.origin == ClientSession.HERE ? fieldsOf(found) : List.of());
        }
    }

    // ---- synchronization

    private void sync(String shard) {
        Set<String> waiting = new HashSet<>();
        registry.all().stream()
                .filter(each -> each.origin == originOf(shard))
                .forEach(each -> waiting.add(each.state.clientId()));
        unconfirmed.put(shard, waiting);
        send(shard, Type.SYNC, List.of(), response -> {
            if (unconfirmed.remove(shard, waiting) && response != null) {
                for (String clientId : waiting) {
                    if (registry.find(clientId) instanceof ClientSession gone && gone.origin == originOf(shard)) {
                        registry.remove(gone);
                    }
                }
                synced.add(shard);
                deleteUnused();
            }
        });
    }

    private void sendAll(String shard, Iterator<ClientSession> sessions, CompletableFuture<List<?>> response) {
        Completion batch = Completion.of(loop, error -> {
            if (error != null) {
                response.completeExceptionally(new ShardRequestException("the sessions were not delivered"));
            } else if (sessions.hasNext()) {
                sendAll(shard, sessions, response);
            } else {
                response.complete(List.of());
            }
        });
        for (int sent = 0; sent < SYNC_BATCH && sessions.hasNext();) {
            ClientSession next = sessions.next();
            if (next.durable && next.origin == ClientSession.HERE
                    && next.equals(registry.find(next.state.clientId()))) {
                sent++;
                batch.addPending();
                send(shard, Type.UPDATE, fieldsOf(next), stored -> {
                    if (stored == null) {
                        batch.fail(loop, new BrokerError.Unavailable(shard));
                    } else {
                        batch.succeed(loop);
                    }
                });
            }
        }
        batch.seal();
    }

    private boolean isSynced() {
        return network.list().peers().stream().allMatch(each -> synced.contains(each.name()));
    }

    /** The owner takes over the sessions of a shard that was removed. */
    private void onListChanged() {
        ShardList list = network.list();
        for (ClientSession session : list.isOwner() ? List.copyOf(registry.all()) : List.<ClientSession>of()) {
            if (session.origin != ClientSession.HERE
                    && list.peers().stream().noneMatch(each -> originOf(each.name()) == session.origin)) {
                session.origin = ClientSession.HERE;
                registry.close(session, session.state.expiryMillis(), null);
            }
        }
        for (QueueProxy queue : host.table().queues()) {
            String name = queue.spec().name();
            if (SessionQueues.isRetainedOutbox(name)
                    && list.peers().stream().noneMatch(each -> SessionQueues.retainedFor(each.name()).equals(name))) {
                queue.run(loop, queue.queue()::remove);
            }
        }
        deleteUnused();
    }

    // ---- queues

    /** Deletes a shared queue unless a session or a consumer on any shard uses it. */
    void deleteIfUnused(String queue) {
        if (unused.add(queue) && unused.size() == 1) {
            loop.execute(this::deleteUnused);
        }
    }

    private void deleteUnused() {
        if (unused.isEmpty() || !isSynced()) {
            return;
        }
        for (String name : unused) {
            if (host.table().queue(name) instanceof QueueProxy queue && queue.isShared() && !registry.uses(name)) {
                requireNonNull(host.sharedTopology()).deleteQueue(queue, true, false, new CrossLoopCallback<>(loop,
                        Callback.of(_ -> {}, error -> {
                            if (error instanceof BrokerError.Unavailable) {
                                loop.schedule(CLAIM_TIMEOUT_NANOS, () -> deleteIfUnused(name));
                            }
                        })));
            }
        }
        unused.clear();
    }

    /** A new session's client is connected, and a group's members are not known. */
    @Override
    public void onQueueAdded(QueueProxy queue) {
        if (SessionQueues.isSubscription(queue.spec().name())) {
            markConnected(queue.spec().name(), true);
        }
    }

    private void markConnected(ClientSession session) {
        markConnected(session.queue, session.state.closedMillis() == 0);
    }

    private void markConnected(String name, boolean connected) {
        if (host.table().queue(name) instanceof QueueProxy queue && queue.isShared()) {
            queue.run(loop, () -> queue.queue().expectRemoteConsumer(connected));
        }
    }
}
