package io.sluicemq.protocol.amqp10;

import static io.sluicemq.broker.settings.AddressConfigKeys.ADDRESS_FULL_POLICY;
import static io.sluicemq.broker.settings.AddressConfigKeys.MAX_SIZE_MESSAGES;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.protocol.amqp10.codec.Amqp10TestFrames;
import java.util.List;
import java.util.Map;
import org.apache.qpid.protonj2.types.Binary;
import org.apache.qpid.protonj2.types.Symbol;
import org.apache.qpid.protonj2.types.messaging.Accepted;
import org.apache.qpid.protonj2.types.messaging.AmqpValue;
import org.apache.qpid.protonj2.types.messaging.Properties;
import org.apache.qpid.protonj2.types.messaging.Source;
import org.apache.qpid.protonj2.types.messaging.Target;
import org.apache.qpid.protonj2.types.transactions.Discharge;
import org.apache.qpid.protonj2.types.transactions.TransactionErrors;
import org.apache.qpid.protonj2.types.transport.AmqpError;
import org.apache.qpid.protonj2.types.transport.Detach;
import org.apache.qpid.protonj2.types.transport.ErrorCondition;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Errors that no outcome can report (Anonymous Terminus §2.2.2; 1.0 §4.3). */
class RefusalByDetachTest {

    private final Amqp10BrokerFixture lab = new Amqp10BrokerFixture(new AddressSettings(
            List.of(AddressRule.of("full")
                    .with(MAX_SIZE_MESSAGES, 1L)
                    .with(ADDRESS_FULL_POLICY, AddressFullPolicy.FAIL))));
    private final Amqp10TestPeer peer = Amqp10TestPeer.connected(lab, 1);

    private void send(long id, boolean settled, String to) {
        peer.frames();
        peer.send(Amqp10TestFrames.frame(
                0,
                Amqp10TestPeer.transfer(0, id).setDeliveryTag(new byte[] {7}).setSettled(settled),
                Amqp10TestFrames.join(Amqp10TestFrames.encode(new Properties().setTo(to)),
                        Amqp10TestPeer.message("a"))));
    }

    private ErrorCondition detachError() {
        return ((Detach) peer.frames().getLast().performative()).getError();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void shouldDetachRelayForUnknownAddress(boolean settled) {
        Source source = settled ? new Source() : new Source().setOutcomes(Accepted.DESCRIPTOR_SYMBOL);
        peer.send(Amqp10TestPeer.sender(0, "relay", null).setSource(source).setTarget(new Target()));
        send(0, settled, "/queues/missing");
        ErrorCondition error = detachError();
        assertThat(error.getCondition()).isEqualTo(AmqpError.NOT_FOUND);
        assertThat(error.getInfo()).containsEntry(Symbol.valueOf("delivery-tag"), new Binary(new byte[] {7}));
    }

    @Test
    void shouldDetachForDeletedQueue() {
        peer.attachSender(0, "q");
        lab.deleteQueue("q");
        send(0, true, null);
        assertThat(detachError().getCondition()).isEqualTo(AmqpError.NOT_FOUND);
    }

    @Test
    void shouldDetachForFullAddress() {
        peer.attachSender(0, "full");
        send(0, true, null);
        send(1, true, null);
        assertThat(detachError().getCondition()).isEqualTo(AmqpError.RESOURCE_LIMIT_EXCEEDED);
    }

    @ParameterizedTest
    @ValueSource(strings = {"reject-publish", "reject-publish-dlx"})
    void shouldDetachForQueueAtItsLengthLimit(String overflow) {
        lab.declareQueue("short", Map.of("x-max-length", 1, "x-overflow", overflow));
        peer.attachSender(0, "short");
        send(0, true, null);
        send(1, true, null);
        assertThat(detachError().getCondition()).isEqualTo(AmqpError.RESOURCE_LIMIT_EXCEEDED);
    }

    @Test
    void shouldDetachCoordinatorForFailedPresettledDischarge() {
        new TransactionController(peer).attach();
        peer.send(Amqp10TestFrames.frame(
                0,
                Amqp10TestPeer.transfer(9, 0).setSettled(true),
                Amqp10TestFrames.encode(new AmqpValue<>(new Discharge().setTxnId(new Binary(new byte[] {1}))))));
        peer.expectDetach(TransactionErrors.UNKNOWN_ID);
    }

    @Test
    void shouldRefuseTransactionalAcquisition() {
        peer.attachReceiver(0, "q");
        peer.send(Amqp10TestPeer.credit(0, 0, 1)
                .setProperties(Map.of(Symbol.valueOf("txn-id"), new Binary(new byte[] {1}))));
        peer.expectDetach(AmqpError.NOT_IMPLEMENTED);
    }

    @Test
    void shouldRefuseUnknownDistributionMode() {
        peer.send(Amqp10TestPeer.receiver(0, "r", "q")
                .setSource(new Source().setAddress("q").setDistributionMode(Symbol.valueOf("peek"))));
        assertThat(detachError().getCondition()).isEqualTo(AmqpError.NOT_IMPLEMENTED);
    }
}
