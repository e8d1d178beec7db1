package io.sluicemq.protocol.amqp10;

import static io.sluicemq.broker.settings.AddressConfigKeys.ADDRESS_FULL_POLICY;
import static io.sluicemq.broker.settings.AddressConfigKeys.MAX_SIZE_MESSAGES;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.protocol.amqp10.codec.Amqp10TestFrames;
import io.sluicemq.testkit.ExceedsLimit;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.apache.qpid.protonj2.types.Binary;
import org.apache.qpid.protonj2.types.Symbol;
import org.apache.qpid.protonj2.types.messaging.Accepted;
import org.apache.qpid.protonj2.types.messaging.Data;
import org.apache.qpid.protonj2.types.messaging.Outcome;
import org.apache.qpid.protonj2.types.messaging.Properties;
import org.apache.qpid.protonj2.types.messaging.Rejected;
import org.apache.qpid.protonj2.types.messaging.Released;
import org.apache.qpid.protonj2.types.messaging.Target;
import org.apache.qpid.protonj2.types.transactions.Declare;
import org.apache.qpid.protonj2.types.transactions.Declared;
import org.apache.qpid.protonj2.types.transactions.Discharge;
import org.apache.qpid.protonj2.types.transactions.TransactionErrors;
import org.apache.qpid.protonj2.types.transactions.TransactionalState;
import org.apache.qpid.protonj2.types.transport.AmqpError;
import org.apache.qpid.protonj2.types.transport.Attach;
import org.apache.qpid.protonj2.types.transport.DeliveryState;
import org.apache.qpid.protonj2.types.transport.Detach;
import org.apache.qpid.protonj2.types.transport.Disposition;
import org.apache.qpid.protonj2.types.transport.End;
import org.apache.qpid.protonj2.types.transport.Flow;
import org.apache.qpid.protonj2.types.transport.LinkError;
import org.apache.qpid.protonj2.types.transport.Role;
import org.apache.qpid.protonj2.types.transport.SessionError;
import org.apache.qpid.protonj2.types.transport.Transfer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Local transactions (1.0 §4) with a client that pipelines its frames. */
class Amqp10TransactionTest {

    private final Amqp10BrokerFixture lab = new Amqp10BrokerFixture();
    /** Not on the topology loop, so queue creation is asynchronous. */
    private final Amqp10TestPeer peer = Amqp10TestPeer.connected(lab, 1);
    private final TransactionController controller = new TransactionController(peer);

    private Binary declare() {
        controller.attach();
        return controller.declare();
    }

    private byte[] discharge(Binary transaction, boolean fail) {
        return controller.frame(new Discharge().setTxnId(transaction).setFail(fail));
    }

    private void attachRelay() {
        peer.send(Amqp10TestPeer.sender(0, "relay", null).setTarget(new Target()));
        peer.expect(Attach.class);
        peer.expect(Flow.class);
    }

    private Transfer transfer(Binary transaction) {
        return transfer(controller, transaction);
    }

    private static Transfer transfer(TransactionController by, Binary transaction) {
        Transfer transfer = Amqp10TestPeer.transfer(0, by.takeId());
        return transaction == null ? transfer : transfer.setState(new TransactionalState().setTxnId(transaction));
    }

    private static byte[] message(String to) {
        return Amqp10TestFrames.join(
                Amqp10TestFrames.encode(new Properties().setTo(to)),
                Amqp10TestFrames.encode(new Data("x".getBytes(StandardCharsets.US_ASCII))));
    }

    private long ready() {
        return lab.counters().readyMessages();
    }

    private long unsettled() {
        return lab.counters().unsettledMessages();
    }

    /** The discharge may arrive before the message's queue has been auto-created. */
    @Test
    void shouldCommitMessagesWhoseAddressesAreBeingLookedUp() {
        Binary transaction = declare();
        attachRelay();
        for (int i = 0; i < 8; i++) {
            peer.wire.receive(Amqp10TestFrames.frame(0, transfer(transaction), message("fresh " + i)));
        }
        peer.send(discharge(transaction, false));
        assertThat(peer.frames())
                .filteredOn(frame -> frame.performative() instanceof Disposition outcome
                        && outcome.getState() instanceof Accepted)
                .hasSize(1);
        assertThat(ready()).isEqualTo(8);
    }

