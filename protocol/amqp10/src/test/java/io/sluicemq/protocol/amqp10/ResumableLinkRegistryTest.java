package io.sluicemq.protocol.amqp10;

import static io.sluicemq.broker.settings.AddressConfigKeys.ADDRESS_FULL_POLICY;
import static io.sluicemq.broker.settings.AddressConfigKeys.MAX_SIZE_MESSAGES;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.Completion;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.message.Message;
import io.sluicemq.base.Loop;
import io.sluicemq.base.MutableLimit;
import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.protocol.amqp10.codec.Amqp10TestFrames;
import io.sluicemq.protocol.amqp10.codec.Amqp10TestFrames.Frame;
import io.sluicemq.protocol.amqp10.message.Amqp10MessageFormat;
import io.sluicemq.testkit.ManualLoop;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.apache.qpid.protonj2.types.Binary;
import org.apache.qpid.protonj2.types.Symbol;
import org.apache.qpid.protonj2.types.UnsignedInteger;
import org.apache.qpid.protonj2.types.messaging.Accepted;
import org.apache.qpid.protonj2.types.messaging.Modified;
import org.apache.qpid.protonj2.types.messaging.Properties;
import org.apache.qpid.protonj2.types.messaging.Rejected;
import org.apache.qpid.protonj2.types.messaging.Released;
import org.apache.qpid.protonj2.types.messaging.Source;
import org.apache.qpid.protonj2.types.messaging.Target;
import org.apache.qpid.protonj2.types.messaging.TerminusDurability;
import org.apache.qpid.protonj2.types.messaging.TerminusExpiryPolicy;
import org.apache.qpid.protonj2.types.transport.Attach;
import org.apache.qpid.protonj2.types.transport.DeliveryState;
import org.apache.qpid.protonj2.types.transport.Detach;
import org.apache.qpid.protonj2.types.transport.Disposition;
import org.apache.qpid.protonj2.types.transport.LinkError;
import org.apache.qpid.protonj2.types.transport.ReceiverSettleMode;
import org.apache.qpid.protonj2.types.transport.Role;
import org.apache.qpid.protonj2.types.transport.Transfer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Resuming links on another connection of the same container (1.0 §2.6.1, §2.6.5, §2.6.13). */
class ResumableLinkRegistryTest {

    private static final long SECOND = TimeUnit.SECONDS.toNanos(1);

    private final Amqp10BrokerFixture lab =
            new Amqp10BrokerFixture(new AddressSettings(List.of(AddressRule.of("full")
                    .with(MAX_SIZE_MESSAGES, 1L)
                    .with(ADDRESS_FULL_POLICY, AddressFullPolicy.BLOCK))));

    // ---- the peer sends

    private static Attach sender(String address) {
        return Amqp10TestPeer.sender(0, "s", null)
                .setTarget(new Target().setAddress(address).setExpiryPolicy(TerminusExpiryPolicy.NEVER))
                .setReceiverSettleMode(ReceiverSettleMode.SECOND);
    }

    private static Binary sendersTag(long id) {
        return new Binary(("tag " + id).getBytes(StandardCharsets.US_ASCII));
    }

    /** Returns the unsettled map with its tags as text. */
    private static Map<String, DeliveryState> unsettledMap(Attach attach) {
        Map<String, DeliveryState> reported = new HashMap<>();
        if (attach.getUnsettled() != null) {
            attach.getUnsettled().forEach((tag, state) -> reported.put(
                    new String(tag.asByteArray(), StandardCharsets.US_ASCII), state));
        }
        return reported;
    }

    private static Map<Binary, DeliveryState> sendersMap(int first, int last) {
        Map<Binary, DeliveryState> map = new HashMap<>();
        for (int id = first; id <= last; id++) {
            map.put(sendersTag(id), null);
        }
        return map;
    }

    private static void resume(Amqp10TestPeer peer, long id, int tag) {
        peer.send(Amqp10TestFrames.frame(
                0, Amqp10TestPeer.transfer(0, id).setDeliveryTag(sendersTag(tag).asByteArray()).setResume(true),
                Amqp10TestPeer.message("" + tag)));
    }

