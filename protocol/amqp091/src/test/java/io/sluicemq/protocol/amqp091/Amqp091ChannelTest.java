package io.sluicemq.protocol.amqp091;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.topology.TopologyOperations.QueueStatus;
import io.sluicemq.protocol.amqp091.codec.MethodId;
import io.sluicemq.protocol.amqp091.codec.RawFrames;
import io.sluicemq.testkit.ManualLoop;
import org.junit.jupiter.api.Test;

/** Opening, failing and closing channels (spec, class channel), and the order of their frames. */
class Amqp091ChannelTest {

    private final ManualLoop loop = ManualLoop.single();
    private final StubBrokerSession broker = new StubBrokerSession(loop);
    private final Amqp091TestPeer peer = Amqp091TestPeer.connected(loop, broker);

    @Test
    void shouldCloseAndOpenAgain() {
        for (int i = 0; i < 3; i++) {
            assertThat(broker.channels).isOne();
            peer.send(RawFrames.channelClose(1, 200, "done"));
            peer.expect(1, MethodId.CHANNEL_CLOSE_OK);
            assertThat(broker.channels).isZero();
            peer.openChannel(1);
        }
    }

    /** Spec, channel.open, rule "state": a second open is a 504. */
    @Test
    void shouldRefuseToOpenTwice() {
        peer.send(RawFrames.channelOpen(1));
        peer.expectConnectionClose(504, "second 'channel.open' seen");
    }

    /** Spec §4.2.3. */
    @Test
    void shouldRefuseFramesOnAChannelThatIsNotOpen() {
        for (byte[] frame : new byte[][] {
            RawFrames.qos(2, 0, 1, false),
            RawFrames.publish(2, "", "q", false, false),
            RawFrames.header(2, 1, new byte[2]),
            RawFrames.body(2, new byte[1]),
            RawFrames.ack(2, 1, false),
            RawFrames.nack(2, 1, false, true),
            RawFrames.reject(2, 1, true)
        }) {
            Amqp091TestPeer each = Amqp091TestPeer.connected(loop, new StubBrokerSession(loop));
            each.send(frame);
            each.expectConnectionClose(504, "CHANNEL_ERROR - expected 'channel.open'");
        }
    }

    @Test
    void shouldIgnoreEverythingUntilTheCloseOkAfterAnError() {
        peer.send(RawFrames.ack(1, 9, false));
        peer.expect(1, MethodId.CHANNEL_CLOSE);
        peer.send(
                Amqp091TestPeer.message(1, "", "q", "lost"),
                RawFrames.ack(1, 9, false),
                RawFrames.body(1, new byte[1]),
                RawFrames.queueDeclare(1, "q", out -> {}),
                RawFrames.channelOpen(1));
        peer.expectNothing();
        assertThat(broker.requests).isEmpty();
        assertThat(broker.published).isEmpty();

        peer.send(RawFrames.channelCloseOk(1));
        peer.openChannel(1);
        peer.send(Amqp091TestPeer.message(1, "", "q", "taken"));
        assertThat(broker.publishedBodies()).containsExactly("taken");
    }

    @Test
    void shouldDropTheContentInProgressWithItsChannel() {
        peer.openChannel(2);
        peer.send(
                RawFrames.publish(1, "", "q", false, false),
                RawFrames.header(1, 10, new byte[2]),
                RawFrames.body(1, new byte[5]));
        peer.send(RawFrames.ack(2, 9, false));
        peer.expectChannelClose(2, 406, "PRECONDITION_FAILED - unknown delivery tag 9");
        peer.send(RawFrames.body(1, new byte[5]));
        assertThat(broker.published).hasSize(1);
    }

    @Test
    void shouldHandleSimultaneousClose() {
        peer.send(RawFrames.ack(1, 9, false), RawFrames.channelClose(1, 200, "bye"));
        peer.expect(1, MethodId.CHANNEL_CLOSE);
        peer.expect(1, MethodId.CHANNEL_CLOSE_OK);
        peer.send(RawFrames.channelCloseOk(1));
        peer.openChannel(1);
    }

