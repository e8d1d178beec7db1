package io.sluicemq.transport;

import static java.util.Objects.requireNonNull;

import io.netty.buffer.ByteBuf;
import io.sluicemq.api.bridge.OutboundConnector;
import io.sluicemq.api.transport.Protocol;
import io.sluicemq.api.transport.ProtocolEngine;
import io.sluicemq.api.transport.TransportConnection;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.option.HostPort;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One client of a {@link ClientRelay}. Each side is read only while the other is writable. The client's input is left
 * unread until a leader accepts the {@link RelayHeader}, so a client that connects during a failover reaches the next
 * leader.
 */
@LoopOwned
final class RelayedConnection implements ProtocolEngine {

    private static final long RETRY_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    private final String node;
    private final TransportConnection client;
    private final OutboundConnector connector;
    private final Protocol refusal;
    private final Consumer<RelayedConnection> onClosed;
    private final Consumer<String> onTimeout;

    /** The current connection or attempt, or null. */
    private @Nullable Upstream upstream;

    private boolean accepted;
    private @Nullable ProtocolEngine refusing;
    /** Null unless the client is waiting for a leader. */
    private Loop.@Nullable Timer timeout;

    private String waitReason = "";

    RelayedConnection(
            String node,
            TransportConnection client,
            OutboundConnector connector,
            Protocol refusal,
            Consumer<RelayedConnection> onClosed,
            Consumer<String> onTimeout) {
        this.node = node;
        this.client = client;
        this.connector = connector;
        this.refusal = refusal;
        this.onClosed = onClosed;
        this.onTimeout = onTimeout;
    }

    /** @param leader null if none is known */
    void follow(ClientRelay.@Nullable Leader leader) {
        if (leader == null) {
            startWaiting("the cluster has no leader");
        } else if (!accepted) {
            connect(leader).awaitLeader("no response");
        } else if (requireNonNull(upstream).leader.node().equals(leader.node())) {
            stopWaiting();
        } else {
            close();
        }
    }

    private Upstream connect(ClientRelay.Leader leader) {
        closeUpstream();
        Upstream attempt = new Upstream(leader);
        upstream = attempt;
        connector.connect(leader.url(), leader.tls(), client.loop(), attempt);
        return attempt;
    }

    private void startWaiting(String reason) {
        waitReason = reason;
        if (timeout == null) {
            // An established client reconnects at once. It must find the port closed, or it would wait here again.
            long margin = accepted ? RETRY_NANOS : 0;
            timeout = client.loop().schedule(TcpListener.MAX_WAIT.toNanos() + margin, () -> {
                onTimeout.accept(waitReason);
                if (accepted) {
                    close();
                } else {
                    onClosed.accept(this);
                    closeUpstream();
                    refusing = refusal.open(client);
                    client.resumeReading();
                }
            });
        }
    }

    private void stopWaiting() {
        if (timeout != null) {
            timeout.cancel();
            timeout = null;
        }
    }

    private void closeUpstream() {
        if (upstream != null && upstream.transport != null) {
            upstream.transport.close();
        }
        upstream = null;
        accepted = false;
    }

    private void close() {
        onClosed.accept(this);
        stopWaiting();
        closeUpstream();
        client.close();
    }

    private static void copy(ByteBuf bytes, TransportConnection from, TransportConnection to) {
        to.out().writeBytes(bytes);
        if (!to.isWritable()) {
            from.pauseReading();
        }
    }

    @Override
    public void input(ByteBuf in) {
        if (accepted) {
            copy(in, client, requireNonNull(upstream).transport());
        } else if (refusing != null) {
            refusing.input(in);
        } else {
            client.pauseReading();
        }
    }

    @Override
    public void writabilityChanged() {
        flushed();
    }

    @Override
    public void flushed() {
        if (accepted && client.isWritable()) {
            requireNonNull(upstream).transport().resumeReading();
        }
    }

    /**
     * A STOMP or MQTT client may send its messages and close the socket before a leader has accepted it. A leader that
     * is not reading must learn of a reset at once, because it would keep delivering.
     */
    @Override
    public boolean peerClosed() {
        return !accepted || requireNonNull(upstream).transport().isWritable();
    }

    @Override
    public void inputEnded() {
        close();
    }

    @Override
    public void closed() {
        close();
    }

    @Override
    public void shutdown(String reason) {
        close();
    }

    /** The connection to one leader. */
    private final class Upstream implements OutboundConnector.ConnectHandler, ProtocolEngine {

        private final ClientRelay.Leader leader;
        private @Nullable TransportConnection transport;

        Upstream(ClientRelay.Leader leader) {
            this.leader = leader;
        }

        TransportConnection transport() {
            return requireNonNull(transport);
        }

        void awaitLeader(String problem) {
            if (upstream == this) {
                startWaiting("leader " + leader.node() + " at "
                        + new HostPort(leader.url().host(), leader.url().port()) + ": " + problem);
            }
        }

        /** Core clients need a long time to recover if their connection closes before its first response. */
        private void retry(String problem) {
            awaitLeader(problem);
            client.loop().schedule(RETRY_NANOS, () -> {
                if (upstream == this) {
                    connect(leader);
                }
            });
        }

        @Override
        public ProtocolEngine onConnected(TransportConnection connected) {
            transport = connected;
            if (upstream == this) {
                var entryPoint = new TransportConnection.EntryPoint(node, client.entryPoint().tls());
                new RelayHeader(client.name(), client.peer(), entryPoint).write(transport.out());
            } else {
                transport.abort();
            }
            return this;
        }

        @Override
        public void onConnectFailed(String reason) {
            retry(reason);
        }

        @Override
        public void input(ByteBuf in) {
            if (accepted) {
                copy(in, transport(), client);
            } else if (in.readByte() == RelayHeader.ACCEPTED) {
                accepted = true;
                stopWaiting();
                client.authenticated(); // the leader now enforces the limits on logins
                client.resumeReading();
            } else {
                awaitLeader("the port is not a forward port");
                closeUpstream();
            }
        }

        @Override
        public void writabilityChanged() {
            flushed();
        }

        @Override
        public void flushed() {
            if (accepted && transport().isWritable()) {
                client.resumeReading();
            }
        }

        @Override
        public void closed() {
            if (upstream == this && accepted) {
                close();
            } else {
                retry(Objects.requireNonNullElse(transport().failure(), "connection closed"));
            }
        }

        @Override
        public void shutdown(String reason) {
            close();
        }
    }
}
