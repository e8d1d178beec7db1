package io.sluicemq.protocol.amqp10;

import static io.sluicemq.broker.settings.AddressConfigKeys.ADDRESS_FULL_POLICY;
import static io.sluicemq.broker.settings.AddressConfigKeys.MAX_SIZE_MESSAGES;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.protocol.amqp10.codec.Amqp10TestFrames;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.qpid.protonj2.types.Binary;
import org.apache.qpid.protonj2.types.messaging.Accepted;
import org.apache.qpid.protonj2.types.transport.AmqpError;
import org.apache.qpid.protonj2.types.transport.Attach;
import org.apache.qpid.protonj2.types.transport.Begin;
import org.apache.qpid.protonj2.types.transport.DeliveryState;
import org.apache.qpid.protonj2.types.transport.Detach;
import org.apache.qpid.protonj2.types.transport.Disposition;
import org.apache.qpid.protonj2.types.transport.End;
import org.apache.qpid.protonj2.types.transport.Flow;
import org.apache.qpid.protonj2.types.transport.ReceiverSettleMode;
import org.apache.qpid.protonj2.types.transport.Role;
import org.apache.qpid.protonj2.types.transport.Transfer;
import org.junit.jupiter.api.Test;

/** Resuming links with unsettled deliveries on the same connection (1.0 §2.6.5, §2.6.13; C063). */
class LinkResumeTest {

    private final Amqp10BrokerFixture lab =
            new Amqp10BrokerFixture(new AddressSettings(List.of(AddressRule.of("full")
                    .with(MAX_SIZE_MESSAGES, 1L)
                    .with(ADDRESS_FULL_POLICY, AddressFullPolicy.BLOCK))));
    private final Amqp10TestPeer peer = Amqp10TestPeer.connected(lab);

    private static Binary tag(long id) {
        return new Binary(("tag " + id).getBytes(StandardCharsets.US_ASCII));
    }

    private static Map<Binary, DeliveryState> unsettled(int first, int last) {
        Map<Binary, DeliveryState> map = new HashMap<>();
        for (int id = first; id <= last; id++) {
            map.put(tag(id), null);
        }
        return map;
    }

    private static Map<String, DeliveryState> unsettledMap(Attach attach) {
        Map<String, DeliveryState> reported = new HashMap<>();
        attach.getUnsettled().forEach(
                (tag, state) -> reported.put(new String(tag.asByteArray(), StandardCharsets.US_ASCII), state));
        return reported;
    }

    private static Attach second(Attach attach) {
        return attach.setReceiverSettleMode(ReceiverSettleMode.SECOND);
    }

    /** Sends ten unsettled deliveries, then detaches. */
    private void tenUnsettled() {
        peer.send(second(Amqp10TestPeer.sender(0, "s", "q")));
        peer.expect(Attach.class);
        for (int id = 0; id < 10; id++) {
            peer.send(Amqp10TestPeer.send(0, id, "" + id));
        }
        peer.frames();
        peer.send(new Detach().setHandle(0));
        assertThat(peer.expect(Detach.class).getClosed()).isFalse();
    }

    private void resume(long id, int tag) {
        peer.send(Amqp10TestFrames.frame(
                0, Amqp10TestPeer.transfer(0, id).setDeliveryTag(tag(tag).asByteArray()).setResume(true),
                Amqp10TestPeer.message("" + tag)));
    }

    @Test
    void shouldNotDuplicateResumedDeliveries() {
        tenUnsettled();
        peer.send(second(Amqp10TestPeer.sender(0, "s", "q")).setUnsettled(unsettled(0, 11)));
        Attach attach = peer.expect(Attach.class);
        assertThat(unsettledMap(attach)).hasSize(10).containsEntry("tag 3", Accepted.getInstance());
        assertThat(attach.getIncompleteUnsettled()).isFalse();
        for (int i = 0; i < 10; i++) {
            resume(10 + i, i);
            Disposition outcome = peer.expect(Disposition.class);
            assertThat(outcome.getFirst()).isEqualTo(10 + i);
            assertThat(outcome.getState()).isEqualTo(Accepted.getInstance());
        }
        assertThat(lab.counters().readyMessages()).isEqualTo(10);
        peer.send(Amqp10TestPeer.settle(Role.SENDER, 10, 19, Accepted.getInstance()));
        peer.send(Amqp10TestFrames.frame(0, Amqp10TestPeer.transfer(0, 20).setDeliveryTag(tag(3).asByteArray()),
                Amqp10TestPeer.message("new")));
        assertThat(peer.expect(Disposition.class).getFirst()).isEqualTo(20);
        assertThat(lab.counters().readyMessages()).isEqualTo(11);
    }

