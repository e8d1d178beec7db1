package io.sluicemq.protocol.amqp10;

import io.sluicemq.protocol.amqp10.codec.Amqp10TestFrames;
import org.apache.qpid.protonj2.types.Binary;
import org.apache.qpid.protonj2.types.messaging.Accepted;
import org.apache.qpid.protonj2.types.messaging.AmqpValue;
import org.apache.qpid.protonj2.types.messaging.Source;
import org.apache.qpid.protonj2.types.transactions.Coordinator;
import org.apache.qpid.protonj2.types.transactions.Declare;
import org.apache.qpid.protonj2.types.transactions.Declared;
import org.apache.qpid.protonj2.types.transactions.Discharge;
import org.apache.qpid.protonj2.types.transactions.TransactionalState;
import org.apache.qpid.protonj2.types.transport.Attach;
import org.apache.qpid.protonj2.types.transport.DeliveryState;
import org.apache.qpid.protonj2.types.transport.Disposition;
import org.apache.qpid.protonj2.types.transport.Flow;
import org.apache.qpid.protonj2.types.transport.Role;

/** Drives a peer as a transaction controller (1.0 §4.1) on session 0. */
final class TransactionController {

    private static final int HANDLE = 9;

    private final Amqp10TestPeer peer;
    private long nextId;

    TransactionController(Amqp10TestPeer peer) {
        this.peer = peer;
    }

    /** Allocates the session's next delivery ID. */
    long takeId() {
        return nextId++;
    }

    void attach() {
        peer.send(new Attach()
                .setName("coordinator")
                .setHandle(HANDLE)
                .setRole(Role.SENDER)
                .setInitialDeliveryCount(0)
                .setSource(new Source())
                .setCoordinator(new Coordinator()));
        peer.expect(Attach.class);
        peer.expect(Flow.class);
    }

    Binary declare() {
        return ((Declared) ask(new Declare())).getTxnId();
    }

    /** Returns the outcome of the discharge. */
    DeliveryState discharge(Binary transaction, boolean fail) {
        return ask(new Discharge().setTxnId(transaction).setFail(fail));
    }

    DeliveryState ask(Object request) {
        peer.send(frame(request));
        return peer.expect(Disposition.class).getState();
    }

    /** A message to the coordinator. */
    byte[] frame(Object request) {
        return Amqp10TestFrames.frame(0, Amqp10TestPeer.transfer(HANDLE, takeId()),
                Amqp10TestFrames.encode(new AmqpValue<>(request)));
    }

    /** Accepts deliveries in a transaction. */
    static Disposition accept(Binary transaction, long first, long last, boolean settled) {
        return new Disposition()
                .setRole(Role.RECEIVER)
                .setFirst(first)
                .setLast(last)
                .setSettled(settled)
                .setState(new TransactionalState().setTxnId(transaction).setOutcome(Accepted.getInstance()));
    }
}
