package io.sluicemq.protocol.amqp10;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.consumer.ConsumerTarget.DisconnectScope;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.broker.settings.SlowConsumerPolicy;
import io.sluicemq.broker.settings.SlowConsumerSettings;
import io.sluicemq.protocol.amqp10.codec.Amqp10TestFrames;
import io.sluicemq.testkit.ExceedsLimit;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.apache.qpid.protonj2.types.Binary;
import org.apache.qpid.protonj2.types.Symbol;
import org.apache.qpid.protonj2.types.messaging.Accepted;
import org.apache.qpid.protonj2.types.messaging.Rejected;
import org.apache.qpid.protonj2.types.transactions.TransactionErrors;
import org.apache.qpid.protonj2.types.transactions.TransactionalState;
import org.apache.qpid.protonj2.types.transport.AmqpError;
import org.apache.qpid.protonj2.types.transport.DeliveryState;
import org.apache.qpid.protonj2.types.transport.Detach;
import org.apache.qpid.protonj2.types.transport.Role;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A transaction that acknowledges deliveries of a disconnected slow consumer cannot commit (1.0 §4.3). */
class SlowConsumerTransactionTest {

    private static final long PERIOD = TimeUnit.SECONDS.toNanos(1);

    private final Amqp10BrokerFixture lab =
            new Amqp10BrokerFixture(new AddressSettings(List.of(AddressRule.of("slow")
                    .withSlowConsumer(new SlowConsumerSettings(SlowConsumerSettings.NONE, 3, SlowConsumerSettings.NONE,
                            SlowConsumerSettings.NONE, PERIOD, SlowConsumerPolicy.DELETE, false,
                            DisconnectScope.CHANNEL)))));
    private final Amqp10TestPeer peer = Amqp10TestPeer.connected(lab, 1);
    private final TransactionController controller = new TransactionController(peer);

    private void publish(String address, int count) {
        Amqp10TestPeer sender = Amqp10TestPeer.connected(lab);
        sender.attachSender(0, address);
        for (int i = 0; i < count; i++) {
            sender.send(Amqp10TestPeer.send(0, i, "m" + i));
        }
        sender.dropConnection();
    }

    private long ready() {
        return lab.counters().readyMessages();
    }

    private long unsettled() {
        return lab.counters().unsettledMessages();
    }

    /** Attaches link 1 and receives all five messages. */
    private void receiveFive() {
        publish("slow", 5);
        peer.attachReceiver(1, "slow");
        peer.send(Amqp10TestPeer.credit(1, 0, 5));
        for (int i = 0; i < 5; i++) {
            peer.receive(1, i);
        }
    }

    private void awaitSlowConsumerDetach() {
        lab.loops.advance(3 * PERIOD);
        peer.expectDetach(AmqpError.RESOURCE_LIMIT_EXCEEDED);
    }

