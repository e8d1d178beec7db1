package io.sluicemq.interop.contract;

import static io.sluicemq.interop.lab.InteropFixture.numbers;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.interop.contract.ContractDestination.Kind;
import io.sluicemq.interop.contract.ContractSession.AckMode;
import io.sluicemq.interop.contract.ContractSession.Receiver;
import io.sluicemq.interop.lab.Spec;
import io.sluicemq.testkit.TcpProxy;
import java.util.List;
import java.util.Map;

/** Acknowledgement, redelivery and transactions. A final marker message shows that nothing else was delivered. */
class AcknowledgementContractTest {

    private static AckMode manualMode(boolean transacted) {
        return transacted ? AckMode.TRANSACTED : AckMode.CLIENT;
    }

    @Contract(ContractFeature.ACKNOWLEDGEMENT)
    @Spec({"0-9-1 basic.ack", "1.0 §2.6.12", "1.0 §3.4.2"})
    void shouldRemoveAcknowledgedMessages(ContractFixture fixture, AckMode mode) throws Exception {
        ContractDestination queue = fixture.queue();
        ContractConnection connection = fixture.connect();
        connection.session().send(queue, numbers(1, 5));
        Receiver receiver = connection.session(mode).consume(queue);

        for (String text : numbers(1, 5)) {
            ContractMessage message = receiver.receive();
            assertThat(message.text()).isEqualTo(text);
            assertThat(message.redelivered()).isFalse();
            assertThat(message.properties().getOrDefault("JMSXDeliveryCount", 1)).isEqualTo(1);
            receiver.settle();
        }
        connection.close();

        fixture.awaitStored(0);
    }

    @Contract(ContractFeature.ACKNOWLEDGEMENT)
    @Spec({"0-9-1 basic.recover-sync", "0-9-1 tx.rollback", "1.0 §3.4.5", "1.0 §4.4.2"})
    void shouldRedeliverOnRecoverOrRollback(ContractFixture fixture, boolean transacted) throws Exception {
        ContractDestination queue = fixture.queue();
        ContractConnection connection = fixture.connect();
        connection.session().send(queue, "1", "2", "3");
        ContractSession session = connection.session(manualMode(transacted));
        Receiver receiver = session.consume(queue);
        receiver.take("1");
        receiver.expect("2", "3");

        session.rollback();

        for (String text : numbers(2, 3)) {
            ContractMessage message = receiver.receive();
            assertThat(message.text()).isEqualTo(text);
            assertThat(message.redelivered()).isTrue();
        }
        receiver.settle();
        fixture.awaitStored(0);
    }

    @Contract(ContractFeature.ACKNOWLEDGEMENT)
    @Spec({"1.0 §2.5.5", "1.0 §2.6.6", "1.0 §4.2"})
    void shouldRequeueInOrderOnClose(ContractFixture fixture, boolean transacted, boolean wholeConnection)
            throws Exception {
        ContractDestination queue = fixture.queue();
        ContractSession other = fixture.confirmedSession();
        other.send(queue, numbers(1, 5));
        ContractConnection connection = fixture.connect();
        ContractSession session = connection.session(manualMode(transacted));
        Receiver receiver = session.consume(queue);
        receiver.take("1");
        receiver.expect("2", "3");
        if (transacted) {
            session.send(queue, "uncommitted");
        }

        if (wholeConnection) {
            connection.close();
        } else {
            session.close();
        }

        other.send(queue, "marker");
        Receiver next = other.consume(queue);
        ContractMessage first = next.receive();
        assertThat(first.text()).isEqualTo("2");
        assertThat(first.redelivered()).isTrue();
        next.expect("3", "4", "5", "marker");
    }

    @Contract(ContractFeature.ACKNOWLEDGEMENT)
    @Spec("1.0 §2.6.6")
    void shouldMarkRedeliveredAfterConnectionLoss(ContractFixture fixture) throws Exception {
        ContractDestination queue = fixture.queue();
        ContractSession other = fixture.confirmedSession();
        other.send(queue, "m");
        try (TcpProxy proxy = fixture.proxy()) {
            fixture.connectThrough(proxy).session().consume(queue).expect("m");

            proxy.reset();

            fixture.assertDelivery(other.consume(queue).receive(), "m", 2);
        }
    }

    @Contract(ContractFeature.TRANSACTIONS)
    @Spec({"0-9-1 tx.commit", "0-9-1 tx.rollback", "1.0 §4.4.1", "1.0 §4.4.4.1"})
    void shouldPublishOnlyOnCommit(ContractFixture fixture, Kind kind) throws Exception {
        ContractDestination destination = fixture.destination(kind);
        ContractConnection connection = fixture.connect();
        ContractSession plain = connection.session();
        Receiver receiver = plain.consume(destination);
        ContractSession session = connection.session(AckMode.TRANSACTED);
        session.commit();
        session.rollback();

        session.send(destination, "rolled back");
        session.rollback();
        session.send(destination, "1", "2");
        plain.send(destination, "before the commit");
        receiver.expect("before the commit");
        session.commit();

        plain.send(destination, "marker");
        receiver.expect("1", "2", "marker");
    }

    @Contract(ContractFeature.TRANSACTIONS)
    @Spec({"0-9-1 tx.commit", "1.0 §4.4.4"})
    void shouldMoveAMessageAtomically(ContractFixture fixture) throws Exception {
        ContractDestination from = fixture.queue();
        ContractDestination to = fixture.queue();
        ContractSession other = fixture.session();
        other.send(from, "input");
        ContractSession session = fixture.connect().session(AckMode.TRANSACTED);
        Receiver receiver = session.consume(from);

        receiver.expect("input");
        session.send(to, "rolled back");
        session.rollback();
        receiver.expect("input");
        session.send(to, "output");
        receiver.settle();

        other.consume(to).take("output");
        fixture.awaitStored(0);
    }

    @Contract(ContractFeature.DEAD_LETTERS)
    void shouldDeadLetterAnExpiredMessage(ContractFixture fixture) throws Exception {
        ContractDestination dead = fixture.queue();
        ContractDestination queue = fixture.queue(
                "expiring",
                Map.of("x-message-ttl", 1, "x-dead-letter-exchange", "", "x-dead-letter-routing-key", dead.name()));
        ContractSession session = fixture.session();

        session.send(queue, "expired");

        session.consume(dead).take("expired");
        fixture.awaitStored(0);
    }

    @Contract(ContractFeature.RESTART)
    void shouldKeepOnlyUnacknowledgedMessagesOverARestart(ContractFixture fixture) throws Exception {
        List<ContractDestination> destinations = List.of(fixture.retaining(Kind.QUEUE), fixture.retaining(Kind.TOPIC));
        ContractSession session = fixture.session();
        session.send(session.temporaryQueue(), "temporary");
        for (ContractDestination destination : destinations) {
            session.send(destination, "1", "2", "3");
            Receiver receiver = fixture.consumeRetained(destination);
            receiver.take("1");
            receiver.expect("2");
        }

        fixture.restart();

        fixture.awaitStored(4);
        session = fixture.confirmedSession();
        for (ContractDestination destination : destinations) {
            session.send(destination, "marker");
            fixture.consumeRetained(destination).expect("2", "3", "marker");
        }
    }
}