    @Test
    void shouldIgnoreUnknownResumedDelivery() {
        tenUnsettled();
        peer.send(second(Amqp10TestPeer.sender(0, "s", "q")).setUnsettled(unsettled(0, 11)));
        peer.expect(Attach.class);
        resume(10, 11);
        peer.send(
                Amqp10TestFrames.frame(0,
                        Amqp10TestPeer.transfer(0, 12).setDeliveryTag(tag(12).asByteArray()).setResume(true)
                                .setMore(true),
                        Amqp10TestPeer.message("x")),
                Amqp10TestFrames.frame(0, new Transfer().setHandle(0).setResume(true), new byte[50]));
        peer.expectNothing();
        assertThat(lab.counters().readyMessages()).isEqualTo(10);
        peer.send(Amqp10TestFrames.frame(0, Amqp10TestPeer.transfer(0, 13), Amqp10TestPeer.message("new")));
        assertThat(peer.expect(Disposition.class).getFirst()).isEqualTo(13);
    }

    @Test
    void shouldForgetDeliveriesMissingFromPeersMap() {
        tenUnsettled();
        peer.send(Amqp10TestPeer.sender(0, "s", "q"));
        assertThat(peer.expect(Attach.class).getUnsettled()).isNullOrEmpty();
        peer.send(Amqp10TestFrames.frame(0, Amqp10TestPeer.transfer(0, 10).setDeliveryTag(tag(3).asByteArray()),
                Amqp10TestPeer.message("new")));
        assertThat(peer.expect(Disposition.class).getState()).isEqualTo(Accepted.getInstance());
        assertThat(lab.counters().readyMessages()).isEqualTo(11);
    }

    @Test
    void shouldForgetDeliveryResumedAsSettled() {
        tenUnsettled();
        peer.send(second(Amqp10TestPeer.sender(0, "s", "q")).setUnsettled(unsettled(0, 9)));
        peer.expect(Attach.class);
        peer.send(Amqp10TestFrames.frame(0,
                Amqp10TestPeer.transfer(0, 10).setDeliveryTag(tag(0).asByteArray()).setResume(true)
                        .setSettled(true)));
        peer.send(Amqp10TestFrames.frame(0,
                Amqp10TestPeer.transfer(0, 11).setDeliveryTag(tag(1).asByteArray()).setResume(true)
                        .setAborted(true)));
        peer.expectNothing();
        peer.send(Amqp10TestFrames.frame(0, Amqp10TestPeer.transfer(0, 12).setDeliveryTag(tag(0).asByteArray()),
                Amqp10TestPeer.message("new")));
        assertThat(peer.expect(Disposition.class).getFirst()).isEqualTo(12);
        peer.send(Amqp10TestFrames.frame(0, Amqp10TestPeer.transfer(0, 13).setDeliveryTag(tag(5).asByteArray()),
                Amqp10TestPeer.message("twice")));
        peer.expectDetach(AmqpError.NOT_ALLOWED);
    }

    @Test
    void shouldDiscardStateOfClosedLink() {
        tenUnsettled();
        peer.send(second(Amqp10TestPeer.sender(0, "s", "q")).setUnsettled(unsettled(0, 9)));
        peer.expect(Attach.class);
        peer.send(new Detach().setHandle(0).setClosed(true));
        peer.expect(Detach.class);
        peer.send(second(Amqp10TestPeer.sender(0, "s", "q")).setUnsettled(unsettled(0, 9)));
        assertThat(peer.expect(Attach.class).getUnsettled()).isNullOrEmpty();
    }

    @Test
    void shouldResumeInAnotherSession() {
        peer.send(1, Amqp10TestPeer.begin());
        peer.expect(1, Begin.class);
        tenUnsettled();
        peer.send(new End());
        peer.expect(End.class);
        peer.send(1, second(Amqp10TestPeer.sender(0, "s", "q")).setUnsettled(unsettled(0, 9)));
        assertThat(peer.expect(1, Attach.class).getUnsettled()).hasSize(10);
    }

    @Test
    void shouldSendLateOutcomeOnResumedLink() {
        peer.send(Amqp10TestPeer.sender(0, "s", null));
        peer.expect(Attach.class);
        byte[] to = Amqp10TestFrames.encode(new org.apache.qpid.protonj2.types.messaging.Properties().setTo("full"));
        for (int id = 0; id < 2; id++) {
            peer.send(Amqp10TestFrames.frame(0, Amqp10TestPeer.transfer(0, id),
                    Amqp10TestFrames.join(to, Amqp10TestPeer.message("" + id))));
        }
        peer.expectOutcome(0, 0, Accepted.class);
        peer.send(new Detach().setHandle(0));
        peer.expect(Detach.class);
        peer.send(Amqp10TestPeer.sender(0, "s", null).setUnsettled(unsettled(1, 1)));
        Attach attach = peer.expect(Attach.class);
        assertThat(unsettledMap(attach)).hasSize(1).containsEntry("tag 1", null);
        resume(2, 1);
        peer.expectNothing();
        Amqp10TestPeer receiver = Amqp10TestPeer.connected(lab, 1);
        receiver.attachReceiver(0, "full");
        receiver.send(Amqp10TestPeer.credit(0, 0, 10));
        assertThat(receiver.receive(0, 0)).isEqualTo("0");
        receiver.send(Amqp10TestPeer.settle(Role.RECEIVER, 0, 0, Accepted.getInstance()));
        peer.expectOutcome(2, 2, Accepted.class);
        assertThat(receiver.receive(0, 1)).isEqualTo("1");
    }

