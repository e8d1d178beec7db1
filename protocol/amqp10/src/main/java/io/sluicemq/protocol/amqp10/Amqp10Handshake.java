package io.sluicemq.protocol.amqp10;

import io.netty.buffer.ByteBuf;
import io.sluicemq.api.BrokerError;
import io.sluicemq.api.auth.Authenticator;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.link.LinkUrl;
import io.sluicemq.api.session.Broker;
import io.sluicemq.api.transport.ConnectionHandover;
import io.sluicemq.api.transport.TransportConnection;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.option.HostPort;
import io.sluicemq.protocol.amqp10.codec.Amqp10Exception;
import io.sluicemq.protocol.amqp10.codec.Amqp10FrameReader;
import io.sluicemq.protocol.amqp10.peer.PeerConnection;
import io.sluicemq.protocol.amqp10.terminus.Amqp10Error;
import io.sluicemq.protocol.common.connection.LoginSequence;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.apache.qpid.protonj2.buffer.ProtonBuffer;
import org.apache.qpid.protonj2.buffer.impl.ProtonByteArrayBufferAllocator;
import org.apache.qpid.protonj2.types.Symbol;
import org.apache.qpid.protonj2.types.security.SaslChallenge;
import org.apache.qpid.protonj2.types.security.SaslCode;
import org.apache.qpid.protonj2.types.security.SaslInit;
import org.apache.qpid.protonj2.types.security.SaslMechanisms;
import org.apache.qpid.protonj2.types.security.SaslOutcome;
import org.apache.qpid.protonj2.types.security.SaslPerformative;
import org.apache.qpid.protonj2.types.security.SaslResponse;
import org.apache.qpid.protonj2.types.transport.AmqpError;
import org.apache.qpid.protonj2.types.transport.Close;
import org.apache.qpid.protonj2.types.transport.ConnectionError;
import org.apache.qpid.protonj2.types.transport.ErrorCondition;
import org.apache.qpid.protonj2.types.transport.Open;
import org.jspecify.annotations.Nullable;

/**
 * Establishes a connection: protocol headers, SASL (part 5, §5.3), open frames (part 2, §2.4.1) and virtual host
 * selection. Reading pauses during asynchronous requests; results that arrive after {@link #stop} are ignored.
 */
@LoopOwned
final class Amqp10Handshake implements ConnectionHandshake {

    /** The frame size limit before negotiation. Tokens and long passwords exceed the 512 bytes of §5.3.1. */
    static final int FRAME_MAX = 16 * 1024;

    /** A shorter idle timeout would flood the connection with heartbeats. */
    private static final long MIN_IDLE_MILLIS = 100;

    /** Enables property filters and token renewal. Later versions imply SQL filters and direct reply-to over AMQP 1.0. */
    private static final String RABBITMQ_FEATURE_LEVEL = "4.1.0";

    /** Enough for an open frame that lists a cluster's nodes by their longest possible host names. */
    private static final int MIN_FRAME_FOR_SERVER_LIST = 4096;

    /** The share of the frame for each advertised server, whose host name has at most 253 characters. */
    private static final int SERVER_BYTES = 400;

    private static final Symbol FAILOVER_SERVER_LIST = Symbol.valueOf("failover-server-list");

    private static final String VIRTUAL_HOST_PREFIX = "vhost:";
    private static final String DEFAULT_VIRTUAL_HOST = "/";
    private static final Symbol SOLE_CONNECTION = Symbol.valueOf("sole-connection-for-container");
    static final Symbol ESTABLISHMENT_FAILED = Symbol.valueOf("amqp:connection-establishment-failed");
    private static final Symbol INVALID_FIELD_INFO = Symbol.valueOf("invalid-field");
    private static final Symbol CONTAINER_ID = Symbol.valueOf("container-id");
    private static final List<Symbol> CAPABILITIES = List.of(
            SOLE_CONNECTION,
            Symbol.valueOf("DELAYED_DELIVERY"),
            Symbol.valueOf("ANONYMOUS-RELAY"),
            Symbol.valueOf("SHARED-SUBS"));

    private enum Step {
        HEADER,
        SASL_INIT,
        SASL_RESPONSE,
        AUTHENTICATING,
        AMQP_HEADER,
        OPENING,
        CONNECTING,
        DONE
    }

    private final Amqp10Connection connection;
    private final TransportConnection transport;
    private final LoginSequence login;
    private final Amqp10Options options;
    private final PeerConnection.Acceptor acceptor;
    private final Supplier<List<LinkUrl>> failoverServers;
    private Step step = Step.HEADER;
    private boolean headerSent;
    private boolean openSent;

