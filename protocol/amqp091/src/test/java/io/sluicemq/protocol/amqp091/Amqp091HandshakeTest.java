package io.sluicemq.protocol.amqp091;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.auth.Authenticator;
import io.sluicemq.api.auth.SaslExchange;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.transport.Protocol;
import io.sluicemq.base.Loop;
import io.sluicemq.protocol.amqp091.codec.FieldTable;
import io.sluicemq.protocol.amqp091.codec.MethodId;
import io.sluicemq.protocol.amqp091.codec.RawFrame;
import io.sluicemq.protocol.amqp091.codec.RawFrames;
import io.sluicemq.testkit.ManualLoop;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Opening and closing a connection: spec §2.2.4, §4.2.2, class connection. */
class Amqp091HandshakeTest {

    private final ManualLoop loop = ManualLoop.single();
    private final StubBrokerSession broker = new StubBrokerSession(loop);
    private final Amqp091TestPeer peer =
            new Amqp091TestPeer(loop, broker, new Amqp091TestPeer.PlainAuthenticator(), Amqp091TestPeer.OPTIONS);

    private void start() {
        peer.send(RawFrames.protocolHeader());
        peer.expect(MethodId.CONNECTION_START);
    }

    private void login() {
        start();
        peer.send(RawFrames.startOkPlain("guest", "guest"));
        peer.expect(MethodId.CONNECTION_TUNE);
    }

    @Test
    void shouldMatchItsHeaderOnly() {
        var protocol = new Amqp091Protocol(broker, new Amqp091TestPeer.PlainAuthenticator(), Amqp091TestPeer.OPTIONS);
        assertThat(protocol.match(buffer(RawFrames.protocolHeader()))).isEqualTo(Protocol.Match.YES);
        assertThat(protocol.match(buffer(new byte[] {'A', 'M', 'Q'}))).isEqualTo(Protocol.Match.NEED_MORE);
        assertThat(protocol.match(buffer(RawFrames.protocolHeader(1, 1, 0, 10)))).isEqualTo(Protocol.Match.NO);
        assertThat(protocol.match(buffer(Amqp091TestPeer.bytes("GET / HT")))).isEqualTo(Protocol.Match.NO);
        assertThat(protocol.protocolHeader()).isEqualTo(RawFrames.protocolHeader());
    }

    private static io.netty.buffer.ByteBuf buffer(byte[] bytes) {
        return io.netty.buffer.Unpooled.wrappedBuffer(bytes);
    }

    /** Spec, connection.start. Qpid JMS checks for "qpid" in the product name. */
    @Test
    void shouldStartWithItsPropertiesMechanismsAndLocales() {
        peer.send(RawFrames.protocolHeader());
        ByteBuffer start = peer.expect(MethodId.CONNECTION_START).arguments();

        assertThat(start.get()).isZero();
        assertThat(start.get()).isEqualTo((byte) 9);
        byte[] table = new byte[4 + start.getInt(start.position())];
        start.get(table);
        Map<String, Object> properties = FieldTable.decode(table, 0, table.length);
        assertThat(properties).containsEntry("version", "1.2.3").containsEntry("platform", "Java");
        assertThat((String) properties.get("product")).contains("SluiceMQ").containsIgnoringCase("qpid");
        assertThat((Map<?, ?>) properties.get("capabilities"))
                .hasSize(9)
                .allSatisfy((name, value) -> assertThat(value).isEqualTo(true))
                .extracting(Map::keySet)
                .asString()
                .contains("publisher_confirms", "direct_reply_to", "per_consumer_qos", "connection.blocked");
        assertThat(longString(start)).isEqualTo("PLAIN AMQPLAIN");
        assertThat(longString(start)).isEqualTo("en_US");
    }

    private static String longString(ByteBuffer in) {
        byte[] bytes = new byte[in.getInt()];
        in.get(bytes);
        return new String(bytes, java.nio.charset.StandardCharsets.UTF_8);
    }

    @Test
    void shouldOfferItsLimits() {
        start();
        peer.send(RawFrames.startOkPlain("guest", "guest"));
        ByteBuffer tune = peer.expect(MethodId.CONNECTION_TUNE).arguments();
        assertThat(tune.getShort()).isEqualTo((short) 2047);
        assertThat(tune.getInt()).isEqualTo(131072);
        assertThat(tune.getShort()).isEqualTo((short) 60);
    }

