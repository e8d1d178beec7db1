package io.sluicemq.protocol.amqp10;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.base.resource.ResourceLedger;
import java.nio.ByteBuffer;
import java.util.Map;
import org.apache.qpid.protonj2.types.Binary;
import org.apache.qpid.protonj2.types.Symbol;
import org.apache.qpid.protonj2.types.messaging.Accepted;
import org.apache.qpid.protonj2.types.messaging.Modified;
import org.apache.qpid.protonj2.types.messaging.Rejected;
import org.apache.qpid.protonj2.types.transactions.Declare;
import org.apache.qpid.protonj2.types.transactions.TransactionalState;
import org.apache.qpid.protonj2.types.transport.AmqpError;
import org.apache.qpid.protonj2.types.transport.Attach;
import org.apache.qpid.protonj2.types.transport.Detach;
import org.apache.qpid.protonj2.types.transport.Disposition;
import org.apache.qpid.protonj2.types.transport.End;
import org.apache.qpid.protonj2.types.transport.ErrorCondition;
import org.apache.qpid.protonj2.types.transport.ReceiverSettleMode;
import org.apache.qpid.protonj2.types.transport.Role;
import org.apache.qpid.protonj2.types.transport.SessionError;
import org.apache.qpid.protonj2.types.transport.Transfer;
import org.junit.jupiter.api.Test;

/** State that lasts until the peer acts counts as connection memory. */
class Amqp10ConnectionMemoryTest {

    private final Amqp10BrokerFixture lab = new Amqp10BrokerFixture();
    private final Amqp10TestPeer peer = Amqp10TestPeer.connected(lab);
    private final ResourceLedger memory = lab.broker.connectionMemory();

    @Test
    void shouldChargeOpenTransactions() {
        TransactionController controller = new TransactionController(peer);
        controller.attach();
        long before = memory.used();
        Binary committed = controller.declare();
        Binary rolledBack = controller.declare();
        memory.capacity(1);

        assertThat(((Rejected) controller.ask(new Declare())).getError().getCondition())
                .isEqualTo(AmqpError.RESOURCE_LIMIT_EXCEEDED);

        controller.discharge(committed, false);
        controller.discharge(rolledBack, true);
        assertThat(memory.used()).isEqualTo(before);
    }

    @Test
    void shouldDetachASenderThatLeavesTooManyOutcomesUnsettled() {
        peer.send(Amqp10TestPeer.sender(0, "second", "q").setReceiverSettleMode(ReceiverSettleMode.SECOND));
        peer.expect(Attach.class);
        long before = memory.used();
        peer.send(Amqp10TestPeer.send(0, 0, "settled later"));
        peer.expect(Disposition.class);
        assertThat(memory.used()).isGreaterThan(before);
        peer.send(Amqp10TestPeer.settle(Role.SENDER, 0, 0, Accepted.getInstance()));
        memory.capacity(1);

        peer.send(Amqp10TestPeer.send(0, 1, "never settled"));

        assertThat(peer.expect(Disposition.class).getState()).isInstanceOf(Accepted.class);
        peer.expectDetach(AmqpError.RESOURCE_LIMIT_EXCEEDED);
        assertThat(memory.used()).isEqualTo(before);
    }

    @Test
    void shouldChargeAFailedSessionUntilThePeerEndsIt() {
        long open = memory.used();

        peer.send(Amqp10TestPeer.credit(5, 0, 1));
        peer.expectEnd(SessionError.UNATTACHED_HANDLE);
        assertThat(memory.used()).isGreaterThanOrEqualTo(open);

        peer.send(new End());
        peer.begin(0);
        assertThat(memory.used()).isEqualTo(open);
    }

    @Test
    void shouldRetainOnlyATransactionIdFromTheStateOfAnIncompleteDelivery() {
        PartialDelivery partial = new PartialDelivery(Amqp10TestPeer.transfer(0, 0), ByteBuffer.allocate(1));

        partial.retainState(new TransactionalState().setTxnId(new Binary(new byte[60_000])).setOutcome(new Modified()));

        assertThat(((TransactionalState) partial.state()).getTxnId().getLength()).isZero();
        assertThat(((TransactionalState) partial.state()).getOutcome()).isNull();
    }

    @Test
    void shouldChargeAClosedLinkUntilItsTransactionEnds() {
        publishOne();
        TransactionController controller = new TransactionController(peer);
        controller.attach();
        long before = memory.used();
        Binary transaction = controller.declare();
        peer.send(Amqp10TestPeer.receiver(0, "large", "q")
                .setProperties(Map.of(Symbol.valueOf("padding"), "x".repeat(20_000))));
        peer.expect(Attach.class);
        peer.send(Amqp10TestPeer.credit(0, 0, 1));
        peer.expect(Transfer.class);
        peer.send(TransactionController.accept(transaction, 0, 0, true));

        peer.send(new Detach().setHandle(0).setClosed(true));
        peer.expect(Detach.class);
        assertThat(memory.used()).isGreaterThan(before + 20_000);

        controller.discharge(transaction, false);
        assertThat(memory.used()).isEqualTo(before);
    }

    @Test
    void shouldNotRetainTheErrorOfAnOutcome() {
        publishOne();
        peer.attachReceiver(0, "q");
        peer.send(Amqp10TestPeer.credit(0, 0, 1));
        peer.expect(Transfer.class);
        Rejected rejected = new Rejected().setError(new ErrorCondition(AmqpError.INTERNAL_ERROR, "details"));

        peer.send(Amqp10TestPeer.settle(Role.RECEIVER, 0, 0, rejected).setSettled(false));

        assertThat(((Rejected) peer.expect(Disposition.class).getState()).getError()).isNull();
    }

    private void publishOne() {
        Amqp10TestPeer producer = Amqp10TestPeer.connected(lab);
        producer.attachSender(0, "q");
        producer.send(Amqp10TestPeer.send(0, 0, "m"));
    }
}