    @Test
    void shouldNotPublishWhenRolledBackDuringLookup() {
        Binary transaction = declare();
        attachRelay();
        for (int i = 0; i < 8; i++) {
            peer.wire.receive(Amqp10TestFrames.frame(0, transfer(transaction), message("fresh " + i)));
        }
        peer.send(discharge(transaction, true));
        assertThat(peer.frames()).isNotEmpty();
        assertThat(ready()).isZero();
    }

    // ---- rejected messages

    private void shouldBeRolledBack(Binary transaction, Symbol reason) {
        DeliveryState answer = controller.discharge(transaction, false);
        assertThat(answer).isInstanceOfSatisfying(Rejected.class, rejected -> {
            assertThat(rejected.getError().getCondition()).isEqualTo(TransactionErrors.TRANSACTION_ROLLBACK);
            assertThat(rejected.getError().getDescription())
                    .startsWith(reason + ": a message in the transaction was rejected: ");
        });
        assertThat(ready()).isZero();
    }

    /** Clients need not check outcomes before committing, and pre-settled messages have none. */
    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void shouldFailCommitAfterRejectedMessage(boolean settled) {
        Binary transaction = declare();
        attachRelay();
        peer.send(
                Amqp10TestFrames.frame(0, transfer(transaction).setSettled(true), message("fresh")),
                Amqp10TestFrames.frame(0, transfer(transaction).setSettled(settled),
                        message("/exchanges/missing/key")));
        if (!settled) {
            shouldHaveOutcome(transaction, Rejected.class);
        }
        shouldBeRolledBack(transaction, AmqpError.NOT_FOUND);
    }

    /** Expects a provisional outcome in a transactional state (§4.4.1). */
    private void shouldHaveOutcome(Binary transaction, Class<? extends Outcome> outcome) {
        Disposition answer = peer.expect(Disposition.class);
        assertThat(answer.getSettled()).isTrue();
        assertThat(answer.getState()).isInstanceOfSatisfying(TransactionalState.class, state -> {
            assertThat(state.getTxnId()).isEqualTo(transaction);
            assertThat(state.getOutcome()).isInstanceOf(outcome);
        });
    }