    @Test
    void shouldFlagIncompleteUnsettledMap() {
        Amqp10TestPeer small =
                Amqp10TestPeer.opened(lab, 0, Amqp10BrokerFixture.OPTIONS, Amqp10TestPeer.open().setMaxFrameSize(512));
        small.begin(0);
        small.send(second(Amqp10TestPeer.sender(0, "s", "q")));
        small.expect(Attach.class);
        for (int id = 0; id < 100; id++) {
            small.send(Amqp10TestPeer.send(0, id, "" + id));
        }
        small.frames();
        small.send(new Detach().setHandle(0));
        small.expect(Detach.class);
        small.send(second(Amqp10TestPeer.sender(0, "s", "q")).setUnsettled(unsettled(0, 99)));
        Attach attach = small.expect(Attach.class);
        assertThat(attach.getIncompleteUnsettled()).isTrue();
        assertThat(attach.getUnsettled()).hasSizeBetween(3, 50);
        small.expect(Flow.class);
    }

    /** The limit applies across links, and retained deliveries count as message memory. */
    @Test
    void shouldKeepALimitedNumberOfDeliveries() {
        int each = 800;
        int links = SuspendedProducerLinks.MAX_DELIVERIES / each;
        long id = 0;
        long perLink = 0;
        for (int link = 0; link <= links; link++) {
            peer.send(second(Amqp10TestPeer.sender(0, "s" + link, "topic://nobody")));
            peer.expect(Attach.class);
            java.util.ArrayList<byte[]> frames = new java.util.ArrayList<>();
            for (int i = 0; i < each; i++, id++) {
                frames.add(Amqp10TestFrames.frame(
                        0, Amqp10TestPeer.transfer(0, id).setDeliveryTag(tag(i).asByteArray()),
                        Amqp10TestPeer.message("x")));
                if (frames.size() == 100) {
                    peer.send(frames.toArray(byte[][]::new));
                    peer.frames();
                    frames.clear();
                }
            }
            peer.send(new Detach().setHandle(0));
            peer.expect(Detach.class);
            long held = lab.counters().messageBytes();
            if (link == 0) {
                perLink = held;
                assertThat(perLink).isPositive();
            }
            assertThat(held).isEqualTo(perLink * Math.min(link + 1, links));
        }
        peer.send(second(Amqp10TestPeer.sender(0, "s0", "topic://nobody")).setUnsettled(unsettled(0, 9)));
        assertThat(peer.expect(Attach.class).getUnsettled()).isNullOrEmpty();
        peer.send(second(Amqp10TestPeer.sender(1, "s1", "topic://nobody")).setUnsettled(unsettled(0, 9)));
        assertThat(peer.expect(Attach.class).getUnsettled()).hasSize(10);
        peer.dropConnection();
        assertThat(lab.counters().messageBytes()).isZero();
    }

    /** Delivery IDs belong to a session, so an inherited delivery's old ID may be another link's. */
    @Test
    void shouldKeepOtherLinksDeliveriesWhenUnresumedLinkEnds() {
        tenUnsettled();
        peer.begin(1);
        peer.send(1, second(Amqp10TestPeer.sender(0, "other", "q")));
        peer.send(Amqp10TestFrames.frame(1, Amqp10TestPeer.transfer(0, 0), Amqp10TestPeer.message("a")));
        peer.send(1, second(Amqp10TestPeer.sender(1, "s", "q")).setUnsettled(unsettled(0, 9)));
        peer.send(1, new Detach().setHandle(1));
        peer.send(1, new Detach().setHandle(0));
        peer.frames();
        peer.send(1, second(Amqp10TestPeer.sender(0, "other", "q")).setUnsettled(unsettled(0, 0)));
        assertThat(peer.expect(1, Attach.class).getUnsettled()).hasSize(1);
    }

    @Test
    void shouldAcceptRepeatedTagsButNotResumeThem() {
        peer.send(second(Amqp10TestPeer.sender(0, "s", "q")));
        peer.expect(Attach.class);
        peer.expect(Flow.class);
        for (int id = 0; id < 3; id++) {
            Transfer transfer = Amqp10TestPeer.transfer(0, id).setDeliveryTag(tag(id % 2).asByteArray());
            peer.send(Amqp10TestFrames.frame(0, transfer, Amqp10TestPeer.message("m")));
            Disposition outcome = peer.expect(Disposition.class);
            assertThat(outcome.getFirst()).isEqualTo(id);
            assertThat(outcome.getState()).isEqualTo(Accepted.getInstance());
        }
        assertThat(lab.counters().readyMessages()).isEqualTo(3);
        peer.send(new Detach().setHandle(0));
        assertThat(peer.expect(Detach.class).getError()).isNull();
        peer.send(second(Amqp10TestPeer.sender(0, "s", "q")).setUnsettled(unsettled(0, 1)));
        assertThat(unsettledMap(peer.expect(Attach.class))).containsOnlyKeys("tag 1");
    }
}
