package io.sluicemq.protocol.amqp10;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.protocol.amqp10.codec.Amqp10TestFrames;
import io.sluicemq.protocol.amqp10.codec.Amqp10TestFrames.Frame;
import io.sluicemq.testkit.ExceedsLimit;
import java.util.ArrayList;
import java.util.List;
import org.apache.qpid.protonj2.types.messaging.Accepted;
import org.apache.qpid.protonj2.types.messaging.Source;
import org.apache.qpid.protonj2.types.transport.AmqpError;
import org.apache.qpid.protonj2.types.transport.Attach;
import org.apache.qpid.protonj2.types.transport.Begin;
import org.apache.qpid.protonj2.types.transport.Detach;
import org.apache.qpid.protonj2.types.transport.Disposition;
import org.apache.qpid.protonj2.types.transport.End;
import org.apache.qpid.protonj2.types.transport.Flow;
import org.apache.qpid.protonj2.types.transport.SessionError;
import org.apache.qpid.protonj2.types.transport.Transfer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Sessions and their windows (1.0 §2.5, §2.7.2, §2.7.8). */
@Tag("full")
class Amqp10SessionIT {

    private final Amqp10BrokerFixture lab = new Amqp10BrokerFixture();
    private final Amqp10TestPeer peer =
            Amqp10TestPeer.opened(lab, 0, Amqp10BrokerFixture.OPTIONS, Amqp10TestPeer.open());

    // ---- begin and end

    @Test
    void shouldRespondToBeginWithRemoteChannel() {
        peer.send(7, Amqp10TestPeer.begin());
        Begin begin = peer.expect(7, Begin.class);
        assertThat(begin.getRemoteChannel()).isEqualTo(7);
        assertThat(begin.getIncomingWindow()).isGreaterThan(100);
        assertThat(begin.getHandleMax()).isEqualTo(Amqp10BrokerFixture.OPTIONS.handleMax());
    }

    @Test
    void shouldCloseForASecondBegin() {
        peer.begin(0);
        peer.send(0, Amqp10TestPeer.begin());
        peer.expectClose(AmqpError.ILLEGAL_STATE);
    }

    @Test
    void shouldCloseForUnsolicitedBeginResponse() {
        peer.send(0, Amqp10TestPeer.begin().setRemoteChannel(0));
        peer.expectClose(AmqpError.NOT_ALLOWED);
    }

    @Test
    void shouldEndWithLinksOpen() {
        peer.begin(0);
        peer.attachSender(0, "q");
        peer.attachReceiver(1, "q");
        peer.send(Amqp10TestPeer.send(0, 0, "a"));
        peer.expect(Disposition.class);
        peer.send(Amqp10TestPeer.credit(1, 0, 10));
        peer.receive(1, 0);
        peer.send(new End());
        assertThat(peer.expect(End.class).getError()).isNull();
        peer.expectNothing();
        assertThat(lab.counters().consumers()).isZero();
        assertThat(lab.counters().channels()).isZero();
        assertThat(lab.counters().readyMessages()).isEqualTo(1);
    }

    /** The peer's end frees its channel immediately (§2.5.5). */
    @Test
    void shouldReuseChannelBeforeEndResponse() {
        peer.begin(0);
        peer.attachReceiver(0, "q");
        peer.send(
                Amqp10TestFrames.frame(0, new End()),
                Amqp10TestFrames.frame(0, Amqp10TestPeer.begin()),
                Amqp10TestFrames.frame(0, Amqp10TestPeer.receiver(0, "receiver 0", "q")),
                Amqp10TestFrames.frame(0, new End()),
                Amqp10TestFrames.frame(0, Amqp10TestPeer.begin()));
        peer.expect(End.class);
        peer.expect(Begin.class);
        List<Frame> rest = peer.frames();
        assertThat(rest.getLast().performative()).isInstanceOf(Begin.class);
        assertThat(rest.get(rest.size() - 2).performative()).isInstanceOf(End.class);
        peer.attachReceiver(0, "q");
        assertThat(lab.counters().consumers()).isEqualTo(1);
    }

