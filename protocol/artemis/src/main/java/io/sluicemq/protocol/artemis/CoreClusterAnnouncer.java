package io.sluicemq.protocol.artemis;

import io.sluicemq.api.bridge.BridgeUrl;
import io.sluicemq.api.shard.ShardDirectory;
import io.sluicemq.api.transport.TransportConnection;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.artemis.CoreClusterView.Node;
import io.sluicemq.protocol.artemis.codec.PacketType;
import io.sluicemq.protocol.artemis.codec.PacketWriter;
import io.sluicemq.protocol.artemis.message.CoreDialect;
import io.sluicemq.protocol.common.ProtocolContext;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Sends the cluster topology to one connection. With {@code reconnectAttempts}, a client tries only the node that it
 * was connected to and that node's backup, so each node is announced with the next working node as its backup. A shard
 * announces one member for each shard instead (decision 0190).
 */
@LoopOwned
final class CoreClusterAnnouncer {
    /** From this version, the topology carries the server's protocol version. */
    private static final int TOPOLOGY_V4_VERSION = 131;

    private static final int STRING_PARAMETER = 3;
    private static final int REASON_REDIRECT = 0;

    private final CoreConnection connection;
    private final TransportConnection.EntryPoint entryPoint;
    private final CoreClusterView cluster;
    private final ShardDirectory shards;
    private final String brokerId;
    private final int version;
    private final List<Runnable> subscriptions;
    private long eventId;
    private boolean loggedIn;

    /** @param version the protocol version that both sides support */
    CoreClusterAnnouncer(CoreConnection connection, CoreClusterView cluster, ProtocolContext context, int version) {
        this.connection = connection;
        this.entryPoint = connection.transport().entryPoint();
        this.cluster = cluster;
        this.shards = context.shards();
        this.brokerId = context.broker().brokerId();
        this.version = version;
        Runnable listener = () -> connection.loop().execute(this::announce);
        this.subscriptions = List.of(cluster.subscribe(listener), shards.subscribe(listener));
    }

    void announce() {
        String own = entryPoint.node().isEmpty() ? cluster.localNode() : entryPoint.node();
        // A client that uses TLS must never fail over to a plain port.
        List<Node> nodes = cluster.nodes().stream().filter(node -> node.url().tls() || !entryPoint.tls()).toList();
        if (!shards.isEmpty()) {
            announceShards(backupOf(own, nodes));
            return;
        }
        for (Node node : nodes) {
            // New connections rotate among these, so they must be reachable without the client's own TLS settings.
            if (!node.name().equals(own) && node.configured() && !node.url().tls()) {
                send(memberId(node.name()), nextEventId(), node, backupOf(node.name(), nodes));
            }
        }
        // For a node without connectors the client keeps the address that it dialed, which also works behind NAT.
        Node backup = backupOf(own, nodes);
        if (backup == null) {
            send(memberId(own), nextEventId(), null, null);
        } else if (connection.dialect() == CoreDialect.ARTEMIS) {
            send(memberId(own), nextEventId(), null, null);
            send(memberId(own), nextEventId(), null, backup);
        } else {
            // HornetQ applies updates in any order, and takes nothing but a missing backup from an older one. The
            // backup is therefore the older update, and each backup has its own member.
            String member = memberId(own + "-" + backup.url());
            send(member, nextEventId(), null, null);
            if (loggedIn) { // a member that has only a backup fails a concurrent attempt to connect
                send(member, 0, null, backup);
            }
        }
    }

    private String memberId(String node) {
        return node.isEmpty() ? brokerId : brokerId + "-" + node;
    }

    /** @param nextNode the backup in this shard's own cluster, if there is one */
    private void announceShards(@Nullable Node nextNode) {
        List<ShardDirectory.Entry> entries = shards.entries(entryPoint.tls());
        ShardDirectory.Entry self = entries.getFirst();
        List<ShardDirectory.Entry> available = entries.stream()
                .filter(shard -> shard.available() && !shard.urls().isEmpty())
                .toList();
        // New connections rotate among the members, and would lack the client's own TLS settings.
        if (!entryPoint.tls() && !available.isEmpty()) {
            for (int i = 1; i < entries.size(); i++) {
                // Only an HA client removes a member, so an unavailable shard takes the address of another one.
                ShardDirectory.Entry shard = entries.get(i);
                // If all others seem to be down, this shard may be the one that is stopping or cut off.
                boolean replaced = shard.draining() || (!shard.available() && !available.getLast().equals(self));
                ShardDirectory.Entry target = replaced ? available.get(i % available.size()) : shard;
                send(shard.id(), nextEventId(), node(target.urls().getFirst()), backupOf(target, available));
            }
        }
        send(self.id(), nextEventId(), null, null);
        Node backup = nextNode != null && self.available() ? nextNode : backupOf(self, available);
        if (backup != null && !self.available() && !entryPoint.tls()) {
            send(self.id(), nextEventId(), backup, null);
        } else if (backup != null && (loggedIn || connection.dialect() == CoreDialect.ARTEMIS)) {
            // HornetQ applies updates in any order, so the member must have its address by now.
            send(self.id(), nextEventId(), null, backup);
        }
    }

