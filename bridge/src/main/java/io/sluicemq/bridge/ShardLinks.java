package io.sluicemq.bridge;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.bridge.BridgeConfig;
import io.sluicemq.api.bridge.BridgePeerConfig;
import io.sluicemq.api.bridge.BridgePolicy;
import io.sluicemq.api.bridge.BridgeQueueSpec;
import io.sluicemq.api.bridge.BridgeTlsConfig;
import io.sluicemq.api.shard.ShardList;
import io.sluicemq.api.shard.ShardNetwork;
import io.sluicemq.api.topology.TopologyOperations;
import io.sluicemq.base.Loop;
import io.sluicemq.base.SnapshotRef;
import java.time.Duration;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Keeps one data connection to each other partition of a virtual host. The shard whose name sorts first connects.
 * The state belongs to the broker's home loop, except where a method says otherwise.
 */
final class ShardLinks implements ShardNetwork.Listener {

    /** The second hop lets replies reach a broker that is linked to another partition. */
    static final BridgePolicy POLICY = new BridgePolicy(
            BridgePolicy.Mode.SHARD, List.of(), List.of(), List.of(), BridgePolicy.DispatchType.ALWAYS_SYNC, 0, 1000,
            true, 2);

    /** Retries are cheap, because they run only while the control connection is open. */
    static final Duration MAX_RETRY_INTERVAL = Duration.ofSeconds(1);

    /** @param partitions the shards of each partitioned virtual host that this shard serves */
    record Settings(Map<String, List<String>> partitions, String secret, BridgeTlsConfig tls) {

        boolean leadsToRemovedPartition(String virtualHost, TopologyOperations.QueueSpec queue) {
            String link = requireNonNull(BridgeQueueSpec.linkOf(queue));
            return BridgeEntry.isShardKey(link) && partitions.get(virtualHost) instanceof List<String> shards
                    && !shards.contains(BridgeEntry.nameOf(link));
        }
    }

    private record QueueKey(String virtualHost, String name) {}

    private final BridgeEngine engine;
    private final Loop home;
    private final SnapshotRef<@Nullable ShardNetwork> network = new SnapshotRef<>(null);
    private final Map<BridgeConfig, PeerDialer> dialers = new LinkedHashMap<>();
    private final Set<PartitionRoutes> connections = new LinkedHashSet<>();
    /** The queues whose drain has found a full target, so that all shards take their messages. */
    private final SnapshotRef<Set<QueueKey>> spreadQueues = new SnapshotRef<>(Set.of());
    private final SnapshotRef<Settings> settings =
            new SnapshotRef<>(new Settings(Map.of(), "", BridgeTlsConfig.DEFAULT));
    private @Nullable ShardList previous;
    private boolean stopped;

    ShardLinks(BridgeEngine engine, Loop home) {
        this.engine = engine;
        this.home = home;
    }

    /** May be called from any thread, but not concurrently. */
    void join(ShardNetwork joined) {
        if (network.get() == null) {
            network.publish(joined);
            joined.addListener(this);
        }
    }

    void apply(Settings next) {
        settings.publish(next);
        update();
    }

    void stop() {
        stopped = true;
    }

    Collection<PeerDialer> dialers() {
        return dialers.values();
    }

    @Override
    public void onConnected(String shard) {
        update();
    }

    @Override
    public void onDisconnected(String shard) {
        update();
    }

    @Override
    public void onListChanged(ShardList list) {
        update();
    }

    private void update() {
        if (stopped) {
            return;
        }
        ShardList list = list();
        updateDialers(list);
        boolean draining = list.isDraining(list.self());
        if (!draining) {
            spreadQueues.publish(Set.of());
        }
        boolean changed = !list.equals(previous);
        if (changed && previous != null) {
            releaseRemoved(previous, list);
        }
        previous = list;
        for (PartitionRoutes each : connections) {
            String reason = network().unavailable(each.shard());
            if (reason != null) {
                each.loop().execute(() -> each.disconnect(reason));
            } else if (changed || draining) {
                each.loop().execute(each::announceAll);
            }
        }
    }