    Amqp10Handshake(
            Amqp10Connection connection, TransportConnection transport, Broker broker, Authenticator authenticator,
            PeerConnection.Acceptor acceptor, Supplier<List<LinkUrl>> failoverServers) {
        this.failoverServers = failoverServers;
        this.acceptor = acceptor;
        this.connection = connection;
        this.transport = transport;
        this.login = new LoginSequence(connection, broker, authenticator);
        this.options = connection.options();
    }

    @Override
    public UserPrincipal user() {
        return login.user();
    }

    @Override
    public void renew(byte[] secret, Runnable done, Consumer<BrokerError> failed) {
        login.renew(secret, done, failed);
    }

    @Override
    public boolean awaitsHeader() {
        return step == Step.HEADER || step == Step.AMQP_HEADER;
    }

    @Override
    public boolean inSasl() {
        return step == Step.SASL_INIT || step == Step.SASL_RESPONSE || step == Step.AUTHENTICATING;
    }

    /** Returns whether the peer's open frame is being processed. */
    @Override
    public boolean connecting() {
        return step == Step.CONNECTING;
    }

    @Override
    public void stop() {
        step = Step.DONE;
    }

    // ---- headers

    /** Reads the protocol header, if complete. If it is unsupported, sends a supported one and closes (§2.2). */
    @Override
    public void header(ByteBuf in) {
        Amqp10ProtocolHeader found = Amqp10ProtocolHeader.peek(in);
        if (found == Amqp10ProtocolHeader.NEED_MORE) {
            return;
        }
        boolean first = step == Step.HEADER;
        // Another shard replays only the last header, as if the client had skipped SASL.
        connection.retainFrame(0, in, in.readerIndex(),
                Math.min(in.writerIndex(), in.readerIndex() + Amqp10ProtocolHeader.LENGTH));
        if (found == Amqp10ProtocolHeader.SASL && first) {
            in.skipBytes(Amqp10ProtocolHeader.LENGTH);
            connection.out().writeBytes(Amqp10ProtocolHeader.SASL_BYTES);
            connection.performatives().writeSasl(connection.out(), mechanisms());
            step = Step.SASL_INIT;
        } else if (found == Amqp10ProtocolHeader.AMQP && !first) {
            in.skipBytes(Amqp10ProtocolHeader.LENGTH);
            sendHeader();
            step = Step.OPENING;
        } else if (found == Amqp10ProtocolHeader.AMQP
                && (login.replayed() != null || login.mechanisms().contains("ANONYMOUS"))) {
            in.skipBytes(Amqp10ProtocolHeader.LENGTH);
            sendHeader();
            step = Step.AUTHENTICATING;
            login.begin("ANONYMOUS", new byte[0], new SaslListener());
        } else {
            in.skipBytes(in.readableBytes());
            connection.out().writeBytes(first ? Amqp10ProtocolHeader.SASL_BYTES : Amqp10ProtocolHeader.AMQP_BYTES);
            connection.close();
        }
    }

    private void sendHeader() {
        connection.out().writeBytes(Amqp10ProtocolHeader.AMQP_BYTES);
        headerSent = true;
    }

    // ---- SASL

    private SaslMechanisms mechanisms() {
        Symbol[] offered = login.mechanisms().stream()
                .filter(name -> !name.equals("AMQPLAIN"))
                .map(Symbol::valueOf)
                .toArray(Symbol[]::new);
        return new SaslMechanisms().setSaslServerMechanisms(offered);
    }

    @Override
    public void sasl(SaslPerformative performative) throws Amqp10Exception {
        switch (performative) {
            case SaslInit init when step == Step.SASL_INIT -> {
                step = Step.AUTHENTICATING;
                byte[] response = init.getInitialResponse() == null ? null : bytes(init.getInitialResponse());
                login.begin(init.getMechanism().toString(), response, new SaslListener());
            }
            case SaslResponse response when step == Step.SASL_RESPONSE -> {
                step = Step.AUTHENTICATING;
                login.respond(bytes(response.getResponse()));
            }
            default -> throw Amqp10Exception.connection(AmqpError.ILLEGAL_STATE, "SASL frame received out of sequence");
        }
    }

    static byte[] bytes(@Nullable ProtonBuffer buffer) {
        if (buffer == null) {
            return new byte[0];
        }
        byte[] copy = new byte[buffer.getReadableBytes()];
        buffer.copyInto(buffer.getReadOffset(), copy, 0, copy.length);
        return copy;
    }