    /** Returns another node of the shard, or else another shard. */
    private static @Nullable Node backupOf(ShardDirectory.Entry shard, List<ShardDirectory.Entry> available) {
        if (shard.available() && shard.urls().size() > 1) {
            return node(shard.urls().get(1));
        }
        return available.stream()
                .filter(other -> !other.id().equals(shard.id()))
                .map(other -> node(other.urls().getFirst()))
                .findFirst()
                .orElse(null);
    }

    private static Node node(BridgeUrl url) {
        return new Node(url.toString(), url, true);
    }

    /**
     * Sends the client of a draining shard to another one, if its version allows that. It would not use its backup,
     * because this shard's port stays open.
     */
    boolean redirect() {
        if (shards.refusal() == null || !isVersion4()) {
            return false;
        }
        Optional<BridgeUrl> target = shards.alternative(entryPoint.tls());
        target.ifPresent(url -> {
            announce();
            PacketWriter out = connection.packet(PacketType.DISCONNECT_V3, CoreConnection.PING_CHANNEL);
            writeConnector(out.nullableSimpleString(brokerId).int8(REASON_REDIRECT).nulls(1), node(url));
            out.end();
        });
        return target.isPresent();
    }

    private boolean isVersion4() {
        return connection.dialect() == CoreDialect.ARTEMIS && version >= TOPOLOGY_V4_VERSION;
    }

    /** Repeats the announcement, because a client can miss its backup while it is still creating the session factory. */
    void onLoggedIn() {
        loggedIn = true;
        if (!cluster.nodes().isEmpty() || !shards.isEmpty()) {
            announce();
        }
    }

    /** The client ignores an update unless its ID exceeds that of the previous one, even from another leader. */
    private long nextEventId() {
        eventId = Math.max(eventId + 1, connection.loop().currentTimeMillis());
        return eventId;
    }

    private static @Nullable Node backupOf(String name, List<Node> nodes) {
        List<Node> others = nodes.stream().filter(node -> !node.name().equals(name)).toList();
        return others.stream()
                .filter(node -> node.name().compareTo(name) > 0)
                .findFirst()
                .orElse(others.isEmpty() ? null : others.getFirst());
    }

    private void send(String member, long id, @Nullable Node primary, @Nullable Node backup) {
        boolean v4 = isVersion4();
        PacketWriter out = connection.packet(
                v4 ? PacketType.CLUSTER_TOPOLOGY_V4 : PacketType.CLUSTER_TOPOLOGY_V2, CoreConnection.PING_CHANNEL);
        out.bool(false).string(member).int64(id);
        writeConnector(out, primary);
        writeConnector(out, backup);
        out.bool(primary == null && backup == null).nulls(1); // whether the client may stop waiting for the topology
        if (v4) {
            // After failoverAttempts, this is the client's only source of the version. It would otherwise send
            // blocking commits in the old format, which looks like an asynchronous commit.
            out.nulls(1).int32(version);
        }
        out.end();
    }

    private void writeConnector(PacketWriter out, @Nullable Node node) {
        out.bool(node != null);
        if (node != null) {
            String root = connection.dialect() == CoreDialect.ARTEMIS ? "org.apache.activemq.artemis" : "org.hornetq";
            out.string(node.name()).string(root + ".core.remoting.impl.netty.NettyConnectorFactory");
            out.int32(node.url().tls() ? 3 : 2);
            out.string("host").int8(STRING_PARAMETER).string(node.url().host());
            out.string("port").int8(STRING_PARAMETER).string(Integer.toString(node.url().port()));
            if (node.url().tls()) {
                out.string(connection.dialect() == CoreDialect.ARTEMIS ? "sslEnabled" : "ssl-enabled");
                out.int8(STRING_PARAMETER).string("true");
            }
        }
    }

    void close() {
        subscriptions.forEach(Runnable::run);
    }
}
