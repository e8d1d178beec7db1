package io.sluicemq.server;

import io.sluicemq.api.bridge.BridgeUrl;
import io.sluicemq.api.transport.Protocol;
import io.sluicemq.cluster.ClusterOptions;
import io.sluicemq.protocol.amqp10.Amqp10Provider;
import io.sluicemq.protocol.amqp10.Amqp10Redirect;
import io.sluicemq.server.config.ClusterConfig;
import io.sluicemq.transport.ClientRelay;
import io.sluicemq.transport.ListenerService;
import io.sluicemq.transport.NettyLoopGroup;
import io.sluicemq.transport.TcpConnector;
import io.sluicemq.transport.TcpListener;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Directs a cluster node's new connections to its engine or, on a follower, to the leader. They wait while neither is
 * available. Thread-safe; no method blocks.
 */
final class ClientRouter {

    private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(1);

    private final List<TcpListener> listeners;
    private final TcpListener forwardPort;
    private final TcpConnector connector;
    private final ClientRelay relay;
    /** Has no entry for the forward port: nodes that disagree about the leader must not forward in a cycle. */
    private final Map<TcpListener, ListenerService> followerServices = new HashMap<>();

    private final Map<TcpListener, ListenerService> engineServices = new HashMap<>();
    private volatile ClusterConfig config;
    private volatile @Nullable String leader;
    private boolean closed;

    ClientRouter(BrokerRuntime runtime, ClusterConfig config, NettyLoopGroup loops, TcpListener forwardPort) {
        this.config = config;
        this.listeners = List.copyOf(runtime.listeners().values());
        this.forwardPort = forwardPort;
        this.connector = new TcpConnector(loops, runtime.config().limits().handshakeTimeout());
        this.relay = new ClientRelay(loops.all(), connector);
        Protocol protocol = switch (config.followerClients()) {
            case FORWARD -> relay;
            case REDIRECT -> new Amqp10Redirect(
                    loops.get(0),
                    runtime.users().authenticator(),
                    Amqp10Provider.options(ProtocolFactory.settingsOf(runtime.config(), Set.of())),
                    () -> Optional.ofNullable(leader).map(this.config.clientUris()::get));
        };
        listeners.forEach(each -> followerServices.put(each, each.newService(loops, List.of(protocol), false)));
    }

    /** Whether another node is known to lead. */
    boolean isFollower() {
        String current = leader;
        return current != null && !current.equals(config.options().node());
    }

    /** @param node null if no leader is known */
    synchronized void setLeader(@Nullable String node) {
        leader = node;
        if (!closed) {
            relay.setLeader(relayTarget());
            route();
        }
    }

    private ClientRelay.@Nullable Leader relayTarget() {
        String node = leader;
        ClusterOptions.NodeAddress address = node == null ? null : config.options().nodes().get(node);
        if (node == null || address == null) {
            return null;
        }
        BridgeUrl url = new BridgeUrl(config.serverTls() != null, address.host(), address.forwardPort());
        return new ClientRelay.Leader(node, url, config.clientTls());
    }

    synchronized void reload(ClusterConfig next) {
        config = next;
        if (next.serverTls() != null) {
            forwardPort.tls(next.serverTls());
        }
        setLeader(leader);
    }

    synchronized void serve(EngineRuntime engine) {
        engine.links().protocol().setFailoverServers(() -> List.copyOf(config.clientUris().values()));
        listeners.forEach(each -> engineServices.put(each, each.newService(engine.loops(), engine.protocols(), false)));
        engineServices.put(forwardPort, forwardPort.newService(engine.loops(), engine.protocols(), true));
        route();
    }

    /** Closes the engine's clients, and aborts those that are still open after the timeout. */
    synchronized List<CompletableFuture<Void>> stopServing(String reason, Duration timeout) {
        List<ListenerService> services = List.copyOf(engineServices.values());
        engineServices.clear();
        route();
        return services.stream().map(each -> each.stop(reason, timeout)).toList();
    }

    private void route() {
        if (!closed) {
            Map<TcpListener, ListenerService> services = isFollower() ? followerServices : engineServices;
            listeners.forEach(each -> each.route(services.get(each)));
            forwardPort.route(services.get(forwardPort));
        }
    }

    /** Starts to close the forwarded connections. The event loops may be closed afterwards. */
    synchronized void close(String reason) {
        closed = true;
        connector.stop(reason, CLOSE_TIMEOUT);
    }
}
