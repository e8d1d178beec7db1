package io.sluicemq.protocol.amqp10;

import static io.sluicemq.broker.settings.AddressConfigKeys.CONSUMER_TIMEOUT;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.protocol.amqp10.codec.Amqp10TestFrames;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.apache.qpid.protonj2.types.Binary;
import org.apache.qpid.protonj2.types.UnsignedInteger;
import org.apache.qpid.protonj2.types.messaging.Accepted;
import org.apache.qpid.protonj2.types.messaging.Rejected;
import org.apache.qpid.protonj2.types.messaging.Source;
import org.apache.qpid.protonj2.types.messaging.TerminusExpiryPolicy;
import org.apache.qpid.protonj2.types.transactions.TransactionErrors;
import org.apache.qpid.protonj2.types.transactions.TransactionalState;
import org.apache.qpid.protonj2.types.transport.AmqpError;
import org.apache.qpid.protonj2.types.transport.Attach;
import org.apache.qpid.protonj2.types.transport.Detach;
import org.apache.qpid.protonj2.types.transport.End;
import org.apache.qpid.protonj2.types.transport.Role;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Deliveries after a detach (1.0 §2.7.6), a consumer timeout and a transaction timeout (1.0 §4.5.8). */
class UnsettledDeliveryLifetimeTest {

    private static final long ACK_MILLIS = 5_000;
    private static final long IDLE_MILLIS = Amqp10BrokerFixture.TRANSACTION_TIMEOUT_MILLIS;

    private final Amqp10BrokerFixture lab = new Amqp10BrokerFixture(timeout(ACK_MILLIS));
    private final Amqp10TestPeer peer = Amqp10TestPeer.connected(lab, 1);
    private final TransactionController controller = new TransactionController(peer);

    private static AddressSettings timeout(long millis) {
        return new AddressSettings(List.of(AddressRule.of("timed").with(CONSUMER_TIMEOUT, Duration.ofMillis(millis))));
    }

    private static Attach receiver(String queue, boolean resumable) {
        return Amqp10TestPeer.receiver(2, "r", queue)
                .setSource(new Source()
                        .setAddress(queue)
                        .setExpiryPolicy(resumable ? TerminusExpiryPolicy.NEVER : TerminusExpiryPolicy.SESSION_END));
    }

    /** Receives one message and returns an empty transaction. */
    private Binary receive(Attach attach) {
        controller.attach();
        peer.attachSender(1, attach.getSource().getAddress());
        peer.send(Amqp10TestPeer.send(1, controller.takeId(), "a"));
        peer.send(attach);
        peer.frames();
        peer.send(Amqp10TestPeer.credit(2, 0, 1));
        peer.receive(2, 0);
        return controller.declare();
    }

    private void detach(boolean closed) {
        peer.send(new Detach().setHandle(2).setClosed(closed));
        peer.expect(Detach.class);
    }

    private void pass(long millis) {
        lab.loops.advance(TimeUnit.MILLISECONDS.toNanos(millis));
        lab.loops.runAll();
    }

