package io.sluicemq.protocol.amqp091;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.message.DeadLetterEvent;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFormat;
import io.sluicemq.api.message.PortableMessage;
import io.sluicemq.api.message.PortableMessage.Body;
import io.sluicemq.api.message.PortableMessage.Property;
import io.sluicemq.protocol.amqp091.codec.BasicProperties;
import io.sluicemq.protocol.amqp091.codec.MethodId;
import io.sluicemq.protocol.amqp091.codec.RawFrame;
import io.sluicemq.protocol.amqp091.codec.RawFrames;
import io.sluicemq.testkit.ManualLoop;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Delivery of messages from other protocols to AMQP 0-9-1 consumers. */
class CrossProtocolDeliveryTest {

    private final ManualLoop loop = ManualLoop.single();
    private final StubBrokerSession broker = new StubBrokerSession(loop);
    private final Amqp091TestPeer peer = Amqp091TestPeer.connected(loop, broker);

    /** A format that converts every message to the same portable message. */
    private record FixedFormat(PortableMessage content) implements MessageFormat {

        @Override
        public String name() {
            return "foreign";
        }

        @Override
        public Map<String, Object> headers(Message message) {
            return content.headers();
        }

        @Override
        public PortableMessage toPortable(Message message) {
            return content;
        }
    }

    private static Message message(String routingKey, PortableMessage content) {
        return new Message(
                new FixedFormat(content), "ex", routingKey, List.of(), new byte[] {9}, new byte[] {8}, true, 4, 7000,
                null);
    }

    private static PortableMessage content(Body body, List<DeadLetterEvent> deaths) {
        return new PortableMessage(
                3, Map.of(Property.SUBJECT, "type"), Map.of("x-opt-a", 1), Map.of("h", "v"), deaths, body);
    }

    private StubBrokerSession.FakeConsumer consume() {
        peer.send(RawFrames.consume(1, "q", "c", out -> {}));
        StubBrokerSession.FakeConsumer consumer = broker.accept();
        peer.expect(1, MethodId.BASIC_CONSUME_OK);
        return consumer;
    }

    private static BasicProperties properties(RawFrame header) {
        return BasicProperties.of(Arrays.copyOfRange(header.payload(), 12, header.payload().length));
    }

    @Test
    void shouldConvertPropertiesAndBody() {
        byte[] bytes = "..body..".getBytes(StandardCharsets.UTF_8);
        DeadLetterEvent death =
                new DeadLetterEvent("dead", DeadLetterEvent.Reason.REJECTED, 1, 5000, "e", List.of("k"), null);

        consume().deliver(message("key", content(new Body.Data(bytes, 2, 4), List.of(death))));

        peer.expect(1, MethodId.BASIC_DELIVER);
        List<RawFrame> content = peer.frames();
        BasicProperties properties = properties(content.getFirst());
        assertThat(properties.type()).isEqualTo("type");
        assertThat(properties.persistent()).isTrue();
        assertThat(properties.priority()).isEqualTo(3);
        assertThat(properties.headers()).containsEntry("h", "v").containsEntry("x-opt-a", 1).containsKey("x-death");
        assertThat(properties.expiration()).isNull();
        assertThat(content.get(1).payload()).asString(StandardCharsets.UTF_8).isEqualTo("body");
    }

    @Test
    void shouldIncludeTheExpirationOnGet() {
        peer.send(RawFrames.get(1, "q", true));
        broker.complete(new RecordingDelivery(message("key", content(new Body.Empty(), List.of())), true, List.of()));

        peer.expect(1, MethodId.BASIC_GET_OK);
        List<RawFrame> content = peer.frames();
        assertThat(content).hasSize(1);
        assertThat(properties(content.getFirst()).expiration()).isEqualTo("7000");
    }

    /** Other protocols have longer names than a shortstr holds (spec §4.2.5.3). */
    @Test
    void shouldTruncateLongNames() {
        consume().deliver(message("é".repeat(200), content(new Body.Empty(), List.of())));

        var arguments = peer.expect(1, MethodId.BASIC_DELIVER).arguments();
        RawFrame.shortString(arguments);
        arguments.getLong();
        arguments.get();
        RawFrame.shortString(arguments);
        assertThat(RawFrame.shortString(arguments)).isEqualTo("é".repeat(127));
    }

    /** Large bodies are written in chunks, directly from the original array. */
    @Test
    void shouldDeliverLargeBodiesCompletely() {
        byte[] bytes = new byte[700_000];
        Arrays.fill(bytes, 100, 600_100, (byte) 'x');

        consume().deliver(message("key", content(new Body.Data(bytes, 100, 600_000), List.of())));

        peer.expect(1, MethodId.BASIC_DELIVER);
        assertThat(peer.content(1)).isEqualTo("x".repeat(600_000));
    }
}
