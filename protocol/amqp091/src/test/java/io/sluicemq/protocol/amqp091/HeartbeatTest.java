package io.sluicemq.protocol.amqp091;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.protocol.amqp091.codec.RawFrame;
import io.sluicemq.protocol.amqp091.codec.RawFrames;
import io.sluicemq.testkit.ManualLoop;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Heartbeats (spec §4.2.7), with an interval of 10 s. */
class HeartbeatTest {

    private final ManualLoop loop = ManualLoop.single();
    private final StubBrokerSession broker = new StubBrokerSession(loop);
    private final Amqp091TestPeer peer =
            new Amqp091TestPeer(loop, broker, new Amqp091TestPeer.PlainAuthenticator(), Amqp091TestPeer.OPTIONS);

    @BeforeEach
    void open() {
        peer.handshake(Amqp091TestPeer.capabilities(), 0, 0, 10);
        peer.openChannel(1);
    }

    private void seconds(int seconds) {
        loop.advance(TimeUnit.SECONDS.toNanos(seconds));
    }

    @Test
    void shouldSendAHeartbeatForEachHalfIntervalWithoutOutput() {
        seconds(5);
        peer.expectNothing();
        for (int i = 0; i < 3; i++) {
            peer.send(RawFrames.heartbeat());
            seconds(5);
            List<RawFrame> frames = peer.frames();
            assertThat(frames).hasSize(1);
            assertThat(frames.getFirst().type()).isEqualTo(8);
            assertThat(frames.getFirst().channel()).isZero();
        }
    }

    @Test
    void shouldCountAnyOutputAsActivity() {
        for (int i = 0; i < 5; i++) {
            peer.send(RawFrames.qos(1, 0, 1, false));
            seconds(5);
            assertThat(peer.frames()).hasSize(1).allMatch(frame -> frame.type() == 1);
        }
    }

    @Test
    void shouldTimeOutAfterTwoSilentIntervals() {
        peer.send(RawFrames.heartbeat());
        seconds(19);
        assertThat(peer.wire.aborted).isFalse();
        seconds(6);
        assertThat(peer.wire.aborted).isTrue();
        assertThat(broker.request()).isInstanceOf(StubBrokerSession.Close.class);
        assertThat(loop.pendingTimers()).isZero();
    }

    @Test
    void shouldCountAnyInputAsActivity() {
        byte[] frame = RawFrames.qos(1, 0, 1, false);
        for (byte each : frame) {
            seconds(9);
            peer.send(new byte[] {each});
        }
        assertThat(peer.wire.aborted).isFalse();
    }

    @Test
    void shouldNotTimeOutWhileReadingIsPaused() {
        broker.congested = true;
        peer.send(Amqp091TestPeer.message(1, "", "q", "x"));
        assertThat(peer.wire.paused).isTrue();
        seconds(120);
        assertThat(peer.wire.aborted).isFalse();
        assertThat(peer.frames()).isNotEmpty().allMatch(frame -> frame.type() == 8);

        broker.congested = false;
        loop.run(broker.resume);
        assertThat(peer.wire.paused).isFalse();
        seconds(19);
        assertThat(peer.wire.aborted).isFalse();
        seconds(6);
        assertThat(peer.wire.aborted).isTrue();
    }

    @Test
    void shouldNotQueueHeartbeatsWhileUnwritable() {
        peer.wire.writable = false;
        for (int i = 0; i < 10; i++) {
            peer.send(RawFrames.heartbeat());
            seconds(9);
        }
        peer.expectNothing();
    }

    @Test
    void shouldHaveNoTimerWithoutHeartbeats() {
        Amqp091TestPeer quiet = new Amqp091TestPeer(loop, new StubBrokerSession(loop),
                new Amqp091TestPeer.PlainAuthenticator(), Amqp091TestPeer.OPTIONS);
        int before = loop.pendingTimers();
        quiet.handshake(out -> {}, 0, 0, 0);
        assertThat(loop.pendingTimers()).isEqualTo(before - 1);
    }
}
