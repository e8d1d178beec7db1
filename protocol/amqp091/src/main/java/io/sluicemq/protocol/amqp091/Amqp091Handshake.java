package io.sluicemq.protocol.amqp091;

import io.netty.buffer.ByteBuf;
import io.sluicemq.api.Authenticator;
import io.sluicemq.api.Broker;
import io.sluicemq.api.BrokerError;
import io.sluicemq.api.BrokerSession;
import io.sluicemq.api.Callback;
import io.sluicemq.api.SaslExchange;
import io.sluicemq.api.SaslStep;
import io.sluicemq.api.TransportConnection;
import io.sluicemq.api.UserPrincipal;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp091.ReadPauseTracker.Reason;
import io.sluicemq.protocol.amqp091.codec.ConnectionMethod;
import io.sluicemq.protocol.amqp091.codec.FrameEncoder;
import io.sluicemq.protocol.amqp091.codec.FrameFormat;
import io.sluicemq.protocol.amqp091.codec.MethodId;
import io.sluicemq.protocol.amqp091.codec.ProtocolFault;
import io.sluicemq.protocol.amqp091.codec.ProtocolHeader;
import io.sluicemq.protocol.amqp091.codec.ReplyCode;
import java.util.Locale;
import java.util.Map;
import java.util.function.Consumer;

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
        CONNECTING,
        DONE
    }

    private final Amqp091Connection connection;
    private final TransportConnection transport;
    private final Broker broker;
    private final Authenticator authenticator;
    private final Amqp091Options options;
    private final ReadPauseTracker pauses;
    private Step step = Step.HEADER;
    private Map<String, Object> clientProperties = Map.of();
    private Amqp091ClientCapabilities peer = Amqp091ClientCapabilities.UNKNOWN;
    private UserPrincipal user;
    private String mechanism;
    private SaslExchange exchange;
    /** The authenticated user while the response to the final SASL challenge is outstanding; otherwise null. */
    private UserPrincipal pendingUser;

    Amqp091Handshake(
            Amqp091Connection connection,
            TransportConnection transport,
            Broker broker,
            Authenticator authenticator,
            Amqp091Options options,
            ReadPauseTracker pauses) {
        this.connection = connection;
        this.transport = transport;
        this.broker = broker;
        this.authenticator = authenticator;
        this.options = options;
        this.pauses = pauses;
    }

    Amqp091ClientCapabilities peer() {
        return peer;
    }

    Map<String, Object> clientProperties() {
        return clientProperties;
    }

    /** Returns the authenticated user, or null before authentication. */
    UserPrincipal user() {
        return user;
    }

    String stepName() {
        return step.name().toLowerCase(Locale.ROOT);
    }

    boolean awaitsHeader() {
        return step == Step.HEADER;
    }

    /** Ignores the results of pending requests, because the connection is closing. */
    void stop() {
        step = Step.DONE;
    }

    // ---- client frames

    /** Consumes the protocol header (spec §4.2.2), or responds to an unsupported one with ours and closes. */
    void header(ByteBuf in) {
        switch (ProtocolHeader.examine(in)) {
            case NEED_MORE -> {}
            case AMQP_0_9_1 -> {
                in.skipBytes(ProtocolHeader.LENGTH);
                step = Step.STARTING;
                FrameEncoder.connectionStart(
                        connection.out(),
                        ServerProperties.of(options.version()),
                        String.join(" ", authenticator.mechanisms(transport.peer())),
                        "en_US");
            }
            case OTHER_VERSION, NOT_AMQP -> {
                in.skipBytes(in.readableBytes());
                ProtocolHeader.write(connection.out());
                connection.close();
            }
        }
    }

    void process(ConnectionMethod method) {
        switch (method) {
            case ConnectionMethod.StartOk m when step == Step.STARTING -> startOk(m);
            case ConnectionMethod.SecureOk m when step == Step.SECURING -> secureOk(m);
            case ConnectionMethod.TuneOk m when step == Step.TUNING -> tuneOk(m);
            case ConnectionMethod.Open m when step == Step.OPENING -> open(m);
            default -> connection.outOfOrder(method);
        }
    }

    private void startOk(ConnectionMethod.StartOk method) {
        clientProperties = Amqp091ClientCapabilities.truncate(method.clientProperties());
        peer = Amqp091ClientCapabilities.of(clientProperties);
        mechanism = method.mechanism();
        exchange = authenticator.begin(mechanism, transport.peer(), transport.loop());
        evaluateResponse(method.response(), method.id());
    }

    private void secureOk(ConnectionMethod.SecureOk method) {
        if (pendingUser != null) {
            // The outcome does not depend on the response to the final challenge (RFC 4422 §3.6).
            authenticated(pendingUser);
        } else {
            evaluateResponse(method.response(), method.id());
        }
    }

    private void evaluateResponse(byte[] response, int method) {
        step = Step.AUTHENTICATING;
        pauses.add(Reason.HANDSHAKE);
        exchange.respond(
                response,
                callback(
                        Step.AUTHENTICATING,
                        this::onSaslStep,
                        late -> {},
                        error -> connection.loginRefused(mechanism, method, error)));
    }

    private void onSaslStep(SaslStep next) {
        switch (next) {
            case SaslStep.Challenge challenge -> challenge(challenge.data());
            case SaslStep.Success success when success.additionalData() == null -> authenticated(success.user());
            case SaslStep.Success success -> {
                pendingUser = success.user();
                challenge(success.additionalData());
            }
        }
    }

    private void challenge(byte[] data) {
        step = Step.SECURING;
        FrameEncoder.connectionSecure(connection.out(), data);
    }

    private void authenticated(UserPrincipal principal) {
        user = principal;
        exchange = null;
        pendingUser = null;
        step = Step.TUNING;
        transport.authenticated();
        FrameEncoder.connectionTune(
                connection.out(), options.channelMax(), options.frameMax(), options.heartbeatSeconds());
    }

    private void tuneOk(ConnectionMethod.TuneOk method) {
        String error = ConnectionTuneValidator.validate("frame_max", method.frameMax(), FrameFormat.MIN_FRAME_MAX,
                options.frameMax());
        if (error == null) {
            error = ConnectionTuneValidator.validate("channel_max", method.channelMax(), 1, options.channelMax());
        }
        if (error != null) {
            connection.fail(ProtocolFault.at(method.id(), ReplyCode.NOT_ALLOWED, error));
            return;
        }
        step = Step.OPENING;
        connection.onTuned(
                method.channelMax() == 0 ? options.channelMax() : method.channelMax(),
                method.frameMax() == 0 ? options.frameMax() : (int) method.frameMax(),
                method.heartbeat());
    }

    private void open(ConnectionMethod.Open method) {
        step = Step.CONNECTING;
        pauses.add(Reason.HANDSHAKE);
        String name =
                peer.connectionName().isEmpty() ? transport.name() : transport.name() + " " + peer.connectionName();
        Broker.SessionSpec spec = new Broker.SessionSpec(
                method.virtualHost(), user, name, Amqp091Protocol.NAME, peer.product(), connection);
        broker.connect(
                spec,
                transport.loop(),
                this.<BrokerSession>callback(
                        Step.CONNECTING,
                        session -> {
                            step = Step.DONE;
                            connection.onOpened(session);
                        },
                        session -> session.close(NoOpCallbackFactory.always(() -> {})),
                        error -> connection.fail(openFault(error))));
    }

    /** Reports channel-level errors from connection.open as 530 (not-allowed). */
    private static ProtocolFault openFault(BrokerError error) {
        ProtocolFault fault = Amqp091ErrorMapper.of(error, MethodId.CONNECTION_OPEN);
        return fault.hard()
                ? fault
                : ProtocolFault.at(MethodId.CONNECTION_OPEN, ReplyCode.NOT_ALLOWED, fault.text());
    }

    /** Creates a callback that resumes reading. If the step has changed meanwhile, {@code late} gets the result. */
    private <T> Callback<T> callback(Step expected, Consumer<T> done, Consumer<T> late, Consumer<BrokerError> failed) {
        return new Callback<>() {
            @Override
            public void onSuccess(T result) {
                (step == expected ? done : late).accept(result);
                pauses.remove(Reason.HANDSHAKE);
            }

            @Override
            public void onFailure(BrokerError error) {
                if (step == expected) {
                    failed.accept(error);
                }
                pauses.remove(Reason.HANDSHAKE);
            }
        };
    }

    // ---- after the handshake

    /** Handles connection.update-secret (RabbitMQ extension); the user must stay the same. */
    void updateSecret(ConnectionMethod.UpdateSecret method) {
        authenticator.renew(
                user,
                method.newSecret(),
                transport.peer(),
                transport.loop(),
                new Callback<>() {
                    @Override
                    public void onSuccess(UserPrincipal renewed) {
                        if (connection.running()) {
                            user = renewed;
                            FrameEncoder.connectionUpdateSecretOk(connection.out());
                        }
                    }

                    @Override
                    public void onFailure(BrokerError error) {
                        if (connection.running()) {
                            connection.fail(
                                    ProtocolFault.at(method.id(), ReplyCode.NOT_ALLOWED, "New secret was refused"));
                        }
                    }
                });
    }
}
