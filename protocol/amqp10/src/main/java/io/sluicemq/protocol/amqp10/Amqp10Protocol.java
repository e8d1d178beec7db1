package io.sluicemq.protocol.amqp10;

import io.netty.buffer.ByteBuf;
import io.sluicemq.api.auth.Authenticator;
import io.sluicemq.api.link.LinkUrl;
import io.sluicemq.api.session.Broker;
import io.sluicemq.api.transport.Protocol;
import io.sluicemq.api.transport.ProtocolEngine;
import io.sluicemq.api.transport.TransportConnection;
import io.sluicemq.base.LogRateLimiter;
import io.sluicemq.protocol.amqp10.peer.PeerConnection;
import io.sluicemq.protocol.common.connection.ConnectionLimits;
import io.sluicemq.protocol.common.connection.ConnectionLogger;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The AMQP 1.0 entry point. Callable from any event loop; shared state is in the {@link LinkNameRegistry}. */
public final class Amqp10Protocol implements Protocol {

    public static final String NAME = "AMQP 1.0";

    private static final Logger LOG = LoggerFactory.getLogger(Amqp10Connection.class);

    private final Broker broker;
    private final Authenticator authenticator;
    private final Amqp10Options options;
    private final ConnectionLimits limits;
    private final LinkNameRegistry links;
    private final PeerConnection.Acceptor acceptor;
    private Supplier<List<LinkUrl>> failoverServers = List::of;
    /** Rate-limits log lines caused by peers that have not completed the handshake. */
    private final LogRateLimiter handshakeLogLimiter = new LogRateLimiter(TimeUnit.SECONDS.toNanos(10), 10);

    /** Creates a protocol that also accepts bridges and federations from other brokers. */
    public Amqp10Protocol(
            Broker broker, Authenticator authenticator, Amqp10Options options, PeerConnection.Acceptor acceptor) {
        this(broker, authenticator, options, new LinkNameRegistry(broker), acceptor);
    }

    Amqp10Protocol(
            Broker broker, Authenticator authenticator, Amqp10Options options, LinkNameRegistry links,
            PeerConnection.Acceptor acceptor) {
        this.acceptor = acceptor;
        this.broker = broker;
        this.authenticator = authenticator;
        this.options = options;
        this.limits =
                new ConnectionLimits(options.handshakeTimeout(), options.closeTimeout(), options.maxMessageBytes());
        this.links = links;
    }

    /** Advertises the nodes of a cluster in {@code failover-server-list}. Call before accepting connections. */
    public void setFailoverServers(Supplier<List<LinkUrl>> servers) {
        failoverServers = servers;
    }

    @Override
    public String name() {
        return NAME;
    }

    @Override
    public Match match(ByteBuf firstBytes) {
        return switch (Amqp10ProtocolHeader.peek(firstBytes)) {
            case SASL, AMQP, TLS -> Match.YES;
            case NEED_MORE -> Match.NEED_MORE;
            case OTHER -> Match.NO;
        };
    }

    @Override
    public ProtocolEngine open(TransportConnection transport) {
        ConnectionLogger log = new ConnectionLogger(transport.loop(), transport.name(), handshakeLogLimiter, LOG);
        return new Amqp10Connection(transport, options, links, log, limits,
                connection -> new Amqp10Handshake(connection, transport, broker, authenticator, acceptor,
                        failoverServers));
    }

    /** Starts the handshake on a connection that this broker has opened to another one. */
    public ProtocolEngine initiate(TransportConnection transport, OutboundLogin login, PeerConnection.Handler handler) {
        // The handler logs a failure once, rather than once per attempt.
        ConnectionLogger log = new ConnectionLogger(
                transport.loop(), transport.name(), LOG, (event, format, arguments) -> LOG.debug(format, arguments));
        Amqp10Connection connection = new Amqp10Connection(
                transport, options, links, log, limits,
                created -> new OutboundHandshake(created, broker, login, handler));
        connection.setPeerHandler(handler);
        connection.out().writeBytes(Amqp10ProtocolHeader.SASL_BYTES);
        return connection;
    }

    @Override
    public byte[] protocolHeader() {
        return Amqp10ProtocolHeader.SASL_BYTES.clone();
    }
}