    /** Frames may still be in flight after the broker's end (§2.5.6, discarding). */
    @Test
    void shouldDiscardFramesAfterBrokerEnd() {
        peer.begin(0);
        peer.begin(1);
        peer.send(new org.apache.qpid.protonj2.types.transport.Detach().setHandle(9));
        peer.expectEnd(SessionError.UNATTACHED_HANDLE);
        peer.send(Amqp10TestPeer.sender(0, "s", "q"));
        peer.send(Amqp10TestPeer.flow());
        peer.send(Amqp10TestPeer.send(4, 0, "a"));
        peer.expectNothing();
        peer.send(new End());
        peer.expectNothing();
        peer.begin(0);
        peer.attachSender(0, "q");
        peer.send(1, Amqp10TestPeer.sender(0, "s", "q"));
        peer.expect(1, Attach.class);
    }

    @Test
    void shouldExpireDetachedTerminiBeforeEndResponse() {
        // Use a loop other than the topology loop, so that deletion is asynchronous.
        Amqp10TestPeer far = Amqp10TestPeer.connected(lab, 1);
        for (int i = 0; i < 8; i++) {
            far.send(Amqp10TestPeer.receiver(i, "r " + i, null).setSource(new Source().setDynamic(true)));
            far.expect(Attach.class);
            far.send(new Detach().setHandle(i).setClosed(false));
            far.expect(Detach.class);
        }
        far.attachSender(8, "q");
        assertThat(lab.counters().queues()).isEqualTo(9);
        far.wire.receive(Amqp10TestFrames.frame(0, new End()));
        assertThat(far.wire.writtenBytes()).as("written while other loops still delete queues").isEmpty();
        lab.loops.runAll();
        assertThat(lab.counters().queues()).isEqualTo(1);
        far.expect(End.class);
    }

    @Test
    void shouldBeginAndEndManyTimes() {
        for (int i = 0; i < 10_000; i++) {
            peer.send(Amqp10TestFrames.frame(i % 7, Amqp10TestPeer.begin()), Amqp10TestFrames.frame(i % 7, new End()));
            peer.expect(i % 7, Begin.class);
            peer.expect(i % 7, End.class);
        }
        assertThat(lab.counters().channels()).isZero();
    }

    // ---- incoming window

    @Test
    void shouldReplenishIncomingWindow() {
        int window = (int) peer.begin(0).getIncomingWindow();
        peer.attachSender(0, "q");
        long reported = window;
        for (int i = 0; i < 6000; i++) {
            // Qpid JMS can stall after exhausting the window, so it must cover gigabytes of asynchronous sends.
            assertThat(reported - i).as("window left").isGreaterThan(64_000);
            peer.send(Amqp10TestFrames.frame(0, Amqp10TestPeer.transfer(0, i).setSettled(true),
                    Amqp10TestPeer.message("x")));
            for (Frame frame : peer.frames()) {
                if (frame.performative() instanceof Flow flow) {
                    reported = flow.getNextIncomingId() + flow.getIncomingWindow();
                }
            }
        }
    }

    @Test
    void shouldReplenishWindowEvenIfPeerDoesNotRead() {
        int window = (int) peer.begin(0).getIncomingWindow();
        peer.attachSender(0, "q");
        List<byte[]> frames = new ArrayList<>();
        frames.add(Amqp10TestFrames.frame(0, Amqp10TestPeer.transfer(0, 0).setMore(true),
                Amqp10TestPeer.message(new byte[4096])));
        byte[] continuation = Amqp10TestFrames.frame(0, new Transfer().setHandle(0).setMore(true));
        for (int i = 0; i < window * 2; i++) {
            frames.add(continuation);
        }
        // The window is replenished as frames arrive, whether or not the peer reads the flows.
        peer.send(frames.toArray(byte[][]::new));
        assertThat(peer.frames()).isNotEmpty().allMatch(frame -> frame.performative() instanceof Flow);
    }