    @Test
    void shouldOpenByteByByte() {
        byte[] all = RawFrames.join(
                RawFrames.protocolHeader(),
                RawFrames.startOk(Amqp091TestPeer.product("test"), "PLAIN", Amqp091TestPeer.plain("guest", "guest"),
                        "en_US"));
        for (byte each : all) {
            peer.send(new byte[] {each});
        }
        peer.expect(MethodId.CONNECTION_START);
        peer.expect(MethodId.CONNECTION_TUNE);
        peer.send(RawFrames.tuneOk(0, 0, 0), RawFrames.connectionOpen("/"), RawFrames.channelOpen(1));
        peer.expect(MethodId.CONNECTION_OPEN_OK);
        peer.expect(1, MethodId.CHANNEL_OPEN_OK);
        assertThat(broker.spec.virtualHost()).isEqualTo("/");
        assertThat(broker.spec.product()).isEqualTo("test");
        assertThat(broker.spec.protocol()).isEqualTo("AMQP 0-9-1");
        assertThat(loop.pendingTimers()).isZero();
    }

    /** RabbitMQ, authentication_failure_close. */
    @Test
    void shouldReportLoginFailureOnlyToCapableClients() {
        start();
        peer.send(RawFrames.startOkPlain("guest", "wrong"));
        peer.expectNothing();
        assertThat(peer.wire.closed).isTrue();

        Amqp091TestPeer asking =
                new Amqp091TestPeer(loop, broker, new Amqp091TestPeer.PlainAuthenticator(), Amqp091TestPeer.OPTIONS);
        asking.send(
                RawFrames.protocolHeader(),
                RawFrames.startOk(Amqp091TestPeer.capabilities(), "PLAIN", Amqp091TestPeer.plain("guest", "wrong"),
                        "en_US"));
        asking.expect(MethodId.CONNECTION_START);
        asking.expectConnectionClose(403, "ACCESS_REFUSED - Login was refused using authentication mechanism PLAIN");
        assertThat(asking.wire.closed).isTrue();
        assertThat(loop.pendingTimers()).isZero();
    }

    /** Spec, connection.secure; RFC 4422 §3.6: additional data with success is sent as a separate challenge. */
    @Test
    void shouldExchangeChallengesUntilTheOutcome() {
        start();
        peer.send(RawFrames.startOk(Amqp091TestPeer.product("test"), "STEPS", Amqp091TestPeer.bytes("1"), "en_US"));
        assertThat(longString(peer.expect(MethodId.CONNECTION_SECURE).arguments())).isEqualTo("after 1");
        peer.expectNothing();
        peer.send(RawFrames.secureOk(Amqp091TestPeer.bytes("2")));
        assertThat(longString(peer.expect(MethodId.CONNECTION_SECURE).arguments())).isEqualTo("after 2");
        peer.send(RawFrames.secureOk(Amqp091TestPeer.bytes("3")));
        assertThat(longString(peer.expect(MethodId.CONNECTION_SECURE).arguments())).isEqualTo("welcome");
        peer.expectNothing();
        peer.send(RawFrames.secureOk(new byte[0]));
        peer.expect(MethodId.CONNECTION_TUNE);
        peer.send(RawFrames.tuneOk(0, 0, 0), RawFrames.connectionOpen("/"));
        peer.expect(MethodId.CONNECTION_OPEN_OK);
        assertThat(broker.spec.user().name()).isEqualTo("guest");
    }

    @Test
    void shouldRejectALoginDuringTheSaslExchange() {
        start();
        peer.send(RawFrames.startOk(Amqp091TestPeer.capabilities(), "STEPS", Amqp091TestPeer.bytes("1"), "en_US"));
        peer.expect(MethodId.CONNECTION_SECURE);
        peer.send(RawFrames.secureOk(Amqp091TestPeer.bytes("wrong")));
        peer.expectConnectionClose(403, "ACCESS_REFUSED - Login was refused using authentication mechanism STEPS");
        assertThat(peer.wire.closed).isTrue();
        assertThat(loop.pendingTimers()).isZero();
    }

    @Test
    void shouldRejectOtherMethodsDuringTheSaslExchange() {
        start();
        peer.send(RawFrames.startOk(Amqp091TestPeer.product("test"), "STEPS", Amqp091TestPeer.bytes("1"), "en_US"));
        peer.expect(MethodId.CONNECTION_SECURE);
        peer.send(RawFrames.tuneOk(0, 0, 0));
        peer.expectConnectionClose(503, "unexpected connection.tune-ok in connection state securing");
        assertThat(peer.wire.closed).isTrue();
    }