    /** A client that skips SASL has already exchanged the AMQP headers, and receives no SASL outcome. */
    private final class SaslListener implements LoginSequence.Listener {

        @Override
        public boolean outcomeCarriesData() {
            return true;
        }

        @Override
        public void onChallenge(byte[] challenge) {
            connection.performatives().writeSasl(connection.out(), new SaslChallenge().setChallenge(wrap(challenge)));
            step = Step.SASL_RESPONSE;
        }

        @Override
        public void onAuthenticated(byte @Nullable [] additionalData) {
            if (!headerSent) {
                SaslOutcome frame = new SaslOutcome().setCode(SaslCode.OK);
                if (additionalData != null) {
                    frame.setAdditionalData(wrap(additionalData));
                }
                connection.performatives().writeSasl(connection.out(), frame);
            }
            connection.setMaxFrameBytes(options.frameMax());
            step = headerSent ? Step.OPENING : Step.AMQP_HEADER;
        }

        @Override
        public void onRefused(BrokerError error) {
            if (headerSent) {
                refuse(Amqp10Error.of(error).toCondition());
            } else {
                SaslCode code = error instanceof BrokerError.Unavailable ? SaslCode.SYS_TEMP : SaslCode.AUTH;
                connection.performatives().writeSasl(connection.out(), new SaslOutcome().setCode(code));
                connection.close();
            }
        }
    }

    static ProtonBuffer wrap(byte[] bytes) {
        return ProtonByteArrayBufferAllocator.wrapped(bytes);
    }

    // ---- open

    /** Handles the peer's open frame (§2.7.1). */
    @Override
    public void open(Open open) throws Amqp10Exception {
        if (step != Step.OPENING) {
            throw Amqp10Exception.connection(AmqpError.ILLEGAL_STATE, "duplicate open frame");
        }
        negotiate(connection, open);
        step = Step.CONNECTING;
        String host = virtualHost(open.getHostname());
        login.route(host, () -> {
            try {
                connect(open, host, acceptor.accept(open, login.user(), transport));
            } catch (Amqp10Exception e) {
                connection.fail(e);
            }
        }, this::connectRefused);
    }

    private void connect(Open open, String host, PeerConnection.@Nullable Handler peer) {
        boolean sole = has(open.getDesiredCapabilities(), SOLE_CONNECTION);
        Broker.SessionSpec spec = new Broker.SessionSpec(
                host, login.user(), transport.name() + " " + open.getContainerId(),
                Amqp10Protocol.NAME,
                product(open), open.getContainerId(), sole, connection);
        login.openSession(spec, client -> {
            step = Step.DONE;
            if (peer != null) {
                connection.setPeerHandler(peer);
            }
            sendOpen(open, peer == null ? rabbitMqProperties(open) : peer.onSession(client));
            connection.opened(client, open);
        }, this::connectRefused);
    }

    /** Validates the peer's open frame and applies its frame size. */
    static void negotiate(Amqp10Connection connection, Open open) throws Amqp10Exception {
        if (!open.hasContainerId() || open.getContainerId() == null) {
            throw Amqp10Exception.connection(AmqpError.INVALID_FIELD, "open frame has no container-id");
        }
        long frameMax = open.hasMaxFrameSize() ? open.getMaxFrameSize() : Integer.MAX_VALUE;
        if (frameMax < Amqp10FrameReader.MIN_MAX_FRAME_SIZE) {
            throw Amqp10Exception.connection(
                    AmqpError.INVALID_FIELD,
                    "max-frame-size " + frameMax + " is below the minimum of " + Amqp10FrameReader.MIN_MAX_FRAME_SIZE);
        }
        connection.peerFrameMax(frameMax);
        if (open.hasIdleTimeout() && open.getIdleTimeout() > 0 && open.getIdleTimeout() < MIN_IDLE_MILLIS) {
            throw Amqp10Exception.connection(
                    AmqpError.NOT_ALLOWED,
                    "idle-time-out " + open.getIdleTimeout() + " ms is below the minimum of " + MIN_IDLE_MILLIS);
        }
    }

    /** Accepts RabbitMQ's {@code vhost:name} or a virtual host name. Any other hostname selects the default. */
    private String virtualHost(@Nullable String hostname) {
        if (hostname == null) {
            return DEFAULT_VIRTUAL_HOST;
        }
        if (hostname.startsWith(VIRTUAL_HOST_PREFIX)) {
            return hostname.substring(VIRTUAL_HOST_PREFIX.length());
        }
        return options.virtualHosts().contains(hostname) ? hostname : DEFAULT_VIRTUAL_HOST;
    }

