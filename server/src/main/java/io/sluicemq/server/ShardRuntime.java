package io.sluicemq.server;

import io.sluicemq.api.admin.TopologyDeclarations;
import io.sluicemq.api.bridge.BridgeConfig;
import io.sluicemq.api.placement.VirtualHostCopy;
import io.sluicemq.api.placement.VirtualHostStore;
import io.sluicemq.api.shard.Placement;
import io.sluicemq.api.shard.PlacementRequest;
import io.sluicemq.api.shard.ShardUnavailableException;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.server.config.ShardsConfig;
import io.sluicemq.server.config.declaration.DeclaredTopology;
import io.sluicemq.shard.ShardNode;
import io.sluicemq.shard.catalog.Catalog;
import io.sluicemq.shard.catalog.CatalogDirectory;
import io.sluicemq.shard.catalog.CatalogReplica;
import io.sluicemq.shard.catalog.LocalShard;
import io.sluicemq.shard.control.ShardMesh;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.node.ObjectNode;

/**
 * Stores the catalog of one engine and puts it into effect. In a cluster, only the leader has one. Thread-safe. The
 * catalog's own thread takes no lock of the settings or users, because their holders wait for it.
 */
final class ShardRuntime implements CatalogReplica.Host {

    private static final String RELOAD_SERVICE = "reload";

    private final BrokerRuntime runtime;
    private final EngineRuntime engine;
    private final ExecutorService applier = ShardNode.serialExecutor("sluicemq-shard");
    private final VirtualHostStore virtualHosts;
    private final ShardNode node;
    private final Object storeLock = new Object();
    private volatile ShardsConfig config;
    private volatile boolean stopped;
    /** The declarations that have been applied to the served virtual hosts. Used only by the applier. */
    private List<TopologyDeclarations> declared = List.of();

    ShardRuntime(BrokerRuntime runtime, EngineRuntime engine, ShardsConfig config) {
        this.runtime = runtime;
        this.engine = engine;
        this.config = config;
        this.virtualHosts = engine.engine().virtualHostStore(ShardRuntime::startThread);
        this.node = new ShardNode(runtime.settings().documents().openShard(config.list()), this,
                engine.engine().homeLoop(), engine.linkConnector(), config.secret(), config.tls());
    }

    private static void startThread(Runnable task) {
        Thread.ofVirtual().name("sluicemq-shard-task").start(task);
    }

    /** Registers the services and listeners, and then connects. The engine has no clients yet. */
    void start() {
        runtime.shardTunnel().register(network());
        network().serve(RELOAD_SERVICE, (_, body) -> CompletableFuture.supplyAsync(
                () -> ApiJson.bytes(runtime.settings().reconfigure(ApiJson.read(body))), ShardRuntime::startThread));
        engine.engine().joinShards(network());
        // Clients follow the applied state, so they find the declarations of a new virtual host.
        engine.startHandover(
                new CatalogDirectory(() -> Objects.requireNonNullElse(catalog().applied(), catalog().state()),
                        network()),
                network(), runtime.users().authenticator(), () -> config);
        node.warnIfDifferent(config.list());
        node.start();
    }

    /** No later task may write to the data directory. */
    void stop() {
        synchronized (storeLock) {
            stopped = true;
        }
        node.stop();
        applier.shutdown();
    }

    private void requireRunning() {
        if (stopped) {
            throw new ShardUnavailableException("shard " + config.list().self() + " is stopping", null);
        }
    }

    ShardNode node() {
        return node;
    }

    CatalogReplica catalog() {
        return node.catalog();
    }

    ShardMesh network() {
        return node.network();
    }

    /** Applies a reloaded section, and adds the changed keys to {@code applied}. */
    void reload(ShardsConfig next, List<String> applied) {
        node.reloadMembers(next.list(), applied);
        node.warnIfDifferent(next.list());
        config = next;
        network().setCredentials(next.secret(), next.tls());
        next.placements().forEach((name, request) -> {
            if (catalog().placements().get(name) instanceof Placement placement && !request.isMetBy(placement)) {
                applied.add("shards.placements (not applied: vhost '" + name + "' is already on " + placement.shards()
                        + ")");
            }
        });
    }

