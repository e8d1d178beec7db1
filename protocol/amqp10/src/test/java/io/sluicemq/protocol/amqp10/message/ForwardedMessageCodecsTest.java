package io.sluicemq.protocol.amqp10.message;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.buffer.Unpooled;
import io.sluicemq.api.message.DeadLetterEvent;
import io.sluicemq.api.message.Message;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;

class ForwardedMessageCodecsTest {

    private static final List<String> PATH = List.of("a:/", "b:x,y");
    private static final List<DeadLetterEvent> DEATHS = List.of(
            new DeadLetterEvent("q", DeadLetterEvent.Reason.EXPIRED, 2, 3, "e", List.of("k"), null),
            new DeadLetterEvent("r", DeadLetterEvent.Reason.REJECTED, 1, 4, "", List.of(), null)
                    .withDescription("the queue is full"));

    private final StoredMessageCodec codec = new StoredMessageCodec(List.of(Amqp10MessageFormat.INSTANCE));
    private final Amqp10MessageEncoder encoder = new Amqp10MessageEncoder();

    private static Message message() throws MalformedMessageException {
        Amqp10ValueWriter out = new Amqp10ValueWriter(64);
        int header = out.section(MessageSectionCode.HEADER).open(Amqp10TypeCode.LIST_32);
        out.bool(true).ubyte(7).uint(5000).close(header, 3);
        int annotations = out.section(MessageSectionCode.MESSAGE_ANNOTATIONS).open(Amqp10TypeCode.MAP_32);
        out.symbol("reserved").bool(true).symbol("x-kept").bool(true).close(annotations, 4);
        int properties = out.section(MessageSectionCode.PROPERTIES).open(Amqp10TypeCode.LIST_32);
        out.string("id").binary(new byte[] {'u'}).string("to").close(properties, 3);
        out.section(MessageSectionCode.AMQP_VALUE).string("body");
        return parse(Arrays.copyOf(out.bytes(), out.length())).toMessage("e", "k", null, 0).forwarded(List.of(),
                DEATHS);
    }

    private static Amqp10MessageParser parse(byte[] bytes) throws MalformedMessageException {
        return new Amqp10MessageParser().read(bytes, 0, bytes.length);
    }

    private byte[] encoded() {
        byte[] bytes = new byte[(int) encoder.length()];
        encoder.write(0, bytes.length, Unpooled.wrappedBuffer(bytes).clear());
        return bytes;
    }

    @Test
    void shouldRestoreTheStoredFormWithTheRemainingTimeToLive() throws Exception {
        Message original = message();
        StoredMessageCodec.encode(new StubDelivery(original, false, 0, 5000), PATH, List.of(), 2000, encoder);

        Message copy = codec.decode(parse(encoded()), List.of());

        assertThat(copy.header()).isEqualTo(original.header());
        assertThat(copy.body()).isEqualTo(original.body());
        assertThat(copy)
                .extracting(Message::ttlMillis, Message::priority, Message::durable, Message::path, Message::deaths)
                .containsExactly(3000L, 7, true, PATH, DEATHS);
    }

    @Test
    void shouldReportCorruptionOnlyAsAMalformedMessage() throws Exception {
        StoredMessageCodec.encode(StubDelivery.first(message()), PATH, List.of(), 0, encoder);
        int malformed = 0;
        for (int at = 0; at < encoder.length(); at++) {
            for (int value : new int[] {0, 0x40, 0x7F, 0xFF}) {
                byte[] bytes = encoded();
                bytes[at] = (byte) value;
                try {
                    codec.decode(parse(bytes), List.of());
                } catch (MalformedMessageException e) {
                    malformed++;
                }
            }
        }
        assertThat(malformed).isPositive();
    }

    @Test
    void shouldCarryThePathThroughAnotherProductAndOmitWhatItRejects() throws Exception {
        ForeignMessageCodec.encode(StubDelivery.first(message()), PATH, null,
                new ForeignMessageCodec.PeerLimits("link", false, true), 0, encoder);
        Amqp10MessageParser parsed = parse(encoded());

        assertThat(parsed.userId()).isNull();
        assertThat(parsed.to()).isEqualTo("to");
        assertThat(new String(encoded(), StandardCharsets.ISO_8859_1)).contains("x-kept").doesNotContain("reserved");
        assertThat(ForeignMessageCodec.decode(parsed, "", "q", "other", 0).path()).containsExactly("a:/", "b:x,y",
                "other");
    }
}
