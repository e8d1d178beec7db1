package io.sluicemq.server;

import io.sluicemq.bridge.shard.ShardMesh;
import io.sluicemq.server.config.ShardsConfig;
import java.util.List;

/** Connects one engine to the other shards. In a cluster, only the leader has one. Thread-safe. */
final class ShardRuntime {

    private final BrokerRuntime runtime;
    private final EngineRuntime engine;
    private final ShardMesh network;
    private volatile ShardsConfig config;

    ShardRuntime(BrokerRuntime runtime, EngineRuntime engine, ShardsConfig config) {
        this.runtime = runtime;
        this.engine = engine;
        this.config = config;
        this.network = new ShardMesh(
                engine.engine().homeLoop(), engine.linkConnector(), config.list(), config.secret(), config.tls(),
                new ShardMesh.Verifier() {});
    }

    /** Registers the services and listeners, and then connects. The engine has no clients yet. */
    void start() {
        engine.engine().joinShards(network);
        applyDataConnections();
        network.start();
    }

    /** Call whenever the virtual hosts or the credentials have changed. */
    synchronized void applyDataConnections() {
        List<String> hosts = List.copyOf(engine.virtualHosts());
        engine.await(_ -> engine.links().applyShards(network, hosts, config.secret(), config.tls()),
                "connecting the shards");
    }

    ShardMesh network() {
        return network;
    }
}