    /** Sends a request of {@link SharedSettings#reconfigure(ObjectNode)} to the catalog shard. */
    ObjectNode reconfigureCatalogShard(ObjectNode request) {
        node.requireAvailable();
        return ApiJson.read(node.await(
                network().request(catalog().state().catalog().shard(), RELOAD_SERVICE, ApiJson.bytes(request))));
    }

    /** Places the virtual hosts that have no placement: first those for which the operator has chosen. */
    Catalog place(Catalog current, List<String> names, Map<String, PlacementRequest> requested) {
        Map<String, PlacementRequest> requests = new HashMap<>(config.placements());
        requests.putAll(requested);
        Catalog next = current;
        for (String name : names.stream().sorted(Comparator.comparing(each -> !requests.containsKey(each))).toList()) {
            next = next.place(name, requests.getOrDefault(name, PlacementRequest.ANY),
                    shard -> network().unavailable(shard) == null);
        }
        return next;
    }

    @Override
    public Catalog initialize(Catalog empty) {
        return place(empty, runtime.effectiveConfig().virtualHosts(), Map.of())
                .withSettings(runtime.settings().sharedText())
                .withUsers(runtime.users().storedText().orElse(""));
    }

    @Override
    public void store(LocalShard state) {
        synchronized (storeLock) {
            requireRunning();
            runtime.settings().documents().put(LocalShard.FILE, state.text());
        }
    }

    @Override
    public Map<String, VirtualHostCopy> copies() {
        return virtualHosts.copies();
    }

    @Override
    public Map<String, List<String>> links() {
        return engine.configuredLinks().stream().collect(Collectors.groupingBy(
                BridgeConfig::virtualHost, Collectors.mapping(BridgeConfig::name, Collectors.toList())));
    }

    @Override
    public CompletableFuture<?> apply(LocalShard state) {
        return CompletableFuture.runAsync(() -> {
            engine.await(each -> each.serveOnly(this::refusal), "closing connections");
            engine.await(_ -> network().setList(state.list()), "applying the list of shards");
            if (state.joined()) {
                runtime.settings().adopt(() -> {
                    requireRunning();
                    return catalog().state().catalog();
                });
                applyCopies(state);
                declare();
            }
            engine.refreshLinks();
            runtime.settings().documents().putReadiness(state.notReadyReasons());
        }, applier);
    }

    /** The engine reports a virtual host that exists nowhere as a single broker does. */
    private @Nullable String refusal(String virtualHost) {
        LocalShard state = catalog().state();
        return state.catalog().placements().containsKey(virtualHost)
                || engine.engine().virtualHosts().contains(virtualHost) ? state.refusal(virtualHost) : state.refusal();
    }

    private void applyCopies(LocalShard state) {
        for (String name : state.deleted()) {
            if (Objects.equals(copies().get(name), state.copies().get(name))) { // a move may have replaced the copy
                engine.await(_ -> virtualHosts.delete(name), "deleting a virtual host");
            }
        }
        state.pending().forEach((name, epoch) -> {
            if (copies().get(name) instanceof VirtualHostCopy old && old.state() == VirtualHostCopy.State.PARTIAL) {
                engine.await(_ -> virtualHosts.delete(name), "deleting an incomplete virtual host");
            }
            runtime.settings().createVirtualHost(engine, name);
            engine.await(_ -> virtualHosts.activate(name, epoch), "placing a virtual host");
        });
    }

    private void declare() {
        List<DeclaredTopology> wanted = runtime.effectiveConfig().declarations().stream()
                .filter(each -> servesAlone(each.resources().virtualHost())).toList();
        engine.declare(wanted.stream().filter(each -> !declared.contains(each.resources())).toList());
        declared = wanted.stream().map(DeclaredTopology::resources).toList();
    }

    /** Whether this shard serves the virtual host, and it is not partitioned. */
    boolean servesAlone(String virtualHost) {
        return servedPlacement(virtualHost).filter(each -> !each.partitioned()).isPresent();
    }

    /** Whether the bridges and federations of the virtual host run on this shard. */
    boolean runsLinksOf(String virtualHost) {
        return servedPlacement(virtualHost).filter(each -> each.shard().equals(config.list().self())).isPresent();
    }

    private Optional<Placement> servedPlacement(String virtualHost) {
        LocalShard state = catalog().state();
        return Optional.ofNullable(state.catalog().placements().get(virtualHost))
                .filter(_ -> state.refusal(virtualHost) == null);
    }
}