    private static void shouldBeRolledBack(DeliveryState answer) {
        assertThat(answer).isInstanceOfSatisfying(Rejected.class, rejected -> {
            assertThat(rejected.getError().getCondition()).isEqualTo(TransactionErrors.TRANSACTION_ROLLBACK);
            assertThat(rejected.getError().getDescription()).contains("Consuming too slow.");
        });
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void shouldRollBackWhenAcknowledgingLinkIsDisconnected(boolean settled) {
        controller.attach();
        Binary transaction = controller.declare();
        receiveFive();
        peer.send(TransactionController.accept(transaction, 0, 0, settled));
        awaitSlowConsumerDetach();
        assertThat(ready()).as("requeued immediately").isEqualTo(5);
        assertThat(unsettled()).isZero();
        shouldBeRolledBack(controller.discharge(transaction, false));
        assertThat(ready()).isEqualTo(5);
    }

    @Test
    void shouldRollBackAckOfRevokedDeliveries() {
        controller.attach();
        Binary transaction = controller.declare();
        receiveFive();
        awaitSlowConsumerDetach();
        peer.send(new Detach().setHandle(1).setClosed(true));
        peer.send(TransactionController.accept(transaction, 3, 3, true));
        shouldBeRolledBack(controller.discharge(transaction, false));
        assertThat(ready()).isEqualTo(5);
    }

    /** The detach is written, but the queue has not processed the cancellation yet. */
    @Test
    void shouldRollBackAckDuringRevocation() {
        controller.attach();
        Binary transaction = controller.declare();
        receiveFive();
        boolean detached = false;
        for (int i = 0; i < 100 && !detached; i++) {
            lab.loops.passTime(PERIOD / 10);
            lab.loops.get(0).runIteration();
            lab.loops.get(1).runIteration();
            detached = Amqp10TestFrames.read(peer.wire.writtenBytes()).stream()
                    .anyMatch(frame -> frame.performative() instanceof Detach);
        }
        assertThat(detached).isTrue();
        peer.send(TransactionController.accept(transaction, 0, 4, true));
        shouldBeRolledBack(controller.discharge(transaction, false));
        assertThat(ready()).isEqualTo(5);
        assertThat(unsettled()).isZero();
    }

    @Test
    void shouldUndoEntireTransaction() {
        controller.attach();
        Binary transaction = controller.declare();
        publish("other", 1);
        receiveFive();
        peer.attachReceiver(2, "other");
        peer.send(Amqp10TestPeer.credit(2, 0, 1));
        peer.receive(2, 5);
        peer.attachSender(3, "to");
        peer.send(Amqp10TestFrames.frame(
                0,
                Amqp10TestPeer.transfer(3, controller.takeId()).setSettled(true)
                        .setState(new TransactionalState().setTxnId(transaction)),
                Amqp10TestPeer.message("new")));
        peer.send(TransactionController.accept(transaction, 5, 5, true));
        peer.send(TransactionController.accept(transaction, 0, 0, true));
        awaitSlowConsumerDetach();
        assertThat(unsettled()).as("the other link's delivery").isEqualTo(1);
        shouldBeRolledBack(controller.discharge(transaction, false));
        assertThat(ready()).isEqualTo(6);
        assertThat(unsettled()).isZero();
    }

    @Test
    void shouldLeaveOtherTransactionsAlone() {
        controller.attach();
        Binary doomed = controller.declare();
        Binary before = controller.declare();
        Binary after = controller.declare();
        publish("other", 2);
        receiveFive();
        peer.attachReceiver(2, "other");
        peer.send(Amqp10TestPeer.credit(2, 0, 2));
        peer.receive(2, 5);
        peer.receive(2, 6);
        peer.send(TransactionController.accept(before, 5, 5, true));
        peer.send(TransactionController.accept(doomed, 1, 1, true));
        awaitSlowConsumerDetach();
        peer.send(TransactionController.accept(after, 6, 6, true));
        assertThat(controller.discharge(before, false)).isInstanceOf(Accepted.class);
        assertThat(controller.discharge(after, false)).isInstanceOf(Accepted.class);
        shouldBeRolledBack(controller.discharge(doomed, false));
        assertThat(ready()).isEqualTo(5);
        assertThat(unsettled()).isZero();
    }

    @Test
    void shouldAcceptRollbackOfRollbackOnlyTransaction() {
        controller.attach();
        Binary transaction = controller.declare();
        receiveFive();
        peer.send(TransactionController.accept(transaction, 0, 1, true));
        awaitSlowConsumerDetach();
        assertThat(controller.discharge(transaction, true)).isInstanceOf(Accepted.class);
        assertThat(ready()).isEqualTo(5);
    }

    @Test
    void shouldNotRevokeCommittedDeliveries() {
        controller.attach();
        Binary first = controller.declare();
        Binary second = controller.declare();
        receiveFive();
        peer.send(TransactionController.accept(first, 0, 0, true));
        assertThat(controller.discharge(first, false)).isInstanceOf(Accepted.class);
        awaitSlowConsumerDetach();
        assertThat(ready()).isEqualTo(4);
        peer.send(TransactionController.accept(second, 0, 0, true)); // invalid: the client has already settled this delivery
        assertThat(controller.discharge(second, false)).isInstanceOf(Accepted.class);
        assertThat(ready()).isEqualTo(4);
    }

    /** Qpid JMS treats amqp:transaction:rollback as in doubt. */
    @Test
    void shouldSendUnderlyingConditionToQpidJms() {
        Amqp10TestPeer jms = Amqp10TestPeer.opened(
                lab, 1, Amqp10BrokerFixture.OPTIONS,
                Amqp10TestPeer.open().setContainerId("jms")
                        .setProperties(Map.of(Symbol.valueOf("product"), "QpidJMS")));
        jms.begin(0);
        TransactionController ofJms = new TransactionController(jms);
        ofJms.attach();
        Binary transaction = ofJms.declare();
        publish("slow", 5);
        jms.attachReceiver(1, "slow");
        jms.send(Amqp10TestPeer.credit(1, 0, 1));
        jms.receive(1, 0);
        jms.send(TransactionController.accept(transaction, 0, 0, true));
        lab.loops.advance(3 * PERIOD);
        jms.expectDetach(AmqpError.RESOURCE_LIMIT_EXCEEDED);
        assertThat(ofJms.discharge(transaction, false)).isInstanceOfSatisfying(Rejected.class, rejected -> {
            assertThat(rejected.getError().getCondition()).isEqualTo(AmqpError.RESOURCE_LIMIT_EXCEEDED);
            assertThat(rejected.getError().getDescription()).startsWith("Consuming too slow.");
        });
    }

    @Tag("full")
    @Test
    @ExceedsLimit("Remembered deliveries revoked")
    void shouldRollBackAnAckBetweenTheOldestOfTooManyRevokedRanges() {
        controller.attach();
        Binary transaction = controller.declare();
        publish("slow", 2100);
        peer.attachReceiver(1, "slow");
        peer.send(Amqp10TestPeer.credit(1, 0, 2100));
        for (int id = 0; id < 2100; id++) {
            peer.receive(1, id);
        }
        for (int id = 1; id < 2100; id += 2) {
            peer.send(Amqp10TestPeer.settle(Role.RECEIVER, id, id, Accepted.getInstance()));
        }
        awaitSlowConsumerDetach();
        peer.send(new Detach().setHandle(1).setClosed(true));

        peer.send(TransactionController.accept(transaction, 1, 1, true));

        shouldBeRolledBack(controller.discharge(transaction, false));
        lab.assertBystanderProceeds();
    }
}
