package io.sluicemq.protocol.openwire;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.auth.Permission;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.producer.WaitReason;
import io.sluicemq.api.session.Broker;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.common.ProtocolContext;
import io.sluicemq.protocol.common.ProtocolSettings;
import io.sluicemq.protocol.common.connection.LoginSequence;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.CommandEnvelope;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.NegotiateWireFormat;
import io.sluicemq.protocol.openwire.codec.OpenWireCommand.OpenConnection;
import io.sluicemq.protocol.openwire.codec.OpenWireFormatException;
import io.sluicemq.protocol.openwire.codec.OpenWireFrames;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Negotiates the wire format, authenticates the client and opens its virtual host. */
@LoopOwned
final class OpenWireHandshake {
    /** The version of ActiveMQ 5.8. The structures that clients use are the same in all later ones. */
    private static final int LEGACY_VERSION = 9;

    private static final Pattern CURRENT_VERSIONS = Pattern.compile("5\\.(19|[2-9]\\d)\\.|([6-9]|\\d\\d)\\.");
    private static final int MAX_ID_CHARACTERS = 255;
    private static final long MAX_INACTIVITY_MILLIS = TimeUnit.DAYS.toMillis(1);
    private static final long MIN_HEARTBEAT_MILLIS = 100;

    private final OpenWireConnection connection;
    private final ProtocolSettings settings;
    private final FailoverRegistry registry;
    private final LoginSequence login;
    private final Broker broker;
    private @Nullable NegotiateWireFormat format;
    private boolean resumed;
    private boolean legacy;
    private boolean currentClient;
    private String virtualHost = "/";
    private String product = "";
    private boolean reconnected;
    private String connectionId = "";
    private String clientId = "";
    private String failoverId = "";
    private FailoverRegistry.@Nullable Key claim;

    OpenWireHandshake(OpenWireConnection connection, ProtocolContext context, FailoverRegistry registry) {
        this.connection = connection;
        this.settings = context.settings();
        this.broker = context.broker();
        this.registry = registry;
        this.login = new LoginSequence(connection, context.broker(), context.authenticator());
    }

    String connectionId() {
        return connectionId;
    }

    UserPrincipal user() {
        return login.user();
    }

    String clientId() {
        return clientId;
    }

    boolean hasReconnected() {
        return reconnected;
    }

    /** Returns whether the client uses {@code failover:}, and so repeats its commands after it reconnects. */
    boolean isFaultTolerant() {
        return claim != null;
    }

    /**
     * Returns whether the client is the Java client 5.19 or later. That reports every rollback, and in a transaction
     * acknowledges a range only if it consumes in order.
     */
    boolean isCurrentClient() {
        return currentClient;
    }

    /** Identifies the client across reconnections. No other user can produce it. */
    String failoverId() {
        return failoverId;
    }

    /** Returns a signature that differs for each user. */
    String sign(String text) {
        return broker.sign(virtualHost, login.user().id() + '\0' + text);
    }

    boolean isGranted(Permission permission, String name) {
        return login.user().permissionsIn(virtualHost, clientId).allows(permission, name);
    }

    void process(CommandEnvelope request) {
        switch (request.command()) {
            case NegotiateWireFormat offer when !isNegotiated() -> negotiate(offer);
            case OpenConnection connect when isNegotiated() -> authenticate(request, connect);
            default -> {
                if (!resumed) {
                    throw new OpenWireFormatException("unexpected command before login");
                } else if (request.responseRequired()) {
                    connection.respond(request, OpenWireError.illegalState("the connection is closed"));
                }
            }
        }
    }

    boolean isNegotiated() {
        return format != null;
    }

    boolean isLegacy() {
        return legacy;
    }

    NegotiateWireFormat format() {
        return Objects.requireNonNull(format);
    }

    /** Continues with the wire format of the socket's previous connection. */
    void resume(NegotiateWireFormat previous) {
        resumed = true;
        negotiate(previous);
    }

    private void negotiate(NegotiateWireFormat offer) {
        legacy = offer.version() == LEGACY_VERSION;
        Map<String, @Nullable Object> options = connection.report().setClientProperties(offer.options());
        format = new NegotiateWireFormat(offer.version(), options);
        long inactivityMillis = options.get("MaxInactivityDuration") instanceof Long millis
                ? Math.clamp(millis.longValue(), 0L, MAX_INACTIVITY_MILLIS)
                : 0;
        if (!resumed) {
            connection.send(OpenWireFrames.wireFormat(settings.version(), inactivityMillis));
        }
        if (offer.version() < LEGACY_VERSION) {
            throw new OpenWireFormatException(
                    "OpenWire version " + offer.version() + " is not supported; the minimum is " + LEGACY_VERSION);
        }
        product = options.get("ProviderName") instanceof String name ? name : "";
        currentClient = product.equals("ActiveMQ")
                && options.get("ProviderVersion") instanceof String version
                && CURRENT_VERSIONS.matcher(version).lookingAt();
        connection.report().setTuning(0, 0, (int) TimeUnit.MILLISECONDS.toSeconds(inactivityMillis));
        if (inactivityMillis > 0) {
            connection.idle().start(2 * inactivityMillis, Math.max(MIN_HEARTBEAT_MILLIS, inactivityMillis / 3));
        }
    }

    private void authenticate(CommandEnvelope request, OpenConnection connect) {
        connectionId = connect.connectionId();
        clientId = connect.clientId().isEmpty() ? connectionId : connect.clientId();
        if (Math.max(connectionId.length(), clientId.length()) > MAX_ID_CHARACTERS) {
            throw new OpenWireFormatException("a client or connection ID exceeds " + MAX_ID_CHARACTERS + " characters");
        }
        Consumer<String> authenticated = host -> {
            virtualHost = host;
            reconnected = connect.reconnected();
            failoverId = sign(connectionId);
            if (connect.faultTolerant() && claim == null) {
                claim = new FailoverRegistry.Key(host, login.user().id(), connectionId);
                FailoverRegistry.Key key = claim;
                connection.pauses().add(WaitReason.HANDSHAKE);
                registry.claim(key, connection, () -> open(request));
            } else {
                open(request);
            }
        };
        Consumer<BrokerError> refused = error -> refuse(request, error);
        login.withQualifiedName(connect.user(), connect.password(), settings.virtualHosts(),
                Callback.of(host -> login.route(host, () -> authenticated.accept(host), refused), refused));
    }

    private void open(CommandEnvelope request) {
        if (connection.isClosing()) {
            return;
        }
        String name = connection.transport().name();
        boolean sole = !clientId.equals(connectionId);
        login.openSession(
                new Broker.SessionSpec(
                        virtualHost, login.user(), name, OpenWireProvider.NAME, product, clientId, sole, connection),
                session -> {
                    if (connection.open(session)) {
                        connection.onOpened();
                        // XAResource.isSameRM compares this ID, and each virtual host has its own branches.
                        connection.send(OpenWireFrames.brokerInfo(broker.nodeId(virtualHost)));
                        connection.respond(request, null);
                    }
                },
                error -> refuse(request, error));
    }

    /** The application may try another client ID on the same connection. */
    private void refuse(CommandEnvelope request, BrokerError error) {
        if (error instanceof BrokerError.Unavailable
                && request.command() instanceof OpenConnection connect && connect.faultTolerant()) {
            connection.close(); // the client then tries again, while an error would reach the application
            return;
        }
        connection.respond(request, OpenWireError.of(error));
        if (!(error instanceof BrokerError.IdentityInUse)) {
            connection.awaitCloseResponse();
        }
    }

    void release() {
        if (claim != null) {
            registry.release(claim, connection);
        }
    }
}