    @Test
    void shouldAcceptRollbackOfRollbackOnlyTransaction() {
        Binary transaction = declare();
        attachRelay();
        peer.send(Amqp10TestFrames.frame(0, transfer(transaction), message("/exchanges/missing/key")));
        shouldHaveOutcome(transaction, Rejected.class);
        assertThat(controller.discharge(transaction, true)).isInstanceOf(Accepted.class);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void shouldFailCommitAfterUnroutableMessage(boolean settled) {
        Binary transaction = declare();
        peer.attachSender(0, "/exchanges/amq.fanout");
        peer.send(Amqp10TestFrames.frame(0, transfer(transaction).setSettled(settled), Amqp10TestPeer.message("m")));
        if (!settled) {
            shouldHaveOutcome(transaction, Released.class);
        }
        shouldBeRolledBack(transaction, AmqpError.NOT_FOUND);
    }

    /** A message that causes a link error has no outcome. */
    @Test
    void shouldFailCommitAfterLinkError() {
        Binary transaction = declare();
        peer.attachSender(0, "q");
        Transfer first = transfer(transaction);
        peer.send(
                Amqp10TestFrames.frame(0, first, Amqp10TestPeer.message("first")),
                Amqp10TestFrames.frame(0, transfer(transaction).setDeliveryTag(new byte[33]),
                        Amqp10TestPeer.message("second")));
        shouldHaveOutcome(transaction, Accepted.class);
        peer.expectDetach(AmqpError.INVALID_FIELD);
        shouldBeRolledBack(transaction, AmqpError.INVALID_FIELD);
    }

    @Test
    void shouldFailCommitAfterErrorInPartialDelivery() {
        Binary transaction = declare();
        peer.attachSender(0, "q");
        peer.send(
                Amqp10TestFrames.frame(0, transfer(transaction).setMore(true), new byte[10]),
                Amqp10TestFrames.frame(0, new Transfer().setHandle(0).setMessageFormat(7), new byte[10]));
        peer.expectDetach(AmqpError.INVALID_FIELD);
        shouldBeRolledBack(transaction, AmqpError.INVALID_FIELD);
    }

    @Test
    void shouldFailCommitWhenLinkIsStolenMidDelivery() {
        Binary transaction = declare();
        peer.send(Amqp10TestPeer.sender(0, "same", "q"));
        peer.frames();
        peer.send(Amqp10TestFrames.frame(0, transfer(transaction).setMore(true), new byte[10]));
        peer.send(Amqp10TestPeer.sender(1, "same", "q"));
        peer.frames();
        shouldBeRolledBack(transaction, LinkError.DETACH_FORCED);
    }

    /** The transfer was in flight when the broker detached the link. */
    @Test
    void shouldFailCommitAfterTransferOnDetachedLink() {
        Binary before = declare();
        Binary transaction = controller.declare();
        peer.attachSender(0, "q");
        peer.send(
                Amqp10TestFrames.frame(0, transfer(before).setDeliveryTag(new byte[33]),
                        Amqp10TestPeer.message("first")),
                Amqp10TestFrames.frame(0, transfer(transaction), Amqp10TestPeer.message("second")));
        peer.expectDetach(AmqpError.INVALID_FIELD);
        shouldBeRolledBack(transaction, LinkError.DETACH_FORCED);
    }

    @Test
    void shouldFailCommitAfterTransferOnEndedSession() {
        Binary transaction = declare();
        Binary other = controller.declare();
        peer.begin(1);
        peer.send(
                Amqp10TestFrames.frame(1,
                        Amqp10TestPeer.transfer(5, 0).setState(new TransactionalState().setTxnId(transaction)),
                        message("q")),
                Amqp10TestFrames.frame(1,
                        Amqp10TestPeer.transfer(5, 1).setState(new TransactionalState().setTxnId(other)),
                        message("q")));
        assertThat(peer.expect(1, End.class).getError().getCondition()).isEqualTo(SessionError.UNATTACHED_HANDLE);
        shouldBeRolledBack(transaction, SessionError.UNATTACHED_HANDLE);
        shouldBeRolledBack(other, LinkError.DETACH_FORCED);
    }

    /** The sender knows that the delivery is incomplete. */
    @Test
    void shouldCommitWhenSenderAbandonsDelivery() {
        Binary transaction = declare();
        peer.attachSender(0, "q");
        peer.send(
                Amqp10TestFrames.frame(0, transfer(transaction).setMore(true), new byte[10]),
                Amqp10TestFrames.frame(0, new Transfer().setHandle(0).setAborted(true)),
                Amqp10TestFrames.frame(0, transfer(transaction).setMore(true), new byte[10]));
        peer.send(new Detach().setHandle(0).setClosed(true));
        peer.expect(Detach.class);
        assertThat(controller.discharge(transaction, false)).isInstanceOf(Accepted.class);
    }

    @Test
    void shouldCommitNextTransactionAfterFailure() {
        Binary transaction = declare();
        attachRelay();
        peer.send(Amqp10TestFrames.frame(0, transfer(transaction).setSettled(true), message("/exchanges/missing/key")));
        shouldBeRolledBack(transaction, AmqpError.NOT_FOUND);
        Binary next = controller.declare();
        peer.send(Amqp10TestFrames.frame(0, transfer(next).setSettled(true), message("fresh")));
        assertThat(controller.discharge(next, false)).isInstanceOf(Accepted.class);
        assertThat(ready()).isEqualTo(1);
    }

    @Test
    void shouldPublishPresettledMessageSentBeforeDetach() {
        attachRelay();
        for (int i = 0; i < 8; i++) {
            peer.wire.receive(Amqp10TestFrames.frame(0, transfer(null).setSettled(true), message("fresh " + i)));
        }
        peer.send(new Detach().setHandle(0).setClosed(true));
        peer.expect(Detach.class);
        assertThat(ready()).isEqualTo(8);
    }

    private void receiveOne() {
        peer.attachSender(1, "q");
        peer.send(Amqp10TestPeer.send(1, controller.takeId(), "a"));
        peer.frames();
        peer.attachReceiver(2, "q");
        peer.send(Amqp10TestPeer.credit(2, 0, 1));
        peer.receive(2, 0);
    }

    private static Disposition outcome(Binary transaction, boolean settled) {
        return TransactionController.accept(transaction, 0, 0, settled);
    }

    @Test
    void shouldRequeueDeliverySettledBeforeRollback() {
        Binary transaction = declare();
        receiveOne();
        peer.send(outcome(transaction, false));
        peer.send(Amqp10TestPeer.settle(Role.RECEIVER, 0, 0, Accepted.getInstance()));
        peer.send(discharge(transaction, true));
        assertThat(ready()).isEqualTo(1);
        assertThat(unsettled()).isZero();
    }

    /** The delivery was requeued, so a commit would process the message twice. */
    @Test
    void shouldFailCommitOfRevokedDelivery() {
        Binary transaction = declare();
        receiveOne();
        peer.send(outcome(new Binary(new byte[] {9}), false));
        peer.expectDetach(TransactionErrors.UNKNOWN_ID);
        assertThat(ready()).isEqualTo(1);
        peer.send(outcome(transaction, false));
        assertThat(controller.discharge(transaction, false)).isInstanceOfSatisfying(
                Rejected.class,
                rejected -> assertThat(rejected.getError().getDescription())
                        .startsWith(LinkError.DETACH_FORCED + ": a delivery acknowledged in this transaction"));
        assertThat(ready()).isEqualTo(1);
    }

    @Test
    void shouldRetireDeliverySettledWithoutOutcome() {
        Binary transaction = declare();
        receiveOne();
        Disposition settled = outcome(transaction, true);
        settled.setState(new TransactionalState().setTxnId(transaction));
        peer.send(settled);
        peer.send(discharge(transaction, false));
        assertThat(ready()).isEqualTo(1);
        assertThat(unsettled()).isZero();
    }

    // ---- limits

    /** Commits block while the address is full. */
    @Test
    @Tag("full")
    @ExceedsLimit("Links per session; transactions")
    void shouldLimitBlockedCommits() {
        Amqp10BrokerFixture full = new Amqp10BrokerFixture(new AddressSettings(List.of(AddressRule.of("full")
                .with(MAX_SIZE_MESSAGES, 1L)
                .with(ADDRESS_FULL_POLICY, AddressFullPolicy.BLOCK))));
        Amqp10TestPeer client = Amqp10TestPeer.connected(full);
        TransactionController ofClient = new TransactionController(client);
        ofClient.attach();
        client.send(Amqp10TestPeer.sender(0, "relay", null).setTarget(new Target()));
        client.send(Amqp10TestFrames.frame(0, Amqp10TestPeer.transfer(0, ofClient.takeId()).setSettled(true),
                message("full")));
        client.frames();
        int waiting = 0;
        for (int i = 0; i < 2 * Amqp10TransactionRegistry.MAX_TRANSACTIONS; i++) {
            client.send(ofClient.frame(new Declare()));
            DeliveryState answer = client.frames().stream()
                    .filter(frame -> frame.performative() instanceof Disposition)
                    .map(frame -> ((Disposition) frame.performative()).getState())
                    .reduce((first, second) -> second)
                    .orElseThrow();
            if (answer instanceof Rejected rejected) {
                assertThat(rejected.getError().getCondition()).isEqualTo(AmqpError.RESOURCE_LIMIT_EXCEEDED);
                break;
            }
            Binary id = ((Declared) answer).getTxnId();
            client.send(Amqp10TestFrames.frame(0, transfer(ofClient, id).setSettled(true), message("full")));
            client.send(ofClient.frame(new Discharge().setTxnId(id)));
            waiting++;
        }
        assertThat(waiting).isEqualTo(Amqp10TransactionRegistry.MAX_TRANSACTIONS);
        client.expectNothing();
        full.assertBystanderProceeds();
    }

    @Test
    void shouldCountUncommittedOutcomesAsMemory() {
        Binary transaction = declare();
        receiveOne();
        long before = lab.counters().messageBytes();
        peer.send(outcome(transaction, true));
        assertThat(lab.counters().messageBytes()).isGreaterThan(before);
        peer.send(discharge(transaction, true));
        assertThat(lab.counters().messageBytes()).isEqualTo(before);
    }

    @Test
    void shouldReleaseOutcomeMemoryOnCommit() {
        Binary transaction = declare();
        receiveOne();
        peer.send(outcome(transaction, true));
        peer.send(discharge(transaction, false));
        assertThat(lab.counters().messageBytes()).isZero();
    }
}