    @Test
    void shouldRespondToSessionEcho() {
        peer.begin(0);
        peer.send(Amqp10TestPeer.flow().setEcho(true));
        Flow flow = peer.expect(Flow.class);
        assertThat(flow.hasHandle()).isFalse();
        assertThat(flow.getNextIncomingId()).isZero();
        assertThat(flow.getEcho()).isFalse();
        peer.expectNothing();
    }

    // ---- outgoing window

    private void fill(String queue, int messages) {
        Amqp10TestPeer sender = Amqp10TestPeer.connected(lab, 1);
        sender.attachSender(0, queue);
        for (int i = 0; i < messages; i++) {
            sender.send(Amqp10TestFrames.frame(0, Amqp10TestPeer.transfer(0, i).setSettled(true),
                    Amqp10TestPeer.message("" + i)));
        }
        sender.frames();
    }

    @Test
    void shouldSendWithinThePeersWindow() {
        fill("q", 10);
        peer.send(0, Amqp10TestPeer.begin().setIncomingWindow(3));
        peer.expect(Begin.class);
        peer.attachReceiver(0, "q");
        peer.send(Amqp10TestPeer.credit(0, 0, 100).setIncomingWindow(3));
        assertThat(peer.frames()).hasSize(3);
        peer.send(Amqp10TestPeer.flow().setNextIncomingId(1).setIncomingWindow(3));
        assertThat(peer.receive(0, 3)).isEqualTo("3");
        peer.expectNothing();
        peer.send(Amqp10TestPeer.flow().setNextIncomingId(4).setIncomingWindow(0));
        peer.expectNothing();
        peer.send(Amqp10TestPeer.flow().setNextIncomingId(4).setIncomingWindow(0xFFFF_FFFFL));
        assertThat(peer.frames()).hasSize(6);
    }

    @Test
    void shouldContinueMessageWhenWindowOpens() {
        Amqp10TestPeer sender = Amqp10TestPeer.connected(lab, 1);
        sender.attachSender(0, "q");
        sender.send(Amqp10TestPeer.send(0, 0, "x".repeat(5_000)));
        Amqp10TestPeer small =
                Amqp10TestPeer.opened(lab, 0, Amqp10BrokerFixture.OPTIONS, Amqp10TestPeer.open().setMaxFrameSize(512));
        small.send(0, Amqp10TestPeer.begin().setIncomingWindow(2));
        small.expect(Begin.class);
        small.attachReceiver(0, "q");
        small.send(Amqp10TestPeer.credit(0, 0, 1).setIncomingWindow(2));
        int frames = small.frames().size();
        assertThat(frames).isEqualTo(2);
        boolean more = true;
        while (more) {
            small.send(Amqp10TestPeer.flow().setNextIncomingId(frames).setIncomingWindow(1));
            Frame frame = small.next();
            frames++;
            more = ((Transfer) frame.performative()).getMore();
            small.expectNothing();
        }
        assertThat(frames).isGreaterThan(10);
    }

    /** C055: transfer IDs and delivery IDs wrap around. */
    @Test
    void shouldHandleSerialNumberWraparound() {
        long start = 0xFFFF_FFFFL - 9;
        peer.send(0, Amqp10TestPeer.begin().setNextOutgoingId(start));
        peer.expect(Begin.class);
        peer.send(Amqp10TestPeer.sender(0, "s", "q").setInitialDeliveryCount(start));
        peer.expect(Attach.class);
        Flow flow = peer.expect(Flow.class);
        assertThat(flow.getNextIncomingId()).isEqualTo(start);
        assertThat(flow.getDeliveryCount()).isEqualTo(start);
        for (int i = 0; i < 5_000; i++) {
            long id = (start + i) & 0xFFFF_FFFFL;
            peer.send(Amqp10TestPeer.send(0, id, "x"));
            List<Frame> frames = peer.frames();
            assertThat(frames)
                    .anyMatch(frame -> frame.performative() instanceof Disposition outcome && outcome.getFirst() == id);
            for (Frame frame : frames) {
                if (frame.performative() instanceof Flow reported && reported.hasHandle()) {
                    assertThat(reported.getNextIncomingId()).isEqualTo((id + 1) & 0xFFFF_FFFFL);
                    assertThat(reported.getDeliveryCount()).isEqualTo((id + 1) & 0xFFFF_FFFFL);
                }
            }
        }
        assertThat(lab.counters().readyMessages()).isEqualTo(5_000);
    }