    /** Returns the client's product name, or an empty string. */
    static String product(Open open) {
        Object product = open.getProperties() == null ? null : open.getProperties().get(Symbol.valueOf("product"));
        return product == null ? "" : product.toString();
    }

    /**
     * RabbitMQ's clients require a node name, and select features by RabbitMQ's version numbers. Returns no properties
     * for other clients.
     */
    private Map<Symbol, Object> rabbitMqProperties(Open open) {
        return isRabbitMqClient(open)
                ? Map.of(Symbol.valueOf("version"), RABBITMQ_FEATURE_LEVEL, Symbol.valueOf("node"),
                        options.containerId())
                : Map.of();
    }

    /** Some of RabbitMQ's clients send no product name, but all use its hostname syntax. */
    static boolean isRabbitMqClient(Open open) {
        return product(open).isEmpty()
                ? open.getHostname() != null && open.getHostname().startsWith(VIRTUAL_HOST_PREFIX)
                : product(open).startsWith("RabbitMQ");
    }

    private static boolean has(Symbol @Nullable [] capabilities, Symbol requested) {
        return capabilities != null && Arrays.asList(capabilities).contains(requested);
    }

    private void sendOpen(Open remote, Map<Symbol, Object> more) {
        Symbol[] offered =
                CAPABILITIES.stream().filter(each -> has(remote.getDesiredCapabilities(), each)).toArray(Symbol[]::new);
        Map<Symbol, Object> properties = new LinkedHashMap<>(more);
        // The list replaces the client's own and is sent only once, so it includes the shards that are down.
        List<HostPort> shards =
                transport.handover() instanceof ConnectionHandover handover ? handover.clientAddresses() : List.of();
        List<LinkUrl> servers = Stream.concat(
                failoverServers.get().stream(),
                shards.stream().map(each -> new LinkUrl(transport.entryPoint().tls(), each.host(), each.port())))
                .distinct()
                .limit(remote.getMaxFrameSize() / SERVER_BYTES)
                .toList();
        if (!servers.isEmpty() && remote.hasContainerId() && remote.getMaxFrameSize() >= MIN_FRAME_FOR_SERVER_LIST) {
            properties.put(FAILOVER_SERVER_LIST, servers.stream().map(Amqp10Redirect::describe).toList());
        }
        connection.write(0, newOpen(options, properties).setOfferedCapabilities(offered));
        openSent = true;
    }

    /** @param more additional properties */
    static Open newOpen(Amqp10Options options, Map<Symbol, Object> more) {
        Map<Symbol, Object> properties = new LinkedHashMap<>();
        properties.put(Symbol.valueOf("product"), "SluiceMQ");
        properties.put(Symbol.valueOf("version"), options.version());
        properties.put(Symbol.valueOf("platform"), "Java");
        properties.putAll(more);
        Open open = new Open()
                .setContainerId(options.containerId())
                .setMaxFrameSize(options.frameMax())
                .setChannelMax(options.channelMax())
                .setProperties(properties);
        long idleMillis = options.idleTimeout().toMillis();
        if (idleMillis > 0) {
            // Advertise half of the actual timeout (§2.4.5).
            open.setIdleTimeout(Math.max(1, idleMillis / 2));
        }
        return open;
    }

    private void connectRefused(BrokerError error) {
        if (error instanceof BrokerError.IdentityInUse inUse) {
            refuse(new ErrorCondition(
                    AmqpError.INVALID_FIELD,
                    "container-id '" + inUse.identity() + "' is in use in vhost '" + inUse.virtualHost() + "'",
                    Map.of(INVALID_FIELD_INFO, CONTAINER_ID)));
        } else if (error instanceof BrokerError.Unavailable(String reason)) {
            refuse(new ErrorCondition(ConnectionError.CONNECTION_FORCED, reason)); // the client may try again
        } else {
            refuse(Amqp10Error.of(error).toCondition());
        }
    }

    @Override
    public void refuse(ErrorCondition error) {
        boolean framingLost = error.getCondition() == ConnectionError.FRAMING_ERROR;
        if (!inSasl() && step != Step.HEADER && (headerSent || !framingLost)) {
            if (!headerSent) {
                sendHeader();
            }
            if (!openSent) {
                // An open must precede the close; this property tells the client that a close follows.
                sendOpen(new Open(), Map.of(ESTABLISHMENT_FAILED, true));
            }
            connection.write(0, new Close().setError(error));
        }
        connection.close();
    }
}
