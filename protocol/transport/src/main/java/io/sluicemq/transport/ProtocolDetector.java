package io.sluicemq.transport;

import io.netty.buffer.ByteBuf;
import io.sluicemq.api.transport.Protocol;
import io.sluicemq.api.transport.ProtocolEngine;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.NodeProtocolVersions;
import io.sluicemq.base.NodeProtocolVersions.IncompatiblePeerException;
import java.io.IOException;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Chooses the engine of a {@link NettyConnection} by its first bytes, which a {@link RelayHeader} may precede. */
@LoopOwned
final class ProtocolDetector {

    /** The lines belong to the connection. */
    private static final Logger LOG = LoggerFactory.getLogger(NettyConnection.class);

    /** More than any protocol needs to recognize its header. */
    private static final int MAX_DETECTION_BYTES = 512;

    private final NettyConnection connection;
    private final List<Protocol> protocols;
    private final ListenerConnectionRegistry connections;
    /** Not null while a {@link TrunkGreeting} or, on a stream, a {@link RelayHeader} is expected. */
    private @Nullable Supplier<ProtocolEngine> trunkFactory;
    private @Nullable RelayHeader relay;

    ProtocolDetector(NettyConnection connection, List<Protocol> protocols, ListenerConnectionRegistry connections) {
        this.connection = connection;
        this.protocols = protocols;
        this.connections = connections;
    }

    /** A connection that this broker has opened has no protocols to detect. */
    boolean isOutbound() {
        return protocols.isEmpty();
    }

    /** Returns null unless the connection is relayed or is a trunk. */
    @Nullable
    RelayHeader relay() {
        return relay;
    }

    /** Returns true if a protocol matched and its engine was created. */
    boolean detectProtocol(ByteBuf in) {
        if (trunkFactory != null) {
            readRelayHeader(in, trunkFactory);
            return false; // the relay sends nothing more until the header is acknowledged
        }
        boolean undecided = false;
        for (Protocol protocol : protocols) {
            Protocol.Match match = protocol.match(in);
            if (match == Protocol.Match.YES) {
                if (!ProtocolFilter.admits(connection, protocol, connections.refusedProtocolLog())) {
                    rejectProtocol();
                    return false;
                }
                connection.start(() -> protocol.open(connection));
                LOG.debug("{}: Detected protocol {}", connection.name(), protocol.name());
                return true;
            }
            undecided |= match == Protocol.Match.NEED_MORE;
        }
        if (!undecided || in.readableBytes() > MAX_DETECTION_BYTES) {
            rejectProtocol();
        }
        return false;
    }

    /** @param trunks creates the engine if the connection is a socket, and therefore a {@link RelayTrunk} */
    void expectRelayHeader(Supplier<ProtocolEngine> trunks) {
        trunkFactory = trunks;
    }

    private void readRelayHeader(ByteBuf in, Supplier<ProtocolEngine> trunks) {
        try {
            if (!(connection.channel() instanceof RelayStream)) {
                readTrunkGreeting(in, trunks);
                return;
            }
            RelayHeader header = RelayHeader.read(in);
            if (header != null && header.closed()) {
                connections.forEach(each -> each.onRelayedClientClosed(header));
                connection.close();
            } else if (header != null) {
                trunkFactory = null;
                connection.setOrigin(new ConnectionOrigin(header.connection(), header.client()));
                relay = header;
                connection.out().writeByte(RelayHeader.ACCEPTED);
            }
        } catch (IOException e) {
            LOG.debug("{}: Invalid relay header: {}", connection.name(), e.toString());
            connections.unknownProtocol();
            connection.abort();
        }
    }

    private void readTrunkGreeting(ByteBuf in, Supplier<ProtocolEngine> trunks) throws IOException {
        TrunkGreeting greeting = TrunkGreeting.read(in);
        if (greeting == null) {
            return;
        }
        var response = new TrunkGreeting(NodeProtocolVersions.CURRENT, greeting.node());
        try {
            response.versions().negotiate("the follower", greeting.versions());
        } catch (IncompatiblePeerException e) {
            // The transfer port logs a warning about the same node.
            LOG.debug("{}: {}", connection.name(), e.getMessage());
            response.write(connection.out());
            connection.close();
            return;
        }
        trunkFactory = null;
        relay = RelayHeader.of(connection, greeting.node());
        connection.authenticated();
        connection.start(trunks);
        response.write(connection.out());
    }

    void rejectProtocol() {
        LOG.debug("{}: Unsupported protocol header; closing connection", connection.name());
        connections.unknownProtocol();
        connection.out().writeBytes(ProtocolFilter.supportedHeader(connection.peer().policy(), protocols));
        connection.close();
    }
}