    private void updateDialers(ShardList list) {
        Set<BridgeConfig> wanted = new LinkedHashSet<>();
        for (ShardList.Shard peer : list.peers()) {
            if (list.self().compareTo(peer.name()) < 0 && network().unavailable(peer.name()) == null) {
                settings.get().partitions().keySet().stream()
                        .filter(host -> hasPartition(peer.name(), host))
                        .forEach(host -> wanted.add(configOf(peer, host)));
            }
        }
        for (PeerDialer dialer : List.copyOf(dialers.values())) {
            if (!wanted.remove(dialer.config())) {
                dialers.remove(dialer.config());
                dialer.loop().execute(() -> {
                    var _ = dialer.stop(false);
                });
            }
        }
        for (BridgeConfig config : wanted) {
            PeerDialer dialer = engine.newDialer(config);
            dialers.put(config, dialer);
            dialer.loop().execute(() -> {
                var _ = dialer.start();
            });
        }
    }

    private BridgeConfig configOf(ShardList.Shard peer, String virtualHost) {
        BridgePeerConfig login = new BridgePeerConfig(
                peer.urls(), ShardNetwork.USER, settings.get().secret(), settings.get().tls(), virtualHost, null,
                MAX_RETRY_INTERVAL);
        return new BridgeConfig(peer.name(), virtualHost, login, POLICY, null);
    }

    /** A removed shard will never report which messages it has stored. */
    private void releaseRemoved(ShardList before, ShardList now) {
        if (before.peers().stream().anyMatch(each -> now.find(each.name()).isEmpty())) {
            var _ = engine.inDoubt().release(
                    each -> BridgeEntry.isShardKey(each.link()) && now.find(BridgeEntry.nameOf(each.link())).isEmpty(),
                    "the shard was removed");
        }
    }

    // ---- callable from any loop

    private ShardNetwork network() {
        return requireNonNull(network.get());
    }

    ShardList list() {
        return network().list();
    }

    private boolean hasPartition(String shard, String virtualHost) {
        return settings.get().partitions().getOrDefault(virtualHost, List.of()).contains(shard);
    }

    /** Returns why a data connection that claims to come from a shard is refused, or null. */
    @Nullable
    String refusal(String shard, UserPrincipal user) {
        if (network.get() == null || !user.name().equals(ShardNetwork.USER)) {
            return "only another shard may open a data connection";
        }
        return network().unavailable(shard);
    }

    void onOpened(PartitionRoutes connection) {
        home.execute(() -> {
            connections.add(connection);
            String reason = network().unavailable(connection.shard());
            connection.loop().execute(reason == null ? connection::announceAll : () -> connection.disconnect(reason));
        });
    }

    void onClosed(PartitionRoutes connection) {
        home.execute(() -> connections.remove(connection));
    }

    /**
     * Lets a newer connection resolve the messages that a closed one has left in doubt. They are known only once its
     * links are released, which a slow disk can delay until the newer connection has opened.
     */
    void onReleased(String shard) {
        home.execute(() -> connections.stream()
                .filter(each -> each.shard().equals(shard))
                .forEach(each -> each.loop().execute(each::resolveInDoubt)));
    }

    /**
     * Returns how this shard offers a queue's messages to a peer. A draining shard gives all messages of a queue to one
     * peer, which keeps their order, unless that peer is full.
     */
    PartitionRoutes.Offer offerTo(String peer, String virtualHost, String queue) {
        ShardList list = list();
        if (list.isDraining(peer)) {
            return PartitionRoutes.Offer.NONE;
        } else if (!list.isDraining(list.self())) {
            return PartitionRoutes.Offer.ON_DEMAND;
        }
        List<String> targets = list.peers().stream()
                .filter(each -> !each.draining() && network().unavailable(each.name()) == null)
                .map(ShardList.Shard::name)
                .filter(shard -> hasPartition(shard, virtualHost))
                .toList();
        boolean chosen = spreadQueues.get().contains(new QueueKey(virtualHost, queue))
                || !targets.isEmpty() && targets.get(Math.floorMod(queue.hashCode(), targets.size())).equals(peer);
        return chosen ? PartitionRoutes.Offer.DRAIN : PartitionRoutes.Offer.NONE;
    }

    /** Called while a peer has no capacity for the messages of a queue. */
    void onTargetFull(String virtualHost, String queue) {
        QueueKey key = new QueueKey(virtualHost, queue);
        if (list().isDraining(list().self()) && !spreadQueues.get().contains(key)) {
            home.execute(() -> {
                Set<QueueKey> all = new HashSet<>(spreadQueues.get());
                if (all.add(key)) {
                    spreadQueues.publish(all);
                    connections.forEach(each -> each.loop().execute(() -> each.announce(queue)));
                }
            });
        }
    }
}