    private void assertMessages(long ready, long unsettled) {
        assertThat(lab.counters().readyMessages()).as("ready").isEqualTo(ready);
        assertThat(lab.counters().unsettledMessages()).as("unsettled").isEqualTo(unsettled);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shouldCommitAcknowledgementAfterDetach(boolean resumable) {
        Binary first = receive(receiver("q", resumable));
        detach(false);
        peer.send(TransactionController.accept(first, 0, 0, false));
        controller.discharge(first, true);
        assertMessages(0, 1);
        Binary second = controller.declare();
        peer.send(TransactionController.accept(second, 0, 0, true));
        assertThat(controller.discharge(second, false)).isInstanceOf(Accepted.class);
        assertMessages(0, 0);
        peer.send(receiver("q", resumable));
        assertThat(peer.expect(Attach.class).getSource()).isNotNull();
    }

    @Test
    void shouldApplyPlainAcknowledgementAfterDetach() {
        receive(receiver("q", false));
        detach(false);
        peer.send(Amqp10TestPeer.settle(Role.RECEIVER, 0, 0, Accepted.getInstance()));
        assertMessages(0, 0);
    }

    @ParameterizedTest
    @ValueSource(strings = {"closed", "expired", "reattached", "stolen", "source timeout", "consumer timeout"})
    void shouldFailCommitOfRequeuedDelivery(String cause) {
        Attach attach = receiver("timed", cause.equals("stolen"));
        if (cause.equals("expired")) {
            attach.getSource().setExpiryPolicy(TerminusExpiryPolicy.LINK_DETACH);
        } else if (cause.equals("source timeout")) {
            attach.getSource().setTimeout(UnsignedInteger.ONE);
        }
        Binary transaction = receive(attach);
        detach(cause.equals("closed"));
        switch (cause) {
            case "reattached" -> peer.send(attach);
            case "stolen" -> Amqp10TestPeer.connected(lab, 0).send(attach);
            case "source timeout" -> pass(1_000);
            case "consumer timeout" -> pass(ACK_MILLIS);
            default -> {}
        }
        peer.frames();
        peer.send(TransactionController.accept(transaction, 0, 0, true));
        assertThat(controller.discharge(transaction, false)).isInstanceOf(Rejected.class);
        assertMessages(1, 0);
    }

    @Test
    void shouldRequeueDetachedDeliveriesWhenSessionEnds() {
        receive(receiver("q", false));
        detach(false);
        peer.send(new End());
        peer.expect(End.class);
        assertMessages(1, 0);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shouldRequeueAtConsumerTimeoutDespiteDefaultOutcome(boolean uncommitted) {
        Attach attach = receiver("timed", false);
        attach.getSource().setDefaultOutcome(Accepted.getInstance());
        Binary transaction = receive(attach);
        if (uncommitted) {
            peer.send(TransactionController.accept(transaction, 0, 0, true));
        }
        pass(ACK_MILLIS - 1);
        assertMessages(0, 1);
        pass(1);
        peer.expectDetach(AmqpError.PRECONDITION_FAILED);
        assertMessages(1, 0);
    }

    @Test
    void shouldTimeEachDeliverySeparately() {
        receive(receiver("timed", false));
        pass(ACK_MILLIS - 1);
        peer.send(Amqp10TestPeer.send(1, controller.takeId(), "b"));
        peer.send(Amqp10TestPeer.credit(2, 1, 1));
        peer.send(Amqp10TestPeer.settle(Role.RECEIVER, 0, 0, Accepted.getInstance()));
        pass(ACK_MILLIS - 1);
        assertMessages(0, 1);
        pass(1);
        assertMessages(1, 0);
    }

    @Test
    void shouldApplyReloadedTimeout() {
        receive(receiver("timed", false));
        var applied = lab.broker.addressSettings(timeout(0));
        lab.loops.runAll();
        assertThat(applied).isCompleted();
        pass(ACK_MILLIS);
        assertMessages(0, 1);
    }

    @Test
    void shouldRollBackOnlyIdleTransactionsThatContainWork() {
        Binary transaction = receive(receiver("q", false));
        Binary empty = controller.declare();
        peer.send(TransactionController.accept(transaction, 0, 0, true));
        pass(IDLE_MILLIS - 1);
        peer.send(Amqp10TestFrames.frame(
                0,
                Amqp10TestPeer.transfer(1, controller.takeId())
                        .setState(new TransactionalState().setTxnId(transaction)),
                Amqp10TestPeer.message("b")));
        pass(IDLE_MILLIS - 1);
        assertMessages(0, 1);
        pass(1);
        assertMessages(1, 0);
        peer.frames();
        assertThat(((Rejected) controller.discharge(transaction, false)).getError().getCondition())
                .isEqualTo(TransactionErrors.TRANSACTION_TIMEOUT);
        assertThat(controller.discharge(empty, false)).isInstanceOf(Accepted.class);
        assertMessages(1, 0);
    }
}
