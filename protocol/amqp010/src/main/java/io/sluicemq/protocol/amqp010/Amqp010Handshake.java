package io.sluicemq.protocol.amqp010;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.sluicemq.api.BrokerError;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.session.Broker;
import io.sluicemq.api.transport.ConnectionHandover;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp010.codec.EncodedStruct;
import io.sluicemq.protocol.amqp010.codec.MalformedInputException;
import io.sluicemq.protocol.amqp010.codec.SegmentFrames;
import io.sluicemq.protocol.amqp010.codec.StructType;
import io.sluicemq.protocol.common.ClientError;
import io.sluicemq.protocol.common.ProtocolContext;
import io.sluicemq.protocol.common.ProtocolSettings;
import io.sluicemq.protocol.common.connection.LoginSequence;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Authenticates the client, negotiates the limits and opens the virtual host (spec, class connection). */
@LoopOwned
final class Amqp010Handshake implements LoginSequence.Listener {

    private static final int MAX_UINT16 = 0xFFFF;

    private final Amqp010Connection connection;
    private final ProtocolSettings settings;
    private final LoginSequence login;

    private @Nullable StructType expected;
    private String product = "";
    private String clientId = "";
    private boolean qpidJms;
    private int frameMax;
    private int channelMax;

    Amqp010Handshake(Amqp010Connection connection, ProtocolContext context) {
        this.connection = connection;
        this.settings = context.settings();
        this.login = new LoginSequence(connection, context.broker(), context.authenticator());
        this.frameMax = Math.clamp(settings.frameMax(), SegmentFrames.MIN_FRAME_MAX, SegmentFrames.MAX_FRAME_MAX);
        this.channelMax = lower(settings.channelMax(), MAX_UINT16);
    }

    UserPrincipal user() {
        return login.user();
    }

    /** Only Qpid JMS obeys producer credit. The C++ client also announces {@code qpid.session_flow}, but ignores it. */
    boolean isQpidJms() {
        return qpidJms;
    }

    int frameMax() {
        return frameMax;
    }

    /** Returns the number of channels; they are numbered from 0. */
    int channelMax() {
        return channelMax;
    }

    void start() {
        Map<String, Object> properties = Map.of(
                "product", "SluiceMQ",
                "version", settings.version(),
                "platform", "Java",
                "qpid.federation_tag", login.brokerId(),
                "qpid.features", List.of("qpid.jms-selector"),
                "qpid.queue_lifetime_supported", "true");
        connection.out().writeCharSequence(Amqp010Provider.PROTOCOL_HEADER, ISO_8859_1);
        expected = StructType.CONNECTION_START_OK;
        connection.send(StructType.CONNECTION_START
                .builder()
                .set("server-properties", properties)
                .set("mechanisms", login.mechanisms())
                .set("locales", List.of("en_US")));
    }

    void process(EncodedStruct control, byte[] segment) {
        if (control.type() != expected) {
            throw new MalformedInputException("unexpected " + control.type());
        }
        expected = null;
        if (control.type() != StructType.CONNECTION_SECURE_OK) {
            ByteBuf frames = Unpooled.buffer();
            new SegmentFrames(0, SegmentFrames.MIN_FRAME_MAX)
                    .write(frames, SegmentFrames.CONTROL, SegmentFrames.ONLY_SEGMENT, segment);
            connection.retainFrame(control.type().code(), frames, 0, frames.writerIndex());
        }
        switch (control.type()) {
            case CONNECTION_START_OK -> onStartOk(control);
            case CONNECTION_SECURE_OK -> login.respond(control.binary("response"));
            case CONNECTION_TUNE_OK -> onTuneOk(control);
            default -> open(control.text("virtual-host"));
        }
    }

    private void onStartOk(EncodedStruct control) {
        Map<String, @Nullable Object> properties = connection
                .report()
                .setClientProperties(control.map("client-properties").decodeAsFields());
        product = properties.get("product") instanceof String text ? text : "";
        clientId = properties.get("clientName") instanceof String text ? text : "";
        qpidJms = properties.containsKey("qpid.session_flow") && properties.containsKey("qpid.client_version");
        login.begin(control.text("mechanism"), control.has("response") ? control.binary("response") : null, this);
    }

    @Override
    public void onChallenge(byte[] challenge) {
        expected = StructType.CONNECTION_SECURE_OK;
        connection.send(StructType.CONNECTION_SECURE.builder().set("challenge", challenge));
    }

    @Override
    public void onAuthenticated(byte @Nullable [] additionalData) {
        expected = StructType.CONNECTION_TUNE_OK;
        connection.send(StructType.CONNECTION_TUNE
                .builder()
                .set("channel-max", channelMax)
                .set("max-frame-size", frameMax)
                .set("heartbeat-min", 0)
                .set("heartbeat-max", Math.min(settings.heartbeat().toSeconds(), MAX_UINT16)));
    }

    @Override
    public void onRefused(BrokerError error) {
        connection.closeForced(ClientError.of(error).description());
    }

    private void onTuneOk(EncodedStruct control) {
        if (login.replayed() instanceof ConnectionHandover.Login agreed) {
            frameMax = agreed.frameMax();
            channelMax = agreed.channelMax();
        }
        int requested = lower(control.number("max-frame-size"), frameMax);
        if (requested < SegmentFrames.MIN_FRAME_MAX) {
            throw new MalformedInputException("max-frame-size " + requested + " is below the minimum of 4096");
        }
        frameMax = requested;
        channelMax = lower(control.number("channel-max"), channelMax);
        int heartbeatSeconds = (int) control.number("heartbeat");
        long heartbeatMillis = TimeUnit.SECONDS.toMillis(heartbeatSeconds);
        connection.report().setTuning(channelMax, frameMax, heartbeatSeconds);
        connection.idle().start(2 * heartbeatMillis, heartbeatMillis / 2);
        expected = StructType.CONNECTION_OPEN;
    }

    private static int lower(long requested, int limit) {
        return requested == 0 ? limit : (int) Math.min(requested, limit);
    }

    /** Qpid clients omit the leading slash of a virtual host's name. */
    private void open(String requested) {
        Set<String> hosts = settings.virtualHosts();
        String host = !hosts.contains(requested) && hosts.contains("/" + requested) ? "/" + requested : requested;
        String name = connection.transport().name();
        login.connect(
                new Broker.SessionSpec(host, user(), name, Amqp010Provider.NAME, product, clientId, false, connection),
                session -> {
                    if (connection.open(session)) {
                        connection.send(StructType.CONNECTION_OPEN_OK.builder().set("known-hosts", List.of()));
                    }
                },
                error -> connection.fail(
                        error instanceof BrokerError.NotFound
                                ? Amqp010Connection.INVALID_PATH
                                : Amqp010Connection.CONNECTION_FORCED,
                        ClientError.of(error).description()));
    }
}
