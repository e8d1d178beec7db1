package io.sluicemq.server;

import io.sluicemq.server.config.ShardsConfig;
import io.sluicemq.shard.control.ShardMesh;
import java.util.List;
import java.util.Map;

/** Connects one engine to the other shards. In a cluster, only the leader has one. Thread-safe. */
final class ShardRuntime {

    private final BrokerRuntime runtime;
    private final EngineRuntime engine;
    private final ShardReplicator replicator;
    private final ShardMesh network;
    private final ShardChanges changes;
    private volatile ShardsConfig config;

    ShardRuntime(BrokerRuntime runtime, EngineRuntime engine, ShardsConfig config) {
        this.runtime = runtime;
        this.engine = engine;
        this.config = config;
        this.replicator = new ShardReplicator(runtime, engine, config.list());
        this.network = new ShardMesh(engine.engine().homeLoop(), engine.linkConnector(), replicator.state().list(),
                config.secret(), config.tls(), replicator);
        this.changes = new ShardChanges(runtime, replicator, network);
    }

    /** Registers the services and listeners, and then connects. The engine has no clients yet. */
    void start() {
        runtime.shardTunnel().register(network);
        engine.engine().joinShards(network);
        applyDataConnections();
        replicator.start(network);
        changes.warnIfDifferent(config.list());
        network.start();
    }

    void stop() {
        network.stop();
        replicator.stop();
    }

    /** Applies a reloaded section, and adds the changed keys to {@code applied}. */
    void reload(ShardsConfig next, List<String> applied) {
        changes.reload(next.list(), applied);
        config = next;
        network.setCredentials(next.secret(), next.tls());
        applyDataConnections();
    }

    ShardReplicator replicator() {
        return replicator;
    }

    ShardChanges membership() {
        return changes;
    }

    /** Call whenever the virtual hosts or the credentials have changed. */
    synchronized void applyDataConnections() {
        List<String> hosts = List.copyOf(engine.virtualHosts());
        engine.await(_ -> engine.links().applyShards(network, Map.of(), config.secret(), config.tls()),
                "connecting the shards");
    }

    ShardMesh network() {
        return network;
    }
}