    /** A client that received close-ok may reopen the channel without sending its own close-ok. */
    @Test
    void shouldReopenAfterSimultaneousCloseWithoutCloseOk() {
        peer.send(RawFrames.ack(1, 9, false), RawFrames.channelClose(1, 200, "bye"), RawFrames.channelOpen(1));
        peer.expect(1, MethodId.CHANNEL_CLOSE);
        peer.expect(1, MethodId.CHANNEL_CLOSE_OK);
        peer.expect(1, MethodId.CHANNEL_OPEN_OK);
        peer.send(Amqp091TestPeer.message(1, "", "q", "x"));
        assertThat(broker.published).hasSize(1);
        assertThat(broker.channels).isOne();
    }

    @Test
    void shouldIgnoreCloseOkOnAClosedChannel() {
        peer.send(RawFrames.channelCloseOk(7));
        peer.expectNothing();
    }

    @Test
    void shouldRefuseACloseOkOnAnOpenChannel() {
        peer.send(RawFrames.channelCloseOk(1));
        peer.expectConnectionClose(503, "received channel.close-ok on an open channel");
    }

    // ---- the order of frames

    @Test
    void shouldPreserveFrameOrderDuringARequest() {
        peer.send(
                RawFrames.queueDeclare(1, "q", out -> {}, false, false, false, false, true),
                Amqp091TestPeer.message(1, "", "q", "one"),
                RawFrames.queueDeclare(1, "r", out -> {}),
                Amqp091TestPeer.message(1, "", "r", "two"),
                RawFrames.channelClose(1, 200, "done"));
        peer.expectNothing();
        assertThat(broker.published).isEmpty();

        broker.complete(new QueueStatus("q", 0, 0));
        assertThat(broker.publishedBodies()).containsExactly("one");
        peer.expectNothing();

        broker.complete(new QueueStatus("r", 0, 0));
        assertThat(broker.publishedBodies()).containsExactly("one", "two");
        peer.expect(1, MethodId.QUEUE_DECLARE_OK);
        peer.expect(1, MethodId.CHANNEL_CLOSE_OK);
    }

    @Test
    void shouldNotBlockOtherChannels() {
        peer.openChannel(2);
        peer.send(RawFrames.queueDeclare(1, "q", out -> {}), Amqp091TestPeer.message(1, "", "q", "one"));
        peer.send(Amqp091TestPeer.message(2, "", "q", "two"));
        assertThat(broker.publishedBodies()).containsExactly("two");
    }

    @Test
    void shouldStopReadingWhenTooMuchIsParked() {
        peer.send(RawFrames.queueDeclare(1, "q", out -> {}));
        byte[] message = Amqp091TestPeer.message(1, "", "q", "x".repeat(100_000));
        peer.send(message, message, message, message);
        assertThat(peer.wire.paused).isTrue();
        assertThat(peer.wire.unconsumedBytes()).isGreaterThan(90_000);

        broker.complete(new QueueStatus("q", 0, 0));
        loop.runAll();
        assertThat(peer.wire.paused).isFalse();
        assertThat(peer.wire.unconsumedBytes()).isZero();
        assertThat(broker.published).hasSize(4);
    }

    @Test
    void shouldProcessQueuedFramesBeforeClosing() {
        peer.send(
                RawFrames.queueDeclare(1, "q", out -> {}, false, false, false, false, true),
                Amqp091TestPeer.message(1, "", "q", "one"),
                RawFrames.connectionClose(200, "bye"));
        peer.expectNothing();

        broker.complete(new QueueStatus("q", 0, 0));
        assertThat(broker.publishedBodies()).containsExactly("one");
        assertThat(broker.request()).isInstanceOf(StubBrokerSession.Close.class);
        broker.complete(null);
        peer.expect(MethodId.CONNECTION_CLOSE_OK);
    }

