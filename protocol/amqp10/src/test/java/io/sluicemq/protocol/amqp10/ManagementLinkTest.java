package io.sluicemq.protocol.amqp10;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.protocol.amqp10.codec.Amqp10TestFrames;
import java.io.ByteArrayOutputStream;
import java.util.List;
import java.util.Map;
import org.apache.qpid.protonj2.types.messaging.AmqpValue;
import org.apache.qpid.protonj2.types.messaging.Properties;
import org.apache.qpid.protonj2.types.transport.AmqpError;
import org.apache.qpid.protonj2.types.transport.Attach;
import org.apache.qpid.protonj2.types.transport.LinkError;
import org.apache.qpid.protonj2.types.transport.Transfer;
import org.junit.jupiter.api.Test;

/** Flow control and invalid input on a management link pair. */
class ManagementLinkTest {

    private final Amqp10TestPeer peer = Amqp10TestPeer.opened(
            new Amqp10BrokerFixture(), 0, Amqp10BrokerFixture.OPTIONS, Amqp10TestPeer.open().setMaxFrameSize(512));

    private void attach(String responseLink) {
        peer.begin(0);
        peer.send(Amqp10TestPeer.sender(0, "pair", "/management"));
        peer.expect(Attach.class);
        peer.send(Amqp10TestPeer.receiver(1, responseLink, "/management"));
        peer.expect(Attach.class);
    }

    private void put(int id, String target, Object body) {
        peer.send(Amqp10TestFrames.frame(0, Amqp10TestPeer.transfer(0, id).setSettled(true), Amqp10TestFrames.join(
                Amqp10TestFrames.encode(new Properties().setSubject("PUT").setTo(target)),
                Amqp10TestFrames.encode(new AmqpValue<>(body)))));
    }

    private String status() {
        ByteArrayOutputStream message = new ByteArrayOutputStream();
        peer.frames().stream()
                .filter(frame -> frame.performative() instanceof Transfer)
                .forEach(frame -> message.writeBytes(frame.payload()));
        return ((Properties) DecodedSections.read(message.toByteArray()).getFirst()).getSubject();
    }

    @Test
    void shouldHoldALargeResponseUntilThereIsCreditAndWindow() {
        attach("pair");
        put(0, "/queues/new", Map.of("arguments", Map.of("note", "x".repeat(2000))));
        peer.expectNothing();
        peer.send(Amqp10TestPeer.credit(1, 0, 1).setIncomingWindow(0));
        peer.expectNothing();
        peer.send(Amqp10TestPeer.flow());
        assertThat(status()).isEqualTo("201");
    }

    @Test
    void shouldNotAccumulateResponses() {
        attach("pair");
        put(0, "/queues/a", Map.of());
        put(1, "/queues/b", Map.of());
        peer.expectDetach(LinkError.TRANSFER_LIMIT_EXCEEDED);
    }

    @Test
    void shouldRequireTheResponseLink() {
        attach("other");
        put(0, "/queues/a", Map.of());
        peer.expectDetach(AmqpError.PRECONDITION_FAILED);
    }

    @Test
    void shouldRejectInvalidRequests() {
        attach("pair");
        peer.send(Amqp10TestPeer.credit(1, 0, 100));
        int id = 0;
        for (String target : List.of("", "/queues/", "/queues/%z", "/queues/" + "x".repeat(256), "/auth/tokens")) {
            put(id++, target, Map.of());
            assertThat(status()).as(target).isEqualTo("400");
        }
        for (Object body : List.of("text", Map.of("durable", 1), Map.of("arguments", 1))) {
            put(id++, "/queues/a", body);
            assertThat(status()).isEqualTo("400");
        }
        put(id, null, Map.of());
        peer.expectDetach(AmqpError.DECODE_ERROR);
    }
}
