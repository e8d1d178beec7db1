package io.sluicemq.protocol.amqp091;

import static java.util.Objects.requireNonNull;

import io.netty.buffer.ByteBuf;
import io.sluicemq.api.BrokerError;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.session.Broker;
import io.sluicemq.api.transport.ConnectionHandover;
import io.sluicemq.api.transport.TransportConnection;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.resource.ApplicationName;
import io.sluicemq.protocol.amqp091.codec.ConnectionMethod;
import io.sluicemq.protocol.amqp091.codec.FrameEncoder;
import io.sluicemq.protocol.amqp091.codec.FrameFormat;
import io.sluicemq.protocol.amqp091.codec.MethodId;
import io.sluicemq.protocol.amqp091.codec.ProtocolFault;
import io.sluicemq.protocol.amqp091.codec.ProtocolHeader;
import io.sluicemq.protocol.amqp091.codec.ReplyCode;
import io.sluicemq.protocol.amqp091.codec.WireVersion;
import io.sluicemq.protocol.common.connection.LoginSequence;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * The connection handshake (spec §2.2.4): protocol header, authentication, tuning and opening the virtual host. Reading
 * is paused while a broker request is pending.
 */
@LoopOwned
final class Amqp091Handshake {

    private enum Step {
        HEADER,
        STARTING,
        AUTHENTICATING,
        SECURING,
        TUNING,
        OPENING,
        CONNECTING
    }

    private final Amqp091Connection connection;
    private final LoginSequence login;
    private final Amqp091Options options;
    private Step step = Step.HEADER;
    private Amqp091ClientCapabilities peer = Amqp091ClientCapabilities.UNKNOWN;

    Amqp091Handshake(Amqp091Connection connection, LoginSequence login, Amqp091Options options) {
        this.connection = connection;
        this.login = login;
        this.options = options;
    }

    Amqp091ClientCapabilities peer() {
        return peer;
    }

    /** Returns the authenticated user, or null before authentication. */
    @Nullable
    UserPrincipal user() {
        return login.isAuthenticated() ? login.user() : null;
    }

    String stepName() {
        return step.name().toLowerCase(Locale.ROOT);
    }

    boolean awaitsHeader() {
        return step == Step.HEADER;
    }

    // ---- client frames

    /** Consumes the protocol header (spec §4.2.2), or sends a supported one and closes. */
    void header(ByteBuf in) {
        switch (ProtocolHeader.examine(in)) {
            case NEED_MORE -> {}
            case SUPPORTED -> {
                connection.version(requireNonNull(WireVersion.of(ProtocolHeader.version(in))));
                connection.retainFrame(0, in, in.readerIndex(), in.readerIndex() + ProtocolHeader.LENGTH);
                in.skipBytes(ProtocolHeader.LENGTH);
                step = Step.STARTING;
                FrameEncoder.connectionStart(
                        connection.out(), connection.version(),
                        ServerProperties.of(options.version()),
                        String.join(" ", login.mechanisms()),
                        "en_US");
            }
            case OTHER_VERSION, NOT_AMQP -> {
                in.skipBytes(in.readableBytes());
                ProtocolHeader.write(connection.out());
                connection.close();
            }
        }
    }

    void process(int id, ConnectionMethod method) {
        switch (method) {
            case ConnectionMethod.StartOk m when step == Step.STARTING -> startOk(m);
            case ConnectionMethod.SecureOk m when step == Step.SECURING -> secureOk(m);
            case ConnectionMethod.TuneOk m when step == Step.TUNING -> tuneOk(m);
            case ConnectionMethod.Open m when step == Step.OPENING -> open(m);
            default -> connection.outOfOrder(id);
        }
    }

    private void startOk(ConnectionMethod.StartOk method) {
        peer = Amqp091ClientCapabilities.of(connection.report().setClientProperties(method.clientProperties()));
        step = Step.AUTHENTICATING;
        login.begin(method.mechanism(), method.response(), new SaslListener(method.mechanism()));
    }

    private void secureOk(ConnectionMethod.SecureOk method) {
        step = Step.AUTHENTICATING;
        login.respond(method.response());
    }

