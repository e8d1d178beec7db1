package io.sluicemq.protocol.artemis;

import static io.sluicemq.broker.settings.AddressConfigKeys.MAX_PUBLISH_RATE;
import static io.sluicemq.protocol.artemis.CoreWireClient.CONSUMER;
import static io.sluicemq.protocol.artemis.CoreWireClient.CoreReply.DISCONNECT;
import static io.sluicemq.protocol.artemis.CoreWireClient.CoreReply.OK;
import static io.sluicemq.protocol.artemis.CoreWireClient.CoreReply.error;
import static io.sluicemq.protocol.artemis.CoreWireClient.SessionMode.AUTO_COMMIT;
import static io.sluicemq.protocol.artemis.CoreWireClient.SessionMode.TRANSACTED;
import static io.sluicemq.protocol.artemis.CoreWireClient.SessionMode.XA;
import static io.sluicemq.protocol.artemis.CoreWireClient.UNLIMITED;
import static io.sluicemq.protocol.artemis.CoreWireClient.USER;
import static io.sluicemq.protocol.artemis.CoreWireClient.VERSION;
import static io.sluicemq.protocol.common.InMemoryBroker.MAX_MESSAGE_BYTES;
import static io.sluicemq.protocol.common.InMemoryBroker.PASSWORD;
import static io.sluicemq.protocol.common.InMemoryBroker.SMALL_QUEUE;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.session.XaResult.Code;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.protocol.artemis.CoreWireClient.CoreDelivery;
import io.sluicemq.protocol.artemis.CoreWireClient.CoreReply;
import io.sluicemq.protocol.artemis.CoreWireClient.SessionMode;
import io.sluicemq.protocol.artemis.codec.PacketType;
import io.sluicemq.protocol.artemis.codec.PacketWriter;
import io.sluicemq.protocol.artemis.message.CoreDialect;
import io.sluicemq.protocol.common.InMemoryBroker;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class CoreConnectionIT {
    private static final String LARGE = "x".repeat(300 << 10);
    private static final int STRING_TYPE = 10;

    private final InMemoryBroker broker = new InMemoryBroker(new CoreProvider());

    @AfterEach
    void checkForLeaks() {
        broker.close();
    }

    private CoreWireClient connect() {
        return new CoreWireClient(broker.connect(), CoreDialect.ARTEMIS);
    }

    private CoreWireClient open(SessionMode mode) {
        return connect().open(mode);
    }

    private CoreWireClient consumer() {
        return open(AUTO_COMMIT).consume("q", UNLIMITED);
    }

    private void fill(String... bodies) {
        CoreWireClient producer = open(AUTO_COMMIT);
        for (String body : bodies) {
            assertThat(producer.send("q", body)).containsExactly(OK);
        }
    }

    private static void assertDisconnected(CoreWireClient client, List<CoreReply> replies) {
        assertThat(replies).containsExactly(DISCONNECT);
        assertThat(client.connection.isClosed()).isTrue();
    }

    // ---- login

    @Test
    void shouldAllowAnotherLoginAfterAWrongPassword() {
        CoreWireClient client = connect();
        assertThat(client.createSession(USER, "wrong", VERSION, AUTO_COMMIT))
                .containsExactly(error(CoreError.SECURITY));
        assertThat(broker.counters().connections()).isZero();
        client.open(AUTO_COMMIT);
        assertThat(broker.counters().connections()).isOne();
    }

    @Test
    void shouldDisconnectAfterFourFailedLogins() {
        CoreWireClient client = connect();
        for (int i = 0; i < 3; i++) {
            assertThat(client.createSession(USER, "wrong", VERSION, AUTO_COMMIT))
                    .containsExactly(error(CoreError.SECURITY));
        }
        assertThat(client.createSession(USER, "wrong", VERSION, AUTO_COMMIT))
                .containsExactly(error(CoreError.SECURITY), DISCONNECT);
    }

    @Test
    void shouldRefuseASessionOfAnotherUser() {
        CoreWireClient client = open(AUTO_COMMIT);
        client.channel++;
        assertThat(client.createSession("bob", PASSWORD, VERSION, AUTO_COMMIT))
                .containsExactly(error(CoreError.SECURITY));
        assertThat(broker.counters().channels()).isOne();
    }

    @Test
    void shouldNegotiateTheVersion() {
        assertThat(connect().createSession(USER, PASSWORD, 128, AUTO_COMMIT))
                .containsExactly(error(CoreError.UNSUPPORTED));
        assertThat(connect().createSession(USER, PASSWORD, 999, AUTO_COMMIT))
                .containsExactly(new CoreReply(PacketType.CREATE_SESSION_RESPONSE, 136));
    }

    @Test
    void shouldCloseAConnectionThatDoesNotLogIn() {
        CoreWireClient client = connect();
        broker.advance(InMemoryBroker.HANDSHAKE_TIMEOUT.minusSeconds(1));
        assertThat(client.connection.isClosed()).isFalse();
        broker.advance(Duration.ofSeconds(2));
        assertThat(client.connection.isClosed()).isTrue();
    }

    @Test
    void shouldCloseAConnectionThatStopsInsideAPacket() {
        CoreWireClient client = open(AUTO_COMMIT);
        client.connection.send(new PacketWriter().int32(LARGE.length()).int8(PacketType.SEND).int64(10).toBytes());
        assertThat(client.connection.isClosed()).isFalse();
        broker.advance(Duration.ofMinutes(2));
        assertThat(client.connection.isClosed()).isTrue();
    }

    // ---- sending, consuming and acknowledging

    @ParameterizedTest
    @EnumSource
    void shouldDeliverMessagesOfAnySizeInOrder(CoreDialect dialect) {
        CoreWireClient client = new CoreWireClient(broker.connect(), dialect).open(AUTO_COMMIT);
        assertThat(client.send("q", "small", Map.of("n", 1))).containsExactly(OK);
        assertThat(client.send("q", LARGE)).containsExactly(OK);
        client.beginLarge("q", Map.of());
        assertThat(client.continueLarge(LARGE, false)).containsExactly(OK);
        assertThat(client.continueLarge("end", true)).containsExactly(OK);

        assertThat(client.consume("q", UNLIMITED).bodies()).containsExactly("small", LARGE, LARGE + "end");
        assertThat(client.deliveries.getFirst().properties()).containsEntry("n", 1);
        assertThat(client.acknowledgeAll()).containsExactly(OK);
        assertThat(broker.counters().messageBytes()).isZero();
    }

    @ParameterizedTest
    @EnumSource
    void shouldReceiveALargePacketInPieces(CoreDialect dialect) {
        CoreWireClient client = new CoreWireClient(broker.connect(), dialect).open(AUTO_COMMIT);
        client.beginLarge("q", Map.of());
        client.continueLarge("first", false);
        PacketWriter send = client.beginSend("q", LARGE).properties(Map.of("n", 1)).bool(true);
        send.end();
        byte[] bytes = send.toBytes();
        for (int at = 0, size; at < bytes.length; at += size) {
            size = at < 20 || at >= LARGE.length() ? 1 : Math.min(7000, LARGE.length() - at);
            client.connection.deliver(Arrays.copyOfRange(bytes, at, at + size));
        }
        assertThat(client.continueLarge(" and last", true)).containsExactly(OK, OK);
        assertThat(client.consume("q", UNLIMITED).bodies()).containsExactly(LARGE, "first and last");
        assertThat(client.deliveries.getFirst().properties()).containsEntry("n", 1);
    }

    /** The message stops about 1 MiB beyond the credit. */
    private CoreWireClient consumerInALargeMessage(SessionMode mode) {
        fill("x".repeat(MAX_MESSAGE_BYTES), "next");
        CoreWireClient client = open(mode).consume("q", 1);
        assertThat(client.bodies()).hasSize(1);
        return client;
    }

    @Test
    void shouldSendALargeMessageAsCreditReturnsEvenAfterItsAcknowledgement() {
        CoreWireClient client = consumerInALargeMessage(AUTO_COMMIT);
        assertThat(client.bodies().getFirst()).hasSizeLessThan(MAX_MESSAGE_BYTES);
        client.acknowledgeAll();
        client.grant(2 * MAX_MESSAGE_BYTES);
        assertThat(client.bodies()).extracting(String::length).containsExactly(MAX_MESSAGE_BYTES, 4);
    }

    @Test
    void shouldRestartALargeMessageAfterARollback() {
        CoreWireClient client = consumerInALargeMessage(TRANSACTED);
        int received = client.bodies().getFirst().length();
        assertThat(client.rollback()).containsExactly(OK);
        client.grant(UNLIMITED);
        assertThat(client.bodies()).extracting(String::length).containsExactly(received, MAX_MESSAGE_BYTES, 4);
    }

    @Test
    void shouldRefuseAnOversizedMessageAndContinue() {
        CoreWireClient client = open(AUTO_COMMIT);
        String largest = "x".repeat(MAX_MESSAGE_BYTES);
        assertThat(client.send("q", largest + "x")).containsExactly(error(CoreError.ILLEGAL_STATE));
        client.beginLarge("q", Map.of());
        client.continueLarge(largest, false);
        assertThat(client.continueLarge("x", true)).containsExactly(error(CoreError.ILLEGAL_STATE));
        assertThat(client.send("q", "next")).containsExactly(OK);
        assertThat(consumer().bodies()).containsExactly("next");
    }

    @Test
    void shouldRedeliverOnlyUnacknowledgedMessagesAfterALostConnection() {
        fill("a", "b", "c", "d", "e");
        CoreWireClient first = consumer();
        assertThat(first.acknowledge(PacketType.ACKNOWLEDGE, first.deliveries.get(1).id())).containsExactly(OK);
        assertThat(first.acknowledge(PacketType.INDIVIDUAL_ACKNOWLEDGE, first.deliveries.get(3).id()))
                .containsExactly(OK);
        first.connection.drop();

        CoreWireClient second = consumer();
        assertThat(second.bodies()).containsExactly("c", "e");
        assertThat(second.deliveries).extracting(CoreDelivery::count).containsOnly(2);
    }

    @Test
    void shouldNotCountPrefetchedMessagesOfAClosedConsumerAsDelivered() {
        fill("a");
        CoreWireClient first = consumer();
        assertThat(first.call(first.packet(PacketType.CLOSE_CONSUMER).int64(CONSUMER))).containsExactly(OK);
        assertThat(consumer().deliveries).extracting(CoreDelivery::count).containsExactly(1);
    }

    // ---- transactions

    @Test
    void shouldPublishOnlyCommittedSends() {
        CoreWireClient consumer = consumer();
        CoreWireClient client = open(TRANSACTED);
        client.send("q", "rolled back");
        assertThat(client.rollback()).containsExactly(OK);
        client.send("q", "committed");
        assertThat(consumer.bodies()).isEmpty();
        assertThat(client.commit()).containsExactly(OK);
        client.send("q", "abandoned");
        client.connection.drop();
        assertThat(consumer.bodies()).containsExactly("committed");
    }

    @Test
    void shouldRemoveAMessageOnlyWhenItsAcknowledgementCommits() {
        fill("a");
        CoreWireClient client = open(TRANSACTED).consume("q", UNLIMITED);
        client.acknowledgeAll();
        assertThat(client.rollback()).containsExactly(OK);
        assertThat(client.deliveries).extracting(CoreDelivery::count).containsExactly(1, 2);
        client.acknowledgeAll();
        assertThat(broker.counters().unsettledMessages()).isOne();
        assertThat(client.commit()).containsExactly(OK);
        assertThat(broker.counters().messageBytes()).isZero();
    }

    @Test
    void shouldCommitAPreparedBranchFromAnotherConnection() {
        CoreWireClient consumer = consumer();
        CoreWireClient client = open(XA);
        assertThat(client.xa(PacketType.XA_START, 'a')).isZero();
        client.send("q", "a");
        assertThat(client.xa(PacketType.XA_END, 'a')).isZero();
        assertThat(client.xa(PacketType.XA_PREPARE, 'a')).isZero();
        client.connection.drop();
        assertThat(consumer.bodies()).isEmpty();
        assertThat(open(XA).xa(PacketType.XA_COMMIT, 'a')).isZero();
        assertThat(consumer.bodies()).containsExactly("a");
    }

    // ---- flow control

    @Test
    void shouldDeliverOnlyWithCreditAndWhileStarted() {
        fill("a", "b", "c");
        CoreWireClient client = open(AUTO_COMMIT).consume("q", 1);
        assertThat(client.bodies()).containsExactly("a");
        assertThat(client.call(client.packet(PacketType.STOP))).containsExactly(OK);
        client.grant(UNLIMITED);
        assertThat(client.bodies()).containsExactly("a");
        client.call(client.packet(PacketType.START));
        assertThat(client.bodies()).containsExactly("a", "b", "c");
    }

    @Test
    void shouldWithholdCreditOnlyForTheFullAddress() {
        CoreWireClient client = open(AUTO_COMMIT);
        assertThat(client.send(SMALL_QUEUE, "a")).containsExactly(OK);
        assertThat(client.requestCredit(SMALL_QUEUE, 100)).isEmpty();
        assertThat(client.requestCredit("q", 200)).containsExactly(new CoreReply(PacketType.CREDITS, 200));
        open(AUTO_COMMIT).consume(SMALL_QUEUE, UNLIMITED).acknowledgeAll();
        assertThat(client.replies()).containsExactly(new CoreReply(PacketType.CREDITS, 100));
    }

    private static CoreReply credit(int bytes) {
        return new CoreReply(PacketType.CREDITS, bytes);
    }

    /** The client may be waiting for the credit of one large message, and would not ask again. */
    @ParameterizedTest
    @EnumSource(names = {"AUTO_COMMIT", "TRANSACTED"})
    void shouldGrantAWholeRequestWhileOneMessageFits(SessionMode mode) {
        CoreWireClient client = open(mode);
        assertThat(client.requestCredit(SMALL_QUEUE, 32_768)).containsExactly(credit(32_768));
        assertThat(client.requestCredit(SMALL_QUEUE, 67_232)).containsExactly(credit(67_232));
    }

    @Test
    void shouldGiveAConnectionForEachSendTheWholeRate() {
        var _ = broker.engine()
                .addressSettings(new AddressSettings(List.of(AddressRule.of("q").with(MAX_PUBLISH_RATE, 2L))));
        broker.advance(Duration.ZERO);
        fill("first");
        for (int i = 0; i < 5; i++) {
            CoreWireClient client = open(AUTO_COMMIT);
            assertThat(client.requestCredit("q", 32_768)).containsExactly(credit(32_768));
            assertThat(client.send("q", "x".repeat(30_000))).isEmpty();
            assertThat(broker.counters().get(Counter.RATE_LIMITED_PRODUCERS)).isOne();
            broker.advance(Duration.ofMillis(500));
            assertThat(client.replies()).containsExactly(OK);
            client.connection.drop();
        }
    }

    @Test
    void shouldReleaseOneWaitingProducerForOneFreeSlot() {
        assertThat(open(AUTO_COMMIT).send(SMALL_QUEUE, "a")).containsExactly(OK);
        CoreWireClient first = open(AUTO_COMMIT);
        CoreWireClient second = open(AUTO_COMMIT);
        assertThat(first.requestCredit(SMALL_QUEUE, 32_768)).isEmpty();
        assertThat(second.requestCredit(SMALL_QUEUE, 32_768)).isEmpty();
        assertThat(broker.address(SMALL_QUEUE).blockedProducers()).hasSize(2);

        open(AUTO_COMMIT).consume(SMALL_QUEUE, UNLIMITED).acknowledgeAll();

        assertThat(first.replies()).containsExactly(credit(32_768));
        assertThat(first.send(SMALL_QUEUE, "b")).containsExactly(OK);
        assertThat(second.replies()).isEmpty();
    }

    @Test
    void shouldWithholdCreditUntilTheParkedMessagesAreAdmitted() {
        CoreWireClient client = open(AUTO_COMMIT);
        client.send(SMALL_QUEUE, "a");
        assertThat(client.send(SMALL_QUEUE, "b")).isEmpty();
        assertThat(client.requestCredit(SMALL_QUEUE, 32_768)).isEmpty();
        assertThat(client.send(SMALL_QUEUE, "c")).isEmpty();
        assertThat(broker.address(SMALL_QUEUE).blockedProducers()).singleElement()
                .satisfies(blocked -> assertThat(blocked.parkedMessages()).isEqualTo(2));

        CoreWireClient consumer = open(AUTO_COMMIT).consume(SMALL_QUEUE, UNLIMITED);
        for (int i = 0; i < 2; i++) {
            consumer.acknowledgeAll();
            assertThat(client.replies()).containsExactly(OK);
        }
        consumer.acknowledgeAll();
        assertThat(client.replies()).containsExactly(credit(32_768));
    }

    @Test
    void shouldShowDeferredMessagesOnTheirOwnQueue() {
        CoreWireClient client = open(AUTO_COMMIT);
        assertThat(client.send(SMALL_QUEUE, "a")).containsExactly(OK);
        assertThat(client.send(SMALL_QUEUE, "b")).isEmpty();
        broker.advance(Duration.ofSeconds(21));
        assertThat(client.replies()).containsOnlyOnce(OK);
        assertThat(client.requestCredit(SMALL_QUEUE, 100)).isEmpty();
        assertThat(client.send(SMALL_QUEUE, "c")).containsExactly(OK);

        assertThat(broker.address(SMALL_QUEUE).deferredMessages()).isEqualTo(2);
        assertThat(broker.address(SMALL_QUEUE).blockedProducers()).singleElement()
                .satisfies(blocked -> assertThat(blocked.producer()).isEqualTo("credit of session 10"));
        CoreWireClient consumer = open(AUTO_COMMIT).consume(SMALL_QUEUE, UNLIMITED);
        consumer.acknowledgeAll();
        consumer.acknowledgeAll();
        assertThat(consumer.bodies()).containsExactly("a", "b", "c");
        assertThat(broker.address(SMALL_QUEUE).deferredMessages()).isZero();
    }

    @Test
    void shouldRespondToABlockedSendOnceItIsAdmitted() {
        CoreWireClient client = open(AUTO_COMMIT);
        client.send(SMALL_QUEUE, "a");
        assertThat(client.send(SMALL_QUEUE, "b")).isEmpty();
        CoreWireClient consumer = open(AUTO_COMMIT).consume(SMALL_QUEUE, UNLIMITED);
        consumer.acknowledgeAll();
        assertThat(client.replies()).containsExactly(OK);
        assertThat(consumer.bodies()).containsExactly("a", "b");
    }

    // ---- packets out of order

    @Test
    void shouldDisconnectForASendBeforeLogin() {
        CoreWireClient client = connect();
        assertDisconnected(client, client.send("q", "a"));
        assertThat(broker.counters().published()).isZero();
    }

    @Test
    void shouldDisconnectForADuplicateSessionOrConsumerId() {
        CoreWireClient client = open(AUTO_COMMIT);
        assertDisconnected(client, client.createSession(USER, PASSWORD, VERSION, AUTO_COMMIT));
        CoreWireClient consumer = consumer();
        assertDisconnected(consumer, consumer.createConsumer("q"));
    }

    @Test
    void shouldAnswerTheCloseOfASessionFromBeforeAReconnect() {
        CoreWireClient client = open(AUTO_COMMIT);
        client.channel++;
        assertThat(client.call(client.packet(PacketType.CLOSE))).containsExactly(OK);
    }

    @Test
    void shouldIgnorePacketsForAClosedOrUnknownSession() {
        CoreWireClient client = open(AUTO_COMMIT);
        assertThat(client.call(client.packet(PacketType.CLOSE))).containsExactly(OK);
        assertThat(client.send("q", "closed")).isEmpty();
        client.channel++;
        assertThat(client.send("q", "unknown")).isEmpty();
        assertThat(client.open(AUTO_COMMIT).consume("q", UNLIMITED).bodies()).isEmpty();
    }

    @Test
    void shouldRefuseAnUnknownPacketType() {
        CoreWireClient client = open(AUTO_COMMIT);
        assertThat(client.call(client.packet((byte) 127))).containsExactly(error(CoreError.UNSUPPORTED));
        assertThat(client.call(new PacketWriter().begin((byte) 127, 1)))
                .containsExactly(error(CoreError.UNSUPPORTED), DISCONNECT);
    }

    @Test
    void shouldFailAnAcknowledgementForAnUnknownConsumer() {
        CoreWireClient client = open(TRANSACTED);
        assertThat(client.grant(1)).isEmpty();
        assertThat(client.acknowledge(PacketType.ACKNOWLEDGE, 1)).containsExactly(error(CoreError.ROLLED_BACK));
        client.send("q", "a");
        assertThat(client.call(client.packet(PacketType.ACKNOWLEDGE).int64(CONSUMER).int64(1).bool(false))).isEmpty();
        assertThat(client.commit()).containsExactly(error(CoreError.ROLLED_BACK));
        assertThat(consumer().bodies()).isEmpty();
    }

    @Test
    void shouldSettleNothingForAnUnknownMessageId() {
        fill("a");
        consumer().acknowledge(PacketType.ACKNOWLEDGE, Long.MAX_VALUE);
        assertThat(broker.counters().unsettledMessages()).isOne();
    }

    @Test
    void shouldFailXaCallsOutOfOrder() {
        CoreWireClient client = open(XA);
        for (byte type : new byte[] {PacketType.XA_JOIN, PacketType.XA_PREPARE, PacketType.XA_COMMIT,
            PacketType.XA_ROLLBACK}) {
            assertThat(client.xa(type, 'a')).as("type %d", type).isEqualTo(Code.XAER_NOTA.value());
        }
        assertThat(client.xa(PacketType.XA_SUSPEND, 'a')).isEqualTo(Code.XAER_PROTO.value());
        assertThat(client.xa(PacketType.XA_START, 'a')).isZero();
        assertThat(open(XA).xa(PacketType.XA_START, 'a')).isEqualTo(Code.XAER_DUPID.value());
        assertThat(client.xa(PacketType.XA_COMMIT, 'a')).isEqualTo(Code.XAER_PROTO.value());
    }

    @Test
    void shouldFailAContinuationWithoutAStart() {
        CoreWireClient client = open(AUTO_COMMIT);
        assertThat(client.continueLarge("a", false)).containsExactly(error(CoreError.ILLEGAL_STATE));
        assertThat(client.continueLarge("a", true)).containsExactly(error(CoreError.ILLEGAL_STATE));
        // Only a closed connection can report the failure of a packet that has no response.
        assertDisconnected(client,
                client.call(client.packet(PacketType.SEND_CONTINUATION).int32(0).bool(true).bool(false)));
        assertThat(broker.counters().published()).isZero();
    }

    @Test
    void shouldDiscardAnUnfinishedLargeMessage() {
        CoreWireClient client = open(AUTO_COMMIT);
        client.beginLarge("q", Map.of());
        client.continueLarge(LARGE, false);
        client.beginLarge("q", Map.of());
        client.continueLarge("second", true);
        client.beginLarge("q", Map.of());
        client.continueLarge(LARGE, false);
        client.connection.drop();

        CoreWireClient consumer = consumer();
        assertThat(consumer.bodies()).containsExactly("second");
        consumer.acknowledgeAll();
        assertThat(broker.counters().messageBytes()).isZero();
    }

    // ---- user ID

    @ParameterizedTest
    @EnumSource
    void shouldKeepOnlyTheUserIdOfTheSender(SessionMode mode) {
        CoreWireClient client = open(mode);
        if (mode == XA) {
            client.xa(PacketType.XA_START, 'a');
        }
        for (String name : List.of("_AMQ_VALIDATED_USER", "JMSXUserID")) {
            for (String user : List.of("bob", USER)) {
                Map<String, Object> properties = Map.of(name, user, "n", 1);
                client.send("q", "small", properties);
                client.send("q", LARGE, properties);
                client.beginLarge("q", properties);
                client.continueLarge(LARGE, true);
            }
        }
        if (mode == XA) {
            client.xa(PacketType.XA_END, 'a');
            client.xa(PacketType.XA_PREPARE, 'a');
            client.xa(PacketType.XA_COMMIT, 'a');
        } else if (mode == TRANSACTED) {
            client.commit();
        }

        List<CoreDelivery> received = consumer().deliveries;
        assertThat(received).hasSize(12).allSatisfy(
                each -> assertThat(each.properties()).containsEntry("n", 1).doesNotContainValue("bob"));
        assertThat(received.subList(3, 6)).extracting(each -> each.properties().get("_AMQ_VALIDATED_USER"))
                .containsOnly(USER);
        assertThat(received.subList(9, 12)).extracting(each -> each.properties().get("JMSXUserID")).containsOnly(USER);
    }

    @Test
    void shouldRemoveAnotherUserThatHornetQNames() {
        CoreWireClient client = new CoreWireClient(broker.connect(), CoreDialect.HORNETQ).open(AUTO_COMMIT);
        for (String name : List.of("_HQ_VALIDATED_USER", "_AMQ_VALIDATED_USER", "JMSXUserID")) {
            client.send("q", "a", Map.of(name, "bob"));
        }
        assertThat(consumer().deliveries).hasSize(3)
                .allSatisfy(each -> assertThat(each.properties())
                        .doesNotContainKeys("_AMQ_VALIDATED_USER", "JMSXUserID"));
    }

    @Test
    void shouldRemoveAnotherUserBehindARepeatedName() {
        CoreWireClient client = open(AUTO_COMMIT);
        PacketWriter send = client.beginSend("q", "a").bool(true).int32(2);
        for (String user : List.of(USER, "bob")) {
            send.simpleString("_AMQ_VALIDATED_USER").int8(STRING_TYPE).simpleString(user);
        }
        assertThat(client.call(send.bool(true))).containsExactly(OK);
        assertThat(consumer().deliveries.getFirst().properties()).doesNotContainValue("bob");
    }
}