    /** Spec, connection.secure-ok: only in answer to a challenge. */
    @Test
    void shouldRejectUnsolicitedSecureOk() {
        login();
        peer.send(RawFrames.secureOk(Amqp091TestPeer.bytes("2")));
        peer.expectConnectionClose(503, "unexpected connection.secure-ok in connection state tuning");
    }

    /** Spec, connection.tune-ok: limits must not exceed the offer, and frame-max is at least 4096. */
    @Test
    void shouldRefuseLimitsOutOfBounds() {
        assertTuneRefused(2048, 131072, "channel_max = 2048 is higher than the maximum allowed value (2047)");
        assertTuneRefused(2047, 131073, "frame_max = 131073 is higher than the maximum allowed value (131072)");
        assertTuneRefused(2047, 0xFFFF_FFFFL, "frame_max = 4294967295 is higher");
        assertTuneRefused(2047, 4095, "frame_max = 4095 is lower than the minimum allowed value (4096)");
    }

    private void assertTuneRefused(int channelMax, long frameMax, String text) {
        Amqp091TestPeer refused =
                new Amqp091TestPeer(loop, broker, new Amqp091TestPeer.PlainAuthenticator(), Amqp091TestPeer.OPTIONS);
        refused.send(RawFrames.protocolHeader(), RawFrames.startOkPlain("guest", "guest"));
        refused.send(RawFrames.tuneOk(channelMax, frameMax, 0));
        refused.expect(MethodId.CONNECTION_START);
        refused.expect(MethodId.CONNECTION_TUNE);
        refused.expectConnectionClose(530, text);
    }

    /** A channel-max of 0 selects the broker's limit. */
    @Test
    void shouldEnforceTheNegotiatedChannelMax() {
        peer.handshake(out -> {}, 2, 131072, 0);
        peer.openChannel(1);
        peer.openChannel(2);
        peer.send(RawFrames.channelOpen(3));
        peer.expectConnectionClose(530, "channel 3 is above the negotiated channel_max (2)");

        Amqp091TestPeer unlimited = new Amqp091TestPeer(loop, new StubBrokerSession(loop),
                new Amqp091TestPeer.PlainAuthenticator(), Amqp091TestPeer.OPTIONS);
        unlimited.handshake(out -> {}, 0, 0, 0);
        for (int channel = 1; channel <= 100; channel++) {
            unlimited.openChannel(channel);
        }
        unlimited.openChannel(2047);
        unlimited.send(RawFrames.channelOpen(2048));
        unlimited.expectConnectionClose(530, "channel 2048");
    }

    @Test
    void shouldRefuseAnUnknownVirtualHost() {
        broker.refuseConnect = new BrokerError.NotFound(BrokerError.Kind.VIRTUAL_HOST, "none", "none");
        login();
        peer.send(RawFrames.tuneOk(0, 0, 0), RawFrames.connectionOpen("none"));
        peer.expectConnectionClose(530, "NOT_ALLOWED - vhost none not found");
        peer.send(RawFrames.connectionCloseOk());
        assertThat(peer.wire.closed).isTrue();
        assertThat(loop.pendingTimers()).isZero();
    }

    /** Spec §2.2.4: the order of the handshake's methods. */
    @Test
    void shouldRefuseMethodsOutOfOrder() {
        start();
        peer.send(RawFrames.tuneOk(0, 0, 0));
        peer.expectConnectionClose(503, "unexpected connection.tune-ok in connection state starting");
        assertThat(peer.wire.closed).isTrue();
    }

    @Test
    void shouldRefuseChannelFramesBeforeOpen() {
        login();
        peer.send(RawFrames.channelOpen(1));
        peer.expectConnectionClose(505, "in connection state tuning");

        Amqp091TestPeer early =
                new Amqp091TestPeer(loop, broker, new Amqp091TestPeer.PlainAuthenticator(), Amqp091TestPeer.OPTIONS);
        early.send(RawFrames.protocolHeader(), Amqp091TestPeer.message(1, "", "q", "x"));
        early.expect(MethodId.CONNECTION_START);
        early.expectConnectionClose(505, "UNEXPECTED_FRAME");
        assertThat(early.wire.closed).isTrue();
    }

