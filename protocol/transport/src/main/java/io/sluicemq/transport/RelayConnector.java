package io.sluicemq.transport;

import static java.util.Objects.requireNonNull;

import io.netty.buffer.ByteBuf;
import io.sluicemq.api.link.LinkTlsConfig;
import io.sluicemq.api.link.LinkUrl;
import io.sluicemq.api.link.OutboundConnector;
import io.sluicemq.api.transport.ProtocolEngine;
import io.sluicemq.api.transport.TransportConnection;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.NodeProtocolVersions;
import io.sluicemq.base.resource.Holder;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Opens one loop's connections to a forward port as streams of a few {@link RelayTrunk}s, so that they need no TCP or TLS
 * handshake.
 */
@LoopOwned
final class RelayConnector implements OutboundConnector {

    /** A follower has half as many loops as an engine, and the streams of a trunk run on the loop that has accepted it. */
    static final int TRUNKS_PER_LOOP = 2;

    private final String node;
    private final TcpConnector connector;
    private final Runnable onQueued;
    private final @Nullable Route[] routes = new Route[TRUNKS_PER_LOOP];
    private int next;

    /** @param node the name of this node */
    RelayConnector(String node, TcpConnector connector, Runnable onQueued) {
        this.onQueued = onQueued;
        this.node = node;
        this.connector = connector;
    }

    @Override
    public void connect(LinkUrl url, LinkTlsConfig tls, Loop loop, ConnectHandler handler) {
        next = (next + 1) % routes.length;
        Route route = routes[next];
        if (route == null || !route.leadsTo(url, tls)) {
            if (route != null) {
                route.end("the connection was replaced");
            }
            route = new Route(url, tls, (NettyLoop) loop);
            routes[next] = route;
            route.start();
        }
        route.add(handler);
    }

    /** One trunk, from the attempt to open it. */
    private final class Route extends ForwardingEngine implements ConnectHandler {

        private final LinkUrl url;
        private final LinkTlsConfig tls;
        private final NettyLoop loop;
        private final ArrayDeque<ConnectHandler> waiting = new ArrayDeque<>();
        private Loop.Timer timer = () -> {};
        private @Nullable NettyConnection socket;
        private @Nullable RelayTrunk trunk;
        /** Null while the route may be used. */
        private @Nullable String failure;

        Route(LinkUrl url, LinkTlsConfig tls, NettyLoop loop) {
            this.url = url;
            this.tls = tls;
            this.loop = loop;
        }

        void start() {
            timer = loop.scheduleTimeout(TcpListener.MAX_WAIT.toNanos(), () -> end("no response"));
            connector.connect(url, tls, loop, this);
        }

        boolean leadsTo(LinkUrl otherUrl, LinkTlsConfig otherTls) {
            return failure == null && (trunk == null || trunk.isUsable()) && url.equals(otherUrl)
                    && tls.equals(otherTls);
        }

        void add(ConnectHandler handler) {
            waiting.add(handler);
            if (waiting.size() == 1) {
                loop.execute(this::serveWaiting);
            }
        }

        private void serveWaiting() {
            loop.jobs(Holder.CLUSTER).run(() -> {
                if ((failure != null || trunk != null) && waiting.poll() instanceof ConnectHandler handler) {
                    loop.failures().runGuarded(() -> serve(handler));
                    return !waiting.isEmpty();
                }
                return false;
            });
        }

        private void serve(ConnectHandler handler) {
            if (trunk != null && trunk.isUsable()) {
                connector.connect(trunk, url, handler);
            } else {
                handler.onConnectFailed(Objects.requireNonNullElse(failure, "connection closed"));
            }
        }

        void end(String reason) {
            if (failure == null) {
                failure = reason;
                timer.cancel();
                if (trunk != null) {
                    trunk.retire();
                } else if (socket != null) {
                    socket.abort();
                }
                loop.execute(this::serveWaiting);
            }
        }

        @Override
        public ProtocolEngine onConnected(TransportConnection connected) {
            socket = (NettyConnection) connected;
            socket.becomeTrunk();
            if (failure == null) {
                new TrunkGreeting(NodeProtocolVersions.CURRENT, node).write(connected.out());
            } else {
                connected.abort();
            }
            return this;
        }

        @Override
        public void onConnectFailed(String reason) {
            end(reason);
        }

        @Override
        protected void handshake(ByteBuf in) {
            try {
                if (TrunkGreeting.read(in) instanceof TrunkGreeting greeting) {
                    NodeProtocolVersions.CURRENT.negotiate("the leader", greeting.versions());
                    timer.cancel();
                    trunk = new RelayTrunk(requireNonNull(socket), loop, connector.budget(), null, onQueued);
                    forwardTo(trunk);
                }
            } catch (IOException e) {
                end(requireNonNull(e.getMessage()));
            }
            serveWaiting();
        }

        @Override
        protected void onHandshakeAborted() {
            end(Objects.requireNonNullElse(requireNonNull(socket).failure(), "connection closed"));
        }
    }
}