    /** C055: all arrive without a further flow. */
    @Test
    void shouldSendMoreThanSixteenBitsOfTransfers() {
        peer.send(0, Amqp10TestPeer.begin().setIncomingWindow(0xFFFF_FFFFL));
        peer.expect(Begin.class);
        peer.send(Amqp10TestPeer.receiver(0, "r", "q").setSenderSettleMode(
                org.apache.qpid.protonj2.types.transport.SenderSettleMode.SETTLED));
        peer.expect(Attach.class);
        peer.send(Amqp10TestPeer.credit(0, 0, 200_000).setIncomingWindow(0x7FFF_FFFFL));
        Amqp10TestPeer sender = Amqp10TestPeer.connected(lab, 1);
        sender.attachSender(0, "q");
        int sent = 0;
        int received = 0;
        while (sent < 70_000) {
            List<byte[]> frames = new ArrayList<>();
            for (int i = 0; i < 50; i++) {
                frames.add(Amqp10TestFrames.frame(0, Amqp10TestPeer.transfer(0, sent++).setSettled(true),
                        Amqp10TestPeer.message("x")));
            }
            sender.send(frames.toArray(byte[][]::new));
            sender.wire.writtenBytes();
            peer.loop.run(peer.session::flushed);
            lab.loops.runAll();
            received += peer.frames().size();
        }
        assertThat(received).isEqualTo(70_000);
    }

    @Test
    void shouldIsolateSessionErrors() {
        peer.begin(0);
        peer.begin(1);
        peer.send(1, Amqp10TestPeer.sender(0, "s", "q"));
        peer.expect(1, Attach.class);
        peer.expect(1, Flow.class);
        peer.send(Amqp10TestPeer.transfer(3, 0));
        peer.expectEnd(SessionError.UNATTACHED_HANDLE);
        peer.send(Amqp10TestFrames.frame(1, Amqp10TestPeer.transfer(0, 0), Amqp10TestPeer.message("x")));
        assertThat(peer.expect(1, Disposition.class).getState()).isEqualTo(Accepted.getInstance());
    }

    /** Attach frames are retained for the link's lifetime and count against the connection's limit. */
    @Test
    @ExceedsLimit("Memory of a connection's links")
    void shouldRefuseLinksThatTakeTooMuchMemory() {
        peer.begin(0);
        for (int i = 0; i < 400; i++) {
            String name = "x".repeat(60_000) + i;
            peer.send(Amqp10TestPeer.sender(0, name, null));
            peer.expect(Attach.class);
            peer.expect(Flow.class);
            peer.send(new Detach().setHandle(0).setClosed(true));
            peer.expect(Detach.class);
        }
        int handle = 0;
        for (List<Frame> answers = List.of(); handle < 1_000; handle++) {
            peer.send(Amqp10TestPeer.sender(handle, "y".repeat(60_000) + handle, null));
            answers = peer.frames();
            if (answers.getFirst().performative() instanceof End end) {
                assertThat(end.getError().getCondition()).isEqualTo(AmqpError.RESOURCE_LIMIT_EXCEEDED);
                break;
            }
        }
        assertThat(handle).isBetween(400, 600);
        lab.assertBystanderProceeds();
        peer.send(new End());
        peer.begin(0);
        peer.attachSender(0, "q");
    }
}