    @Test
    void shouldLimitFrameSizeBeforeTuning() {
        start();
        peer.send(RawFrames.frame(1, 0, 20_000, new byte[10], 0));
        peer.expectConnectionClose(501, "exceeds the frame-max of 16384");
        assertThat(peer.wire.closed).isTrue();
    }

    @Test
    void shouldTimeOutTheHandshake() {
        start();
        loop.advance(Duration.ofMillis(9_999).toNanos());
        assertThat(peer.wire.aborted).isFalse();
        loop.advance(Duration.ofMillis(1).toNanos());
        assertThat(peer.wire.aborted).isTrue();
        assertThat(loop.pendingTimers()).isZero();
    }

    @Test
    void shouldNotTimeOutAfterTheHandshake() {
        peer.handshake(out -> {}, 0, 0, 0);
        loop.advance(Duration.ofHours(1).toNanos());
        assertThat(peer.wire.ended()).isFalse();
    }

    /** Spec, connection.close: close-ok follows the deletion of exclusive queues. */
    @Test
    void shouldSendCloseOkAfterTheSessionIsClosed() {
        peer.handshake(out -> {}, 0, 0, 0);
        peer.openChannel(1);
        peer.send(RawFrames.connectionClose(200, "bye"));
        peer.expectNothing();
        assertThat(broker.request()).isInstanceOf(StubBrokerSession.Close.class);
        assertThat(broker.channels).isZero();

        broker.complete(null);
        peer.expect(MethodId.CONNECTION_CLOSE_OK);
        assertThat(peer.wire.closed).isTrue();
        assertThat(loop.pendingTimers()).isZero();
    }

    @Test
    void shouldIgnoreEverythingButTheCloseOkAfterItsClose() {
        peer.handshake(out -> {}, 0, 0, 0);
        peer.openChannel(1);
        peer.send(RawFrames.channelOpen(1));
        peer.expectConnectionClose(504, "second 'channel.open' seen");
        peer.send(
                RawFrames.channelOpen(2),
                Amqp091TestPeer.message(1, "", "q", "x"),
                RawFrames.ack(1, 7, false),
                RawFrames.ack(9, 7, false),
                RawFrames.frame(1, 1, new byte[] {0, 99, 0, 99}),
                RawFrames.connectionCloseOk());
        peer.expectNothing();
        assertThat(broker.published).isEmpty();
        assertThat(peer.wire.closed).isTrue();
        assertThat(loop.pendingTimers()).isZero();
    }

    @Test
    void shouldHandleSimultaneousClose() {
        peer.handshake(out -> {}, 0, 0, 0);
        peer.send(RawFrames.ack(1, 1, false));
        peer.expectConnectionClose(504, "expected 'channel.open'");
        peer.send(RawFrames.connectionClose(200, "bye"));
        peer.expect(MethodId.CONNECTION_CLOSE_OK);
        peer.send(RawFrames.connectionCloseOk());
        assertThat(peer.wire.closed).isTrue();
    }

    @Test
    void shouldTimeOutWaitingForCloseOk() {
        peer.handshake(out -> {}, 0, 0, 0);
        peer.send(RawFrames.ack(1, 1, false));
        peer.expectConnectionClose(504, "");
        loop.advance(Duration.ofSeconds(10).toNanos());
        assertThat(peer.wire.aborted).isTrue();
    }

    /** Without frame boundaries, close-ok cannot be read. */
    @Test
    void shouldCloseImmediatelyOnAFramingError() {
        peer.handshake(out -> {}, 0, 0, 0);
        peer.send(RawFrames.frame(7, 0, new byte[0]));
        peer.expectConnectionClose(501, "unknown frame type 7");
        assertThat(peer.wire.closed).isTrue();
        assertThat(broker.request()).isInstanceOf(StubBrokerSession.Close.class);
    }

    @Test
    void shouldCloseTheSessionOnConnectionLoss() {
        peer.handshake(out -> {}, 0, 0, 0);
        peer.openChannel(1);
        peer.dropSocket();
        assertThat(broker.request()).isInstanceOf(StubBrokerSession.Close.class);
        broker.complete(null);
        assertThat(loop.pendingTimers()).isZero();
    }