    private final class SaslListener implements LoginSequence.Listener {

        private final String mechanism;
        private int method = MethodId.CONNECTION_START_OK;

        SaslListener(String mechanism) {
            this.mechanism = mechanism;
        }

        @Override
        public void onChallenge(byte[] challenge) {
            step = Step.SECURING;
            method = MethodId.CONNECTION_SECURE_OK;
            FrameEncoder.connectionSecure(connection.out(), challenge);
        }

        @Override
        public void onAuthenticated(byte @Nullable [] additionalData) {
            step = Step.TUNING;
            FrameEncoder.connectionTune(
                    connection.out(), options.channelMax(), options.frameMax(), options.heartbeatSeconds());
        }

        @Override
        public void onRefused(BrokerError error) {
            connection.loginRefused(mechanism, method, error);
        }
    }

    private void tuneOk(ConnectionMethod.TuneOk method) {
        if (login.replayed() instanceof ConnectionHandover.Login agreed) {
            step = Step.OPENING;
            connection.onTuned(agreed.channelMax(), agreed.frameMax(), method.heartbeat());
            return;
        }
        String error = validateLimit("frame_max", method.frameMax(), FrameFormat.MIN_FRAME_MAX,
                options.frameMax());
        if (error == null) {
            error = validateLimit("channel_max", method.channelMax(), 1, options.channelMax());
        }
        if (error != null) {
            connection.fail(ProtocolFault.at(MethodId.CONNECTION_TUNE_OK, ReplyCode.NOT_ALLOWED, error));
            return;
        }
        step = Step.OPENING;
        connection.onTuned(
                method.channelMax() == 0 ? options.channelMax() : method.channelMax(),
                method.frameMax() == 0 ? options.frameMax() : (int) method.frameMax(),
                method.heartbeat());
    }

    /** Returns the error text, or null if the value is acceptable. The value 0 accepts the broker's offer. */
    private static @Nullable String validateLimit(String name, long value, long min, long max) {
        if (value != 0 && value < min) {
            return "negotiated " + name + " = " + value + " is lower than the minimum allowed value (" + min + ")";
        }
        if (value > max) {
            return "negotiated " + name + " = " + value + " is higher than the maximum allowed value (" + max + ")";
        }
        return null;
    }

    private void open(ConnectionMethod.Open method) {
        step = Step.CONNECTING;
        connect(method.virtualHost(), peer.qpidJms());
    }

    /** @param urlPath whether the name may have the leading slash of a Qpid connection URL */
    private void connect(String virtualHost, boolean urlPath) {
        TransportConnection transport = connection.transport();
        String name =
                peer.connectionName().isEmpty() ? transport.name() : transport.name() + " " + peer.connectionName();
        Broker.SessionSpec spec = new Broker.SessionSpec(
                virtualHost, login.user(), name, connection.version().label(), peer.product(), "", false, connection,
                ApplicationName.ofConnection(name, peer.clientId()));
        login.connect(spec, connection::onOpened, error -> {
            if (urlPath && error instanceof BrokerError.NotFound && virtualHost.matches("/.+")) {
                connect(virtualHost.substring(1), false);
            } else {
                connection.fail(openFault(error));
            }
        });
    }

    /** Reports channel-level errors from connection.open as 530 (not-allowed). */
    private static ProtocolFault openFault(BrokerError error) {
        ProtocolFault fault = Amqp091ErrorMapper.of(error, MethodId.CONNECTION_OPEN);
        return fault.hard()
                ? fault
                : ProtocolFault.at(MethodId.CONNECTION_OPEN, ReplyCode.NOT_ALLOWED, fault.text());
    }

    // ---- after the handshake

    /** Handles connection.update-secret (RabbitMQ extension); the user must stay the same. */
    void updateSecret(ConnectionMethod.UpdateSecret method) {
        login.renew(
                method.newSecret(),
                () -> FrameEncoder.connectionUpdateSecretOk(connection.out()),
                error -> connection
                        .fail(ProtocolFault.at(MethodId.CONNECTION_UPDATE_SECRET, ReplyCode.NOT_ALLOWED,
                                "New secret was refused")));
    }
}