    @Test
    void shouldDropQueuedFramesWhenAChannelFails() {
        peer.send(
                RawFrames.queueDeclare(1, "q", out -> {}, true, false, false, false, true),
                Amqp091TestPeer.message(1, "", "q", "x".repeat(100_000)),
                Amqp091TestPeer.message(1, "", "q", "x".repeat(100_000)),
                Amqp091TestPeer.message(1, "", "q", "x".repeat(100_000)));
        assertThat(peer.wire.paused).isTrue();
        broker.failRequest(new io.sluicemq.api.BrokerError.NotFound(io.sluicemq.api.BrokerError.Kind.QUEUE, "q", "/"));
        loop.runAll();

        peer.expectChannelClose(1, 404, "NOT_FOUND - no queue 'q' in vhost '/'");
        assertThat(broker.published).isEmpty();
        assertThat(peer.wire.paused).isFalse();
    }

    // ---- releasing resources

    @Test
    void shouldWaitForTheBrokerBeforeItIsClosed() {
        peer.send(RawFrames.consume(1, "q", "c", out -> {}));
        StubBrokerSession.FakeConsumer consumer = broker.accept();
        RecordingDelivery first = consumer.deliver("1");
        RecordingDelivery second = consumer.deliver("2");
        peer.frames();

        peer.send(RawFrames.channelClose(1, 200, "done"));
        peer.expectNothing();
        assertThat(broker.request()).isEqualTo(new StubBrokerSession.Cancel("c"));
        assertThat(broker.settled).containsExactly(first, second);
        assertThat(broker.settled).allMatch(each -> each.outcome == Outcome.REQUEUED);

        RecordingDelivery late = consumer.deliver("3");
        loop.runAll();
        assertThat(late.outcome).isEqualTo(Outcome.RELEASED);

        broker.complete(null);
        peer.expect(1, MethodId.CHANNEL_CLOSE_OK);
        peer.expectNothing();
        assertThat(broker.channels).isZero();
    }

    @Test
    void shouldReleaseDeliveriesThatArriveAfterClose() {
        peer.send(RawFrames.get(1, "q", false), RawFrames.channelClose(1, 200, "parked"));
        peer.dropSocket();
        RecordingDelivery delivery = broker.delivery("x");
        broker.complete(delivery);
        assertThat(delivery.outcome).isEqualTo(Outcome.RELEASED);
        assertThat(broker.request()).isInstanceOf(StubBrokerSession.Close.class);
    }

    @Test
    void shouldCancelASubscriptionCompletedAfterClose() {
        peer.send(RawFrames.consume(1, "q", "c", out -> {}));
        peer.dropSocket();
        StubBrokerSession.FakeConsumer consumer = broker.accept();
        assertThat(consumer.cancelled).isTrue();
        assertThat(broker.request()).isEqualTo(new StubBrokerSession.Cancel("c"));
        broker.complete(null);
        assertThat(broker.request()).isInstanceOf(StubBrokerSession.Close.class);
    }

    @Test
    void shouldCloseTheSessionAfterAllChannels() {
        peer.openChannel(2);
        peer.send(RawFrames.consume(1, "q", "c", out -> {}));
        broker.accept();
        peer.send(RawFrames.consume(2, "q", "d", out -> {}));
        broker.accept();
        peer.dropSocket();
        assertThat(broker.requests).hasSize(2);
        broker.complete(null);
        assertThat(broker.request()).isEqualTo(new StubBrokerSession.Cancel("d"));
        broker.complete(null);
        assertThat(broker.request()).isInstanceOf(StubBrokerSession.Close.class);
        assertThat(broker.channels).isZero();
    }

    /** Older clients still send access.request. */
    @Test
    void shouldRespondToAccessRequest() {
        peer.send(RawFrames.accessRequest(1, "/data"));
        peer.expect(1, MethodId.ACCESS_REQUEST_OK);
    }

    @Test
    void shouldIgnoreUnsolicitedResponses() {
        peer.send(RawFrames.channelFlowOk(1, true), RawFrames.cancelOk(1, "c"));
        peer.expectNothing();
    }
}