    @Test
    void shouldCloseAtTheBrokersRequest() {
        peer.handshake(out -> {}, 0, 0, 0);
        loop.run(() -> broker.events.onCloseRequested("closed by an operator"));
        peer.expectConnectionClose(320, "CONNECTION_FORCED - closed by an operator");
        peer.send(RawFrames.connectionCloseOk());
        assertThat(peer.wire.closed).isTrue();

        Amqp091TestPeer second = new Amqp091TestPeer(loop, new StubBrokerSession(loop),
                new Amqp091TestPeer.PlainAuthenticator(), Amqp091TestPeer.OPTIONS);
        second.handshake(out -> {}, 0, 0, 0);
        loop.run(() -> second.session.shutdown("broker shut down"));
        second.expectConnectionClose(320, "broker shut down");
    }

    /** Reading must resume on close, or close-ok would never be received. */
    @Test
    void shouldReadTheCloseOkThoughReadingWasPaused() {
        peer.handshake(out -> {}, 0, 0, 0);
        peer.openChannel(1);
        broker.congested = true;
        peer.send(Amqp091TestPeer.message(1, "", "q", "x"));
        assertThat(peer.wire.paused).isTrue();
        loop.run(() -> broker.events.onCloseRequested("enough"));
        assertThat(peer.wire.paused).isFalse();
        peer.expectConnectionClose(320, "enough");
        peer.send(RawFrames.connectionCloseOk());
        assertThat(peer.wire.closed).isTrue();
        loop.run(broker.resume);
    }

    /** RabbitMQ, connection.update-secret. */
    @Test
    void shouldRenewTheSecret() {
        peer.handshake(out -> {}, 0, 0, 0);
        peer.send(RawFrames.updateSecret(Amqp091TestPeer.bytes("new"), "expires"));
        peer.expect(MethodId.CONNECTION_UPDATE_SECRET_OK);
        peer.send(RawFrames.updateSecret(Amqp091TestPeer.bytes("bad"), "expires"));
        peer.expectConnectionClose(530, "New secret was refused");
    }

    /** Spec §4.2.7; RabbitMQ's test suite expects 505. */
    @Test
    void shouldRefuseAHeartbeatOnAChannel() {
        peer.handshake(out -> {}, 0, 0, 0);
        peer.openChannel(1);
        peer.send(RawFrames.heartbeat());
        peer.expectNothing();
        peer.send(RawFrames.frame(8, 1, new byte[0]));
        peer.expectConnectionClose(505, "invalid heartbeat frame: 0 bytes on channel 1");
    }

    @Test
    void shouldRefuseAnUnknownMethod() {
        peer.handshake(out -> {}, 0, 0, 0);
        peer.openChannel(1);
        peer.send(RawFrames.method(1, 99, 1, out -> {}));
        RawFrame close = peer.expectConnectionClose(540, "NOT_IMPLEMENTED");
        assertThat(close.arguments().getInt(close.arguments().limit() - 4)).isEqualTo(99 << 16 | 1);
    }

    @Test
    void shouldNotCountTheVerificationOfAPasswordAgainstTheHandshakeTimeout() {
        Authenticator plain = new Amqp091TestPeer.PlainAuthenticator();
        Authenticator slow = new Authenticator() {
            @Override
            public List<String> mechanisms(Peer from) {
                return plain.mechanisms(from);
            }

            @Override
            public SaslExchange begin(String mechanism, Peer from, Loop on) {
                return (response, callback) -> on.schedule(Duration.ofMinutes(1).toNanos(),
                        () -> plain.begin(mechanism, from, on).respond(response, callback));
            }

            @Override
            public void renew(UserPrincipal user, byte[] secret, Peer from, Loop on, Callback<UserPrincipal> callback) {
                throw new UnsupportedOperationException();
            }
        };
        var client = new Amqp091TestPeer(loop, broker, slow, Amqp091TestPeer.OPTIONS);
        client.send(RawFrames.protocolHeader());
        client.expect(MethodId.CONNECTION_START);
        loop.advance(Duration.ofSeconds(4).toNanos());
        client.send(RawFrames.startOkPlain("guest", "guest"));

        loop.advance(Duration.ofMinutes(1).toNanos());

        client.expect(MethodId.CONNECTION_TUNE);
        loop.advance(Duration.ofMillis(5_999).toNanos());
        assertThat(client.wire.aborted).isFalse();
        loop.advance(Duration.ofMillis(1).toNanos());
        assertThat(client.wire.aborted).isTrue();
    }
}
