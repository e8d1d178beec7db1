package io.sluicemq.protocol.amqp10;

import io.sluicemq.protocol.amqp10.codec.Amqp10TestFrames;
import org.apache.qpid.protonj2.types.Binary;
import org.apache.qpid.protonj2.types.messaging.Accepted;
import org.apache.qpid.protonj2.types.messaging.AmqpValue;
import org.apache.qpid.protonj2.types.messaging.Data;
import org.apache.qpid.protonj2.types.messaging.Header;
import org.apache.qpid.protonj2.types.messaging.Properties;
import org.apache.qpid.protonj2.types.messaging.Source;
import org.apache.qpid.protonj2.types.transactions.Coordinator;
import org.apache.qpid.protonj2.types.transactions.Declare;
import org.apache.qpid.protonj2.types.transactions.Declared;
import org.apache.qpid.protonj2.types.transactions.Discharge;
import org.apache.qpid.protonj2.types.transactions.TransactionErrors;
import org.apache.qpid.protonj2.types.transport.AmqpError;
import org.apache.qpid.protonj2.types.transport.Attach;
import org.apache.qpid.protonj2.types.transport.Disposition;
import org.apache.qpid.protonj2.types.transport.Role;
import org.junit.jupiter.api.Test;

/** Messages to a coordinator (1.0 §4.2, §4.3). */
class TransactionCoordinatorTest {

    private final Amqp10BrokerFixture lab = new Amqp10BrokerFixture();
    private final Amqp10TestPeer peer = Amqp10TestPeer.connected(lab);
    private long nextId;

    private void attachCoordinator() {
        peer.send(new Attach()
                .setName("c").setHandle(0).setRole(Role.SENDER).setInitialDeliveryCount(0).setSource(new Source())
                .setCoordinator(new Coordinator()));
        peer.expect(Attach.class);
    }

    /** Proton sends a header and properties before the body. */
    @Test
    void shouldFindBodyAfterOtherSections() {
        attachCoordinator();
        byte[] before =
                Amqp10TestFrames.join(Amqp10TestFrames.encode(new Header()), Amqp10TestFrames.encode(new Properties()));
        peer.send(Amqp10TestFrames.frame(
                0, Amqp10TestPeer.transfer(0, 0),
                Amqp10TestFrames.join(before, Amqp10TestFrames.encode(new AmqpValue<>(new Declare())))));
        Declared declared = (Declared) peer.expect(Disposition.class).getState();
        peer.send(Amqp10TestFrames.frame(
                0, Amqp10TestPeer.transfer(0, 1),
                Amqp10TestFrames.join(before,
                        Amqp10TestFrames.encode(new AmqpValue<>(new Discharge().setTxnId(declared.getTxnId()))))));
        peer.expectOutcome(1, 1, Accepted.class);
    }

    @Test
    void shouldDetachForInvalidControlMessage() {
        for (byte[] bad : new byte[][] {
            Amqp10TestFrames.encode(new Data(new byte[3])), {0, 0x53, 0x77}, {1, 2, 3}, {}}) {
            attachCoordinator();
            peer.send(Amqp10TestFrames.frame(0, Amqp10TestPeer.transfer(0, nextId++), bad));
            peer.expectDetach(AmqpError.DECODE_ERROR);
            peer.send(new org.apache.qpid.protonj2.types.transport.Detach().setHandle(0).setClosed(true));
            peer.expectNothing();
        }
    }

    private static byte[] discharge() {
        return Amqp10TestFrames.encode(new AmqpValue<>(new Discharge().setTxnId(new Binary(new byte[8]))));
    }

    /** §2.7.5: a continuation transfer must match the first transfer. */
    @Test
    void shouldRefuseAContinuationOfAnotherDelivery() {
        attachCoordinator();
        peer.send(Amqp10TestFrames.frame(0, Amqp10TestPeer.transfer(0, 0).setMore(true), new byte[0]));
        peer.send(Amqp10TestFrames.frame(0, Amqp10TestPeer.transfer(0, 0).setDeliveryTag(new byte[] {9}), discharge()));
        peer.expectDetach(AmqpError.INVALID_FIELD);
        peer.send(new org.apache.qpid.protonj2.types.transport.Detach().setHandle(0).setClosed(true));
        attachCoordinator();
        peer.send(Amqp10TestFrames.frame(0, Amqp10TestPeer.transfer(0, 1).setMore(true), new byte[0]));
        peer.send(Amqp10TestFrames.frame(0, Amqp10TestPeer.transfer(0, 2), discharge()));
        peer.expectEnd(AmqpError.INVALID_FIELD);
    }

    @Test
    void shouldDetachForUnknownMessageFormat() {
        attachCoordinator();
        peer.send(Amqp10TestFrames.frame(0, Amqp10TestPeer.transfer(0, 0).setMessageFormat(17), discharge()));
        peer.expectDetach(AmqpError.NOT_IMPLEMENTED);
    }

    @Test
    void shouldDetachForADeliveryWithoutTag() {
        attachCoordinator();
        peer.send(Amqp10TestFrames.frame(0, Amqp10TestPeer.transfer(0, 0).setDeliveryTag((byte[]) null), discharge()));
        peer.expectDetach(AmqpError.INVALID_FIELD);
    }

    /** §2.6.12: the sender may settle a delivery before all of it was sent. */
    @Test
    void shouldSendNoOutcomeForDischargeSettledMidTransfer() {
        attachCoordinator();
        peer.send(Amqp10TestFrames.frame(0, Amqp10TestPeer.transfer(0, 0).setMore(true), new byte[0]));
        peer.send(Amqp10TestPeer.settle(Role.SENDER, 0, 0, null));
        peer.send(Amqp10TestFrames.frame(0, new org.apache.qpid.protonj2.types.transport.Transfer().setHandle(0),
                discharge()));
        peer.expectDetach(TransactionErrors.UNKNOWN_ID);
        peer.expectNothing();
    }
}