    private Amqp10TestPeer tenSent(Attach attach) {
        Amqp10TestPeer peer = Amqp10TestPeer.connected(lab, 1);
        peer.send(attach);
        peer.expect(Attach.class);
        for (int id = 0; id < 10; id++) {
            peer.send(Amqp10TestPeer.send(0, id, "" + id));
        }
        peer.frames();
        return peer;
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1})
    void shouldReportOutcomesToSenderOnAnotherConnection(int loop) {
        tenSent(sender("q")).dropConnection();
        Amqp10TestPeer again = Amqp10TestPeer.connected(lab, loop);
        again.send(sender("q").setUnsettled(sendersMap(0, 11)));
        Attach attach = again.expect(Attach.class);
        assertThat(unsettledMap(attach)).hasSize(10).containsEntry("tag 3", Accepted.getInstance());
        assertThat(attach.getIncompleteUnsettled()).isFalse();
        for (int i = 0; i < 10; i++) {
            resume(again, i, i);
            Disposition outcome = again.expect(Disposition.class);
            assertThat(outcome.getFirst()).isEqualTo(i);
            assertThat(outcome.getState()).isEqualTo(Accepted.getInstance());
        }
        assertThat(lab.counters().readyMessages()).isEqualTo(10);
        again.send(Amqp10TestPeer.settle(Role.SENDER, 0, 9, Accepted.getInstance()));
        again.dropConnection();
        Amqp10TestPeer third = Amqp10TestPeer.connected(lab, 1);
        third.send(sender("q").setUnsettled(sendersMap(0, 11)));
        assertThat(third.expect(Attach.class).getUnsettled()).isNullOrEmpty();
    }

    @Test
    void shouldDiscardStateOfClosedSender() {
        Amqp10TestPeer peer = tenSent(sender("q"));
        peer.send(new Detach().setHandle(0).setClosed(true));
        peer.dropConnection();
        Amqp10TestPeer again = Amqp10TestPeer.connected(lab, 0);
        again.send(sender("q").setUnsettled(sendersMap(0, 9)));
        assertThat(again.expect(Attach.class).getUnsettled()).isNullOrEmpty();
    }

    @Test
    void shouldNotRetainOrdinaryLinksAcrossConnections() {
        tenSent(sender("q").setTarget(new Target().setAddress("q"))).dropConnection();
        Amqp10TestPeer again = Amqp10TestPeer.connected(lab, 0);
        again.send(sender("q").setUnsettled(sendersMap(0, 9)));
        assertThat(again.expect(Attach.class).getUnsettled()).isNullOrEmpty();
    }

    @Test
    void shouldRetainSenderStateUntilTimeout() {
        for (boolean late : new boolean[] {false, true}) {
            Attach attach = sender("q").setTarget(new Target()
                    .setAddress("q")
                    .setExpiryPolicy(TerminusExpiryPolicy.CONNECTION_CLOSE)
                    .setTimeout(UnsignedInteger.valueOf(30)));
            tenSent(attach).dropConnection();
            lab.loops.advance((late ? 31 : 29) * SECOND);
            Amqp10TestPeer again = Amqp10TestPeer.connected(lab, 0);
            again.send(attach.copy().setUnsettled(sendersMap(0, 9)));
            Attach answer = again.expect(Attach.class);
            assertThat(answer.<Target>getTarget().getTimeout()).isEqualTo(UnsignedInteger.valueOf(30));
            if (late) {
                assertThat(answer.getUnsettled()).isNullOrEmpty();
            } else {
                assertThat(answer.getUnsettled()).hasSize(10);
            }
            again.send(new Detach().setHandle(0).setClosed(true));
            again.dropConnection();
        }
    }

    @Test
    void shouldIsolateContainersAndVirtualHosts() {
        tenSent(sender("q")).dropConnection();
        for (var open : List.of(
                Amqp10TestPeer.open().setContainerId("another"), Amqp10TestPeer.open().setHostname("vhost:other"))) {
            Amqp10TestPeer other = Amqp10TestPeer.opened(lab, 0, Amqp10BrokerFixture.OPTIONS, open);
            other.begin(0);
            other.send(sender("q").setUnsettled(sendersMap(0, 9)));
            assertThat(other.expect(Attach.class).getUnsettled()).isNullOrEmpty();
        }
        Amqp10TestPeer again = Amqp10TestPeer.connected(lab, 0);
        again.send(sender("q").setUnsettled(sendersMap(0, 9)));
        assertThat(again.expect(Attach.class).getUnsettled()).hasSize(10);
    }

    private static byte[] toFull(long id) {
        byte[] to = Amqp10TestFrames.encode(new Properties().setTo("full"));
        return Amqp10TestFrames.frame(0, Amqp10TestPeer.transfer(0, id),
                Amqp10TestFrames.join(to, Amqp10TestPeer.message("" + id)));
    }

    private Amqp10TestPeer senderWithBlockedMessage() {
        Amqp10TestPeer peer = Amqp10TestPeer.connected(lab, 1);
        peer.send(sender(null));
        peer.expect(Attach.class);
        peer.send(toFull(0), toFull(1));
        assertThat(peer.expect(Disposition.class).getFirst()).isZero();
        peer.expectNothing();
        return peer;
    }

    /** The released outcome tells the sender that the message was not stored. */
    @ParameterizedTest
    @ValueSource(ints = {0, 1})
    void shouldReleaseBlockedMessageOnConnectionLoss(int loop) {
        senderWithBlockedMessage().dropConnection();
        Amqp10TestPeer again = Amqp10TestPeer.connected(lab, loop);
        again.send(sender(null).setUnsettled(sendersMap(0, 1)));
        Attach attach = again.expect(Attach.class);
        assertThat(unsettledMap(attach))
                .containsEntry("tag 0", Accepted.getInstance())
                .containsEntry("tag 1", Released.getInstance());
        resume(again, 0, 1);
        assertThat(again.expect(Disposition.class).getState()).isEqualTo(Released.getInstance());
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1})
    void shouldForwardLateOutcomeToNewConnection(int loop) {
        Amqp10TestPeer peer = senderWithBlockedMessage();
        peer.send(new Detach().setHandle(0));
        peer.expect(Detach.class);
        Amqp10TestPeer again = Amqp10TestPeer.connected(lab, loop);
        again.send(sender(null).setUnsettled(sendersMap(1, 1)));
        assertThat(unsettledMap(again.expect(Attach.class))).hasSize(1).containsEntry("tag 1", null);
        resume(again, 0, 1);
        again.expectNothing();
        Amqp10TestPeer receiver = Amqp10TestPeer.connected(lab, 0);
        receiver.attachReceiver(5, "full");
        receiver.send(Amqp10TestPeer.credit(5, 0, 10));
        assertThat(receiver.receive(0, 0)).isEqualTo("0");
        receiver.send(Amqp10TestPeer.settle(Role.RECEIVER, 0, 0, Accepted.getInstance()));
        Disposition outcome = again.expect(Disposition.class);
        assertThat(outcome.getFirst()).isZero();
        assertThat(outcome.getState()).isEqualTo(Accepted.getInstance());
        assertThat(receiver.receive(0, 1)).isEqualTo("1");
    }

    // ---- the peer receives

    private static Attach receiver() {
        return Amqp10TestPeer.receiver(0, "r", null).setSource(
                new Source().setAddress("q").setExpiryPolicy(TerminusExpiryPolicy.NEVER));
    }

    private static Binary receiversTag(long tag) {
        return new Binary(ByteBuffer.allocate(Long.BYTES).putLong(tag).array());
    }

    private void publish(int messages) {
        Amqp10TestPeer publisher = Amqp10TestPeer.opened(lab, 1, Amqp10BrokerFixture.OPTIONS,
                Amqp10TestPeer.open().setContainerId("publisher"));
        publisher.begin(0);
        publisher.attachSender(0, "q");
        for (int i = 0; i < messages; i++) {
            publisher.send(Amqp10TestFrames.frame(0, Amqp10TestPeer.transfer(0, i).setSettled(true),
                    Amqp10TestPeer.message("" + i)));
        }
        publisher.dropConnection();
    }

    private Amqp10TestPeer received(int loop, int messages) {
        publish(messages);
        Amqp10TestPeer peer = Amqp10TestPeer.connected(lab, loop);
        peer.send(receiver());
        peer.expect(Attach.class);
        peer.send(Amqp10TestPeer.credit(0, 0, 100));
        assertThat(peer.frames()).hasSize(messages);
        return peer;
    }

    private static List<String> texts(List<Frame> frames) {
        List<String> texts = new ArrayList<>();
        for (Frame frame : frames) {
            Transfer transfer = (Transfer) frame.performative();
            texts.add((transfer.getResume() ? "again " : "") + Amqp10TestPeer.text(frame.payload()));
        }
        return texts;
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1})
    void shouldResumeReceiverOnAnotherConnection(int loop) {
        received(1, 5).dropConnection();
        assertThat(lab.counters().readyMessages()).as("kept for the receiver").isZero();
        assertThat(lab.counters().unsettledMessages()).isEqualTo(5);
        Amqp10TestPeer again = Amqp10TestPeer.connected(lab, loop);
        Map<Binary, DeliveryState> map = new HashMap<>();
        map.put(receiversTag(0), null);
        map.put(receiversTag(1), Accepted.getInstance());
        map.put(receiversTag(2), new Rejected());
        map.put(receiversTag(3), new org.apache.qpid.protonj2.types.messaging.Received()
                .setSectionNumber(UnsignedInteger.ZERO)
                .setSectionOffset(org.apache.qpid.protonj2.types.UnsignedLong.ZERO));
        map.put(receiversTag(77), null);
        again.send(receiver().setUnsettled(map));
        Attach attach = again.expect(Attach.class);
        Map<Long, DeliveryState> reported = new HashMap<>();
        attach.getUnsettled().forEach((tag, state) -> reported.put(
                ByteBuffer.wrap(tag.asByteArray()).getLong(), state));
        assertThat(reported).containsOnlyKeys(0L, 1L, 2L, 3L);
        assertThat(reported.get(1L)).isEqualTo(Accepted.getInstance());
        assertThat(reported.get(0L)).isNull();
        // Unlisted deliveries are requeued; the accepted one is removed, and the rejected one is in DLQ.
        assertThat(lab.counters().readyMessages()).isEqualTo(2);
        assertThat(lab.counters().unsettledMessages()).isEqualTo(2);

        again.send(Amqp10TestPeer.credit(0, 0, 4));
        List<Frame> frames = again.frames();
        assertThat(frames).hasSize(4).allSatisfy(
                frame -> assertThat(((Transfer) frame.performative()).getResume()).isTrue());
        for (int i = 0; i < 4; i++) {
            Transfer transfer = (Transfer) frames.get(i).performative();
            assertThat(transfer.getDeliveryTag().tagBytes()).isEqualTo(receiversTag(i).asByteArray());
            boolean over = i == 1 || i == 2;
            assertThat(transfer.getSettled()).isEqualTo(over);
            if (over) {
                assertThat(transfer.getState()).isInstanceOf(i == 1 ? Accepted.class : Rejected.class);
                assertThat(frames.get(i).payload()).isEmpty();
            } else {
                assertThat(Amqp10TestPeer.text(frames.get(i).payload())).isEqualTo("" + i);
            }
        }
        again.send(Amqp10TestPeer.credit(0, 4, 1));
        Frame unknown = again.next();
        assertThat(((Transfer) unknown.performative()).getResume()).isFalse();
        assertThat(Amqp10TestPeer.text(unknown.payload())).isEqualTo("4");
        assertThat(((Transfer) unknown.performative()).getDeliveryTag().tagBytes()).isNotIn(
                receiversTag(0).asByteArray(), receiversTag(4).asByteArray());
        again.send(Amqp10TestPeer.settle(Role.RECEIVER, 0, 4, Accepted.getInstance()));
        again.expectNothing();
        assertThat(lab.counters().readyMessages() + lab.counters().unsettledMessages()).as("only the dead letter")
                .isOne();
    }

    /** An attach without an unsettled map resumes nothing. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shouldRedeliverUnlistedDeliveries(boolean orderly) {
        Amqp10TestPeer peer = received(1, 3);
        if (orderly) {
            peer.send(new Detach().setHandle(0));
            peer.expect(Detach.class);
        }
        peer.dropConnection();
        Amqp10TestPeer again = Amqp10TestPeer.connected(lab, 0);
        again.send(receiver());
        assertThat(again.expect(Attach.class).getUnsettled()).isNullOrEmpty();
        again.send(Amqp10TestPeer.credit(0, 0, 100));
        List<Frame> frames = again.frames();
        assertThat(texts(frames)).containsExactly("0", "1", "2");
        var header = (org.apache.qpid.protonj2.types.messaging.Header) DecodedSections.read(frames.getFirst().payload())
                .getFirst();
        assertThat(header.getDeliveryCount()).isEqualTo(orderly ? 0 : 1);
    }

    /** §3.4.5: undeliverable-here applies to the link, whichever connection it is on. */
    @ParameterizedTest
    @ValueSource(ints = {0, 1})
    void shouldHonourUndeliverableHereAfterResume(int loop) {
        received(1, 4).dropConnection();
        Amqp10TestPeer again = Amqp10TestPeer.connected(lab, loop);
        Map<Binary, DeliveryState> map = new HashMap<>();
        map.put(receiversTag(0), new Modified().setUndeliverableHere(true));
        for (int i = 1; i < 4; i++) {
            map.put(receiversTag(i), null);
        }
        again.send(receiver().setUnsettled(map));
        assertThat(again.expect(Attach.class).getUnsettled()).hasSize(4);
        again.send(Amqp10TestPeer.credit(0, 0, 100));
        assertThat(again.frames()).hasSize(4);
        again.send(Amqp10TestPeer.settle(Role.RECEIVER, 1, 1, new Modified().setUndeliverableHere(true)));
        again.send(Amqp10TestPeer
                .settle(Role.RECEIVER, 2, 2, new Modified().setUndeliverableHere(true).setDeliveryFailed(true))
                .setSettled(false));
        assertThat(again.frames()).as("settled, so nothing is redelivered").hasSize(1);
        again.send(Amqp10TestPeer.settle(Role.RECEIVER, 3, 3, new Modified()));
        assertThat(texts(again.frames())).as("redelivered messages").containsExactly("3");
        assertThat(lab.counters().readyMessages()).isEqualTo(3);

        Amqp10TestPeer other = Amqp10TestPeer.connected(lab, 1);
        other.attachReceiver(0, "q");
        other.send(Amqp10TestPeer.credit(0, 0, 100));
        assertThat(texts(other.frames())).containsExactly("0", "1", "2");
    }

    /** A pre-settled link cannot resume deliveries. */
    @Test
    void shouldRedeliverOnPresettledLink() {
        received(1, 3).dropConnection();
        Amqp10TestPeer again = Amqp10TestPeer.connected(lab, 0);
        Map<Binary, DeliveryState> map = new HashMap<>();
        map.put(receiversTag(0), Accepted.getInstance());
        map.put(receiversTag(1), null);
        again.send(receiver().setUnsettled(map).setSenderSettleMode(
                org.apache.qpid.protonj2.types.transport.SenderSettleMode.SETTLED));
        assertThat(again.expect(Attach.class).getUnsettled()).hasSize(1);
        again.send(Amqp10TestPeer.credit(0, 0, 10));
        List<Frame> frames = again.frames();
        assertThat(frames).hasSize(3).allMatch(frame -> ((Transfer) frame.performative()).getSettled());
        assertThat(texts(frames.subList(1, 3))).containsExactly("1", "2");
        assertThat(lab.counters().readyMessages() + lab.counters().unsettledMessages()).isZero();
    }

    @Test
    void shouldRequeueWhenReceiverCloses() {
        Amqp10TestPeer peer = received(1, 3);
        peer.send(new Detach().setHandle(0).setClosed(true));
        peer.expect(Detach.class);
        assertThat(lab.counters().readyMessages()).isEqualTo(3);
    }

    @Test
    void shouldRequeueWhenSuspendedLinkExpires() {
        publish(3);
        Amqp10TestPeer peer = Amqp10TestPeer.connected(lab, 1);
        peer.send(receiver().setSource(new Source()
                .setAddress("q").setExpiryPolicy(TerminusExpiryPolicy.SESSION_END)
                .setTimeout(UnsignedInteger.valueOf(30))));
        assertThat(peer.expect(Attach.class).getSource().getTimeout()).isEqualTo(UnsignedInteger.valueOf(30));
        peer.send(Amqp10TestPeer.credit(0, 0, 100));
        assertThat(peer.frames()).hasSize(3);
        peer.dropConnection();
        lab.loops.advance(29 * SECOND);
        assertThat(lab.counters().unsettledMessages()).isEqualTo(3);
        lab.loops.advance(2 * SECOND);
        assertThat(lab.counters().unsettledMessages()).isZero();
        assertThat(lab.counters().readyMessages()).isEqualTo(3);
    }

    /** The second connection is lost before all resumed deliveries are sent. */
    @Test
    void shouldRetainStateAcrossRepeatedResumes() {
        received(1, 5).dropConnection();
        Map<Binary, DeliveryState> map = new HashMap<>();
        for (int i = 0; i < 5; i++) {
            map.put(receiversTag(i), null);
        }
        for (int i = 0; i < 4; i++) {
            Amqp10TestPeer again = Amqp10TestPeer.connected(lab, i % 2);
            again.send(receiver().setUnsettled(map));
            assertThat(again.expect(Attach.class).getUnsettled()).hasSize(5);
            again.send(Amqp10TestPeer.credit(0, 0, i));
            assertThat(texts(again.frames())).hasSize(i).allMatch(text -> text.startsWith("again "));
            again.dropConnection();
        }
        Amqp10TestPeer last = Amqp10TestPeer.connected(lab, 0);
        last.send(receiver().setUnsettled(map));
        last.expect(Attach.class);
        last.send(Amqp10TestPeer.credit(0, 0, 10));
        assertThat(texts(last.frames())).containsExactly("again 0", "again 1", "again 2", "again 3", "again 4");
        last.send(Amqp10TestPeer.settle(Role.RECEIVER, 0, 4, Accepted.getInstance()));
        publish(2);
        assertThat(texts(last.frames())).containsExactly("0", "1");
        assertThat(lab.counters().unsettledMessages()).isEqualTo(2);
    }

    @Test
    void shouldResumeALargeDeliveryInManyFrames() {
        Amqp10TestPeer publisher = Amqp10TestPeer.opened(lab, 1, Amqp10BrokerFixture.OPTIONS,
                Amqp10TestPeer.open().setContainerId("publisher"));
        publisher.begin(0);
        publisher.attachSender(0, "q");
        byte[] large = new byte[400_000];
        publisher.send(Amqp10TestPeer.inFrames(0, 0, Amqp10TestPeer.message(large), 60_000));
        Amqp10TestPeer peer = Amqp10TestPeer.connected(lab, 1);
        peer.send(1, Amqp10TestPeer.begin().setIncomingWindow(2));
        peer.frames();
        peer.send(1, receiver());
        peer.frames();
        peer.send(1, Amqp10TestPeer.credit(0, 0, 10).setIncomingWindow(2));
        assertThat(peer.frames()).hasSize(2);
        peer.dropConnection();
        Amqp10TestPeer again = Amqp10TestPeer.connected(lab, 0);
        Map<Binary, DeliveryState> map = new HashMap<>();
        map.put(receiversTag(0), null);
        again.send(receiver().setUnsettled(map));
        assertThat(again.expect(Attach.class).getUnsettled()).hasSize(1);
        again.send(Amqp10TestPeer.credit(0, 0, 10));
        List<Frame> frames = again.frames();
        byte[] whole = new byte[0];
        for (Frame frame : frames) {
            whole = Amqp10TestFrames.join(whole, frame.payload());
        }
        assertThat(((Transfer) frames.getFirst().performative()).getResume()).isTrue();
        assertThat(((Transfer) frames.getLast().performative()).getMore()).isFalse();
        assertThat(Amqp10TestPeer.data(whole)).isEqualTo(large);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shouldReleaseDeliveriesOfDeletedQueue(boolean comesBack) {
        publish(3);
        Attach attach = receiver();
        attach.getSource().setExpiryPolicy(TerminusExpiryPolicy.CONNECTION_CLOSE)
                .setTimeout(UnsignedInteger.valueOf(10));
        Amqp10TestPeer peer = Amqp10TestPeer.connected(lab, 1);
        peer.send(attach);
        peer.expect(Attach.class);
        peer.send(Amqp10TestPeer.credit(0, 0, 10));
        assertThat(peer.frames()).hasSize(3);
        peer.dropConnection();
        lab.deleteQueue("q");
        if (comesBack) {
            Amqp10TestPeer again = Amqp10TestPeer.connected(lab, 0);
            Map<Binary, DeliveryState> map = new HashMap<>();
            map.put(receiversTag(0), Accepted.getInstance());
            map.put(receiversTag(1), null);
            again.send(attach.copy().setUnsettled(map));
            assertThat(again.expect(Attach.class).getUnsettled()).hasSize(2);
            again.send(Amqp10TestPeer.credit(0, 0, 10));
            assertThat(again.frames()).hasSize(2);
            again.send(Amqp10TestPeer.settle(Role.RECEIVER, 0, 10, Accepted.getInstance()));
            again.dropConnection();
        } else {
            lab.loops.advance(11 * SECOND);
        }
        assertThat(lab.counters().unsettledMessages()).isZero();
        assertThat(lab.counters().messageBytes()).isZero();
    }

    @Test
    void shouldResumeADurableSubscription() {
        Attach attach = receiver().setSource(new Source()
                .setAddress("t").setCapabilities(Symbol.valueOf("topic")).setDurable(TerminusDurability.UNSETTLED_STATE)
                .setExpiryPolicy(TerminusExpiryPolicy.NEVER));
        Amqp10TestPeer peer = Amqp10TestPeer.connected(lab, 1);
        peer.send(attach);
        peer.expect(Attach.class);
        peer.send(Amqp10TestPeer.sender(1, "p", "topic://t"));
        peer.send(Amqp10TestPeer.send(1, 0, "m"));
        peer.frames();
        peer.send(Amqp10TestPeer.credit(0, 0, 10));
        assertThat(peer.frames()).hasSize(1);
        peer.dropConnection();
        Amqp10TestPeer again = Amqp10TestPeer.connected(lab, 0);
        Map<Binary, DeliveryState> map = new HashMap<>();
        map.put(receiversTag(0), null);
        again.send(attach.copy().setUnsettled(map));
        assertThat(again.expect(Attach.class).getUnsettled()).hasSize(1);
        again.send(Amqp10TestPeer.credit(0, 0, 10));
        assertThat(texts(again.frames())).containsExactly("again m");
        again.send(new Detach().setHandle(0).setClosed(true));
        again.expect(Detach.class);
        assertThat(lab.counters().queues()).isZero();
    }

    /** Unsettled deliveries go to the subscription's other links. */
    @Test
    void shouldNotRetainSharedSubscriptionDeliveries() {
        Attach attach = receiver().setSource(new Source()
                .setAddress("t").setCapabilities(Symbol.valueOf("topic"), Symbol.valueOf("shared"))
                .setDurable(TerminusDurability.UNSETTLED_STATE).setExpiryPolicy(TerminusExpiryPolicy.NEVER));
        Amqp10TestPeer peer = Amqp10TestPeer.connected(lab, 1);
        peer.send(attach);
        peer.expect(Attach.class);
        peer.send(attach.copy().setName("r|2").setHandle(1));
        peer.expect(Attach.class);
        peer.send(Amqp10TestPeer.sender(2, "p", "topic://t"));
        peer.send(Amqp10TestPeer.send(2, 0, "m"));
        peer.frames();
        peer.send(Amqp10TestPeer.credit(0, 0, 10));
        assertThat(peer.frames()).hasSize(1);
        peer.send(Amqp10TestPeer.credit(1, 0, 10));
        peer.send(new Detach().setHandle(0));
        peer.expect(Detach.class);
        assertThat(texts(peer.frames())).containsExactly("m");
    }

    // ---- stealing

    /** §2.6.1: the new link takes over the unsettled deliveries. */
    @ParameterizedTest
    @ValueSource(ints = {0, 1})
    void shouldStealReceivingLinkFromAnotherConnection(int loop) {
        Amqp10TestPeer peer = received(1, 3);
        Amqp10TestPeer thief = Amqp10TestPeer.connected(lab, loop);
        Map<Binary, DeliveryState> map = new HashMap<>();
        for (int i = 0; i < 3; i++) {
            map.put(receiversTag(i), i == 1 ? Accepted.getInstance() : null);
        }
        thief.send(receiver().setUnsettled(map));
        peer.expectDetach(LinkError.STOLEN);
        assertThat(thief.expect(Attach.class).getUnsettled()).hasSize(3);
        peer.send(new Detach().setHandle(0).setClosed(true));
        peer.expectNothing();
        thief.send(Amqp10TestPeer.credit(0, 0, 10));
        assertThat(thief.frames()).hasSize(3);
        assertThat(lab.counters().unsettledMessages()).isEqualTo(2);
        assertThat(lab.counters().consumers()).isEqualTo(1);
        thief.send(Amqp10TestPeer.settle(Role.RECEIVER, 0, 2, Accepted.getInstance()));
        assertThat(lab.counters().unsettledMessages()).isZero();
        peer.send(receiver());
        thief.expectDetach(LinkError.STOLEN);
        assertThat(peer.expect(Attach.class).getSource()).isNotNull();
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1})
    void shouldStealSendingLinkFromAnotherConnection(int loop) {
        Amqp10TestPeer peer = tenSent(sender("q"));
        Amqp10TestPeer thief = Amqp10TestPeer.connected(lab, loop);
        thief.send(sender("q").setUnsettled(sendersMap(0, 9)));
        peer.expectDetach(LinkError.STOLEN);
        assertThat(thief.expect(Attach.class).getUnsettled()).hasSize(10);
        peer.dropConnection();
        resume(thief, 0, 3);
        Disposition outcome = thief.expect(Disposition.class);
        assertThat(outcome.getFirst()).isZero();
        assertThat(outcome.getState()).isEqualTo(Accepted.getInstance());
        assertThat(lab.counters().readyMessages()).isEqualTo(10);
    }

    /** Every other claimant is notified. */
    @Test
    void shouldGrantNameToLastConnection() {
        List<Amqp10TestPeer> peers = new ArrayList<>();
        for (int i = 0; i < 6; i++) {
            peers.add(Amqp10TestPeer.connected(lab, 1));
        }
        for (Amqp10TestPeer each : peers) {
            each.wire.receive(Amqp10TestFrames.frame(0, receiver()));
        }
        lab.loops.runAll();
        for (Amqp10TestPeer each : peers) {
            boolean last = each == peers.getLast();
            List<Frame> frames = each.frames();
            assertThat(frames.stream().filter(frame -> frame.performative() instanceof Attach)).hasSize(1);
            assertThat(frames.stream().filter(frame -> frame.performative() instanceof Detach))
                    .hasSize(last ? 0 : 1);
        }
        assertThat(lab.counters().consumers()).isEqualTo(1);
        peers.forEach(Amqp10TestPeer::dropConnection);
        assertThat(lab.counters().consumers()).isZero();
        assertThat(lab.counters().connections()).isZero();
    }

    @Test
    void shouldFreeNameWhenDetachedBeforeAttachResponse() {
        for (boolean closed : new boolean[] {false, true}) {
            Amqp10TestPeer peer = Amqp10TestPeer.connected(lab, 1);
            peer.send(
                    Amqp10TestFrames.frame(0, receiver()),
                    Amqp10TestFrames.frame(0, new Detach().setHandle(0).setClosed(closed)),
                    Amqp10TestFrames.frame(0, sender("q").setHandle(1)),
                    Amqp10TestFrames.frame(0, new Detach().setHandle(1).setClosed(closed)));
            peer.frames();
            Amqp10TestPeer other = Amqp10TestPeer.connected(lab, 0);
            other.send(receiver());
            assertThat(other.expect(Attach.class).getSource()).isNotNull();
            other.send(sender("q").setHandle(1));
            other.expect(Attach.class);
            peer.expectNothing();
            other.expectNothing();
            other.dropConnection();
        }
    }

    // ---- limits

    @Test
    void shouldKeepALimitedNumberOfDeliveriesOfALink() {
        int max = ResumableLinkRegistry.MAX_DELIVERIES_PER_LINK;
        publish(max + 10);
        Amqp10TestPeer peer = Amqp10TestPeer.connected(lab, 1);
        peer.send(receiver());
        peer.expect(Attach.class);
        peer.send(Amqp10TestPeer.credit(0, 0, max + 10));
        peer.frames();
        assertThat(lab.counters().unsettledMessages()).isEqualTo(max + 10);
        assertThat(lab.counters().get(Counter.SUSPENDED_LINKS)).isZero();
        peer.dropConnection();
        assertThat(lab.counters().unsettledMessages()).isEqualTo(max);
        assertThat(lab.counters().readyMessages()).isEqualTo(10);
        assertThat(lab.counters().get(Counter.SUSPENDED_LINKS)).isEqualTo(1);
        assertThat(lab.counters().get(Counter.SUSPENDED_DELIVERIES)).isEqualTo(max);
        Amqp10TestPeer again = Amqp10TestPeer.connected(lab, 0);
        again.send(receiver());
        again.expect(Attach.class);
        assertThat(lab.counters().get(Counter.SUSPENDED_LINKS)).isZero();
        assertThat(lab.counters().get(Counter.SUSPENDED_DELIVERIES)).isZero();
    }

    private final List<String> dropped = new ArrayList<>();

    /** Suspends a link with deliveries that record its name when they are requeued. */
    private String virtualHost = "/";

    private void leave(String name, int deliveries) {
        leave("guest", new MutableLimit(), name, deliveries);
    }

    private void leave(String user, MutableLimit maxSuspended, String name, int deliveries) {
        LinkNameClaim.Listener holder = new LinkNameClaim.Listener() {
            @Override
            public void onGranted(SuspendedLinkState kept) {
                assertThat(kept).isNull();
            }

            @Override
            public void onSuspendedAckTimeout(String reason) {
                throw new AssertionError(reason);
            }

            @Override
            public void onStolen(boolean granted) {
                throw new AssertionError(name);
            }

            @Override
            public void onSuspendedOutcome(SuspendedLinkState.Incoming arrived, DeliveryState outcome) {
                throw new AssertionError(name);
            }
        };
        ManualLoop loop = lab.loops.get(1);
        LinkNameClaim claim = new LinkNameClaim(
                new LinkNameClaim.Key(virtualHost, user, "client", name, false), loop, maxSuspended, holder);
        Delivery delivery = new NamedDelivery(name);
        List<SuspendedLinkState.Outgoing> sent = new ArrayList<>();
        for (int i = 0; i < deliveries; i++) {
            sent.add(new SuspendedLinkState.Outgoing(i, delivery, loop, true));
        }
        loop.run(() -> lab.links.claim(loop, claim));
        lab.loops.runAll();
        loop.run(() -> lab.links.release(loop, claim, new SuspendedLinkState(List.of(), sent, 0, -1)));
        lab.loops.runAll();
    }

    @Test
    void shouldResumePagedOutDeliveriesAfterReadingThem() {
        leave("r", 2);
        Amqp10TestPeer peer = Amqp10TestPeer.opened(
                lab, 0, Amqp10BrokerFixture.OPTIONS, Amqp10TestPeer.open().setContainerId("client"));
        peer.begin(0);
        Map<Binary, DeliveryState> map = new HashMap<>();
        map.put(receiversTag(0), null);
        map.put(receiversTag(1), null);
        peer.send(receiver().setUnsettled(map));
        assertThat(peer.expect(Attach.class).getUnsettled()).hasSize(2);
        peer.send(Amqp10TestPeer.credit(0, 0, 2));
        peer.expectNothing();

        completeRead(new Message(Amqp10MessageFormat.INSTANCE, "", "q", List.of(), new byte[0],
                Amqp10TestPeer.message("paged"), false, 0, Message.NO_TTL, null));
        assertThat(texts(peer.frames())).containsExactly("again paged");
        assertThat(dropped).isEmpty();

        completeRead(null);
        assertThat(dropped).as("an unreadable message is requeued").hasSize(1);
        publish(2);
        assertThat(texts(peer.frames())).as("its credit is not lost").containsExactly("0");
    }

    private void completeRead(Message message) {
        lab.loops.get(0).run(() -> reads.remove().accept(message));
        lab.loops.runAll();
    }

    private final ArrayDeque<Consumer<Message>> reads = new ArrayDeque<>();

    private final class NamedDelivery implements Delivery {
        private final String name;

        NamedDelivery(String name) {
            this.name = name;
        }

        @Override
        public void reloadMessage(Loop caller, Consumer<Message> callback) {
            reads.add(callback);
        }

        @Override
        public Message message() {
            throw new AssertionError(name);
        }

        @Override
        public String queue() {
            return "q";
        }

        @Override
        public boolean redelivered() {
            return false;
        }

        @Override
        public int deliveryCount() {
            return 0;
        }

        @Override
        public boolean reportsDeliveryCount() {
            return false;
        }

        @Override
        public boolean settled() {
            return false;
        }

        @Override
        public long remaining() {
            return 0;
        }

        @Override
        public int windowBytes() {
            return 1;
        }

        @Override
        public void settle(Outcome outcome, Completion completion) {
            dropped.add(name);
        }
    }

    @Test
    void shouldKeepALimitedNumberOfLinks() {
        for (int i = 0; i < ResumableLinkRegistry.MAX_LINKS; i++) {
            leave("link " + i, 1);
        }
        assertThat(lab.counters().get(Counter.SUSPENDED_LINKS)).isEqualTo(ResumableLinkRegistry.MAX_LINKS);
        assertThat(dropped).isEmpty();
        leave("one more", 1);
        leave("and another", 2);
        assertThat(dropped).containsExactly("link 0", "link 1");
        assertThat(lab.counters().get(Counter.SUSPENDED_LINKS)).isEqualTo(ResumableLinkRegistry.MAX_LINKS);
        assertThat(lab.counters().get(Counter.SUSPENDED_DELIVERIES)).isEqualTo(ResumableLinkRegistry.MAX_LINKS + 1);
    }

    @Test
    void shouldEvictOnlyFromTheVirtualHostWithTheMostDeliveries() {
        leave("bystander", 1);
        virtualHost = "noisy";
        int ofLink = ResumableLinkRegistry.MAX_DELIVERIES_PER_LINK;
        for (int i = 0; i < ResumableLinkRegistry.MAX_DELIVERIES / ofLink; i++) {
            leave("link " + i, ofLink);
        }
        assertThat(dropped).containsOnly("link 0");
    }

    /** Other users' links are unaffected. */
    @Test
    void shouldEnforceSuspendedLinkLimitPerUser() {
        MutableLimit max = new MutableLimit();
        max.set(2);
        leave("other", new MutableLimit(), "other's", 1);
        leave("user", max, "first", 1);
        leave("user", max, "second", 1);
        assertThat(dropped).isEmpty();
        leave("user", max, "third", 1);
        assertThat(dropped).containsExactly("first");
        max.set(0);
        assertThat(lab.counters().get(Counter.SUSPENDED_LINKS)).as("existing messages are kept").isEqualTo(3);
        leave("user", max, "fourth", 1);
        assertThat(dropped).containsExactly("first", "second", "third", "fourth");
        assertThat(lab.counters().get(Counter.SUSPENDED_LINKS)).isEqualTo(1);
        max.set(1);
        leave("user", max, "fifth", 1);
        assertThat(lab.counters().get(Counter.SUSPENDED_LINKS)).isEqualTo(2);
    }

    @Test
    void shouldKeepALimitedNumberOfDeliveries() {
        int ofLink = ResumableLinkRegistry.MAX_DELIVERIES_PER_LINK;
        int links = ResumableLinkRegistry.MAX_DELIVERIES / ofLink;
        for (int i = 0; i < links; i++) {
            leave("link " + i, ofLink);
        }
        assertThat(lab.counters().get(Counter.SUSPENDED_DELIVERIES)).isEqualTo(ResumableLinkRegistry.MAX_DELIVERIES);
        assertThat(dropped).isEmpty();
        leave("one more", 1);
        assertThat(dropped).hasSize(ofLink).containsOnly("link 0");
        assertThat(lab.counters().get(Counter.SUSPENDED_LINKS)).isEqualTo(links);
        assertThat(lab.counters().get(Counter.SUSPENDED_DELIVERIES))
                .isEqualTo(ResumableLinkRegistry.MAX_DELIVERIES - ofLink + 1);
    }
}
