package io.sluicemq.protocol.amqp10.message;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.value.Array;
import io.sluicemq.api.value.Symbol;
import io.sluicemq.api.value.UnsignedInteger;
import io.sluicemq.protocol.common.jms.ScheduledSend;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Parsing of incoming messages (part 3 §3.2). */
final class Amqp10MessageParserTest {

    private static final long NOW = 1_700_000_000_000L;

    private static Amqp10MessageParser read(SectionBuilder sections) throws MalformedMessageException {
        byte[] bytes = sections.bytes();
        return new Amqp10MessageParser().read(bytes, 0, bytes.length);
    }

    private static Message message(SectionBuilder sections) throws MalformedMessageException {
        return read(sections).toMessage("", "q", null, NOW);
    }

    private static UnsignedInteger.OfInt uint(long value) {
        return new UnsignedInteger.OfInt(value);
    }

    /** A TTL above 2^31 is not negative (ARTEMIS-4820). */
    @Test
    void shouldReadATtlAsUnsigned() throws MalformedMessageException {
        assertThat(message(SectionBuilder.none().header(null, null, uint(0xFFFF_FFFFL)).data()).ttlMillis())
                .isEqualTo(4_294_967_295L);
        assertThat(message(SectionBuilder.none().header(null, null, uint(2_592_000_000L)).data()).ttlMillis())
                .isEqualTo(2_592_000_000L);
    }

    @Test
    void shouldApplyHeaderDefaults() throws MalformedMessageException {
        Message message = message(SectionBuilder.none().data((byte) 1));

        assertThat(message.durable()).isFalse();
        assertThat(message.priority()).isEqualTo(4);
        assertThat(message.ttlMillis()).isEqualTo(Message.NO_TTL);
        assertThat(message.notBeforeMillis()).isZero();
        assertThat(message.group()).isNull();
    }

    @Test
    void shouldKeepAPriorityAboveNine() throws MalformedMessageException {
        assertThat(message(SectionBuilder.none().header(true, new UnsignedInteger.OfByte(200)).data()).priority())
                .isEqualTo(200);
    }

    @Test
    void shouldExpireAtTheSoonerOfTtlAndAbsoluteExpiryTime() throws MalformedMessageException {
        SectionBuilder both = SectionBuilder.none()
                .header(null, null, uint(5000))
                .properties(null, null, null, null, null, null, null, null, Instant.ofEpochMilli(NOW + 2000))
                .data();
        SectionBuilder past = SectionBuilder.none()
                .properties(null, null, null, null, null, null, null, null, Instant.ofEpochMilli(NOW - 1))
                .data();

        assertThat(message(both).ttlMillis()).isEqualTo(2000);
        assertThat(message(past).ttlMillis()).isZero();
    }

    @Test
    void shouldReadScheduledDeliveryTime() throws MalformedMessageException {
        assertThat(
                message(SectionBuilder.none().annotations(Map.of("x-opt-delivery-time", NOW + 7)).data())
                        .notBeforeMillis())
                .isEqualTo(NOW + 7);
        assertThat(message(SectionBuilder.none()
                .annotations(Map.of("x-opt-delivery-time", Instant.ofEpochMilli(NOW + 8)))
                .data())
                .notBeforeMillis())
                .isEqualTo(NOW + 8);
        assertThat(
                message(SectionBuilder.none().annotations(Map.of("x-opt-delivery-delay", 30)).data()).notBeforeMillis())
                .isEqualTo(NOW + 30);
        assertThat(message(SectionBuilder.none().annotations(Map.of("x-opt-delivery-delay", Long.MAX_VALUE)).data())
                .notBeforeMillis())
                .isEqualTo(NOW + ScheduledSend.MAX_DELAY_MILLIS);
    }

    @Test
    void shouldReadFurtherRoutingKeys() throws MalformedMessageException {
        assertThat(message(SectionBuilder.none().annotations(Map.of("x-cc", List.of("a", "b"))).data()).extraKeys())
                .containsExactly("a", "b");
        assertThat(
                message(SectionBuilder.none().annotations(Map.of("x-cc", new Array(List.of("a", "b")))).data())
                        .extraKeys())
                .containsExactly("a", "b");
    }

    @Test
    void shouldDropDeliveryAnnotationsAndKeepTheRest() throws MalformedMessageException {
        byte[] header = SectionBuilder.none().header(true).bytes();
        byte[] rest = SectionBuilder.none().annotations(Map.of("a", 1)).properties("id").bytes();
        SectionBuilder all = SectionBuilder.none().header(true).deliveryAnnotations(Map.of(new Symbol("x"), 1))
                .annotations(Map.of("a", 1)).properties("id").data((byte) 7);

        Message message = message(all);

        assertThat(message.header()).isEqualTo(SectionBuilder.join(header, rest));
        assertThat(message.body()).isEqualTo(SectionBuilder.none().data((byte) 7).bytes());
    }

    /** §3.2: every kind of body, including a missing one, is delivered unchanged (QPID-6404). */
    @ParameterizedTest
    @MethodSource("unusualBodies")
    void shouldDeliverUnusualBodiesAsSent(byte[] body) throws MalformedMessageException {
        byte[] before = SectionBuilder.none().properties("id").bytes();
        byte[] whole = SectionBuilder.join(before, body);

        Message message =
                new Amqp10MessageParser().read(whole, 0, whole.length).toMessage("", "q", null, NOW);
        byte[] sent = MessageCodecPropertiesIT.sent(message);

        assertThat(sent).endsWith(whole);
    }

    static List<byte[]> unusualBodies() {
        return List.of(
                new byte[0],
                SectionBuilder.none().data().bytes(),
                SectionBuilder.none().value(null).bytes(),
                SectionBuilder.none().value("").bytes(),
                SectionBuilder.none().data((byte) 1).data((byte) 2).bytes(),
                SectionBuilder.none().sequence().bytes(),
                SectionBuilder.none().raw(0, 0x53, 0x76, 0x45).bytes());
    }

    /** Descriptors may be symbols, or ulongs in their long form (part 1 §1.2). */
    @Test
    void shouldRecognizeAllDescriptorForms() throws MalformedMessageException {
        SectionBuilder symbolic = SectionBuilder.none();
        symbolic.raw(0).raw(0xA3, 16);
        "amqp:header:list".chars().forEach(symbolic::raw);
        symbolic.raw(0xC0, 2, 1, 0x41);
        symbolic.raw(0, 0x80, 0, 0, 0, 0, 0, 0, 0, 0x75, 0xA0, 0);

        assertThat(message(symbolic).durable()).isTrue();
        assertThat(message(symbolic).body()).isNotEmpty();
    }

    @ParameterizedTest
    @MethodSource("faults")
    void shouldRejectMalformedMessages(SectionBuilder sections) {
        assertThatThrownBy(() -> read(sections)).isInstanceOf(MalformedMessageException.class);
    }

    static List<SectionBuilder> faults() {
        SectionBuilder deep = SectionBuilder.none().raw(0, 0x53, 0x77);
        for (int i = 0; i < 70; i++) {
            deep.raw(0, 0x43);
        }
        return new ArrayList<>(List.of(
                // order and number
                SectionBuilder.none().data().header(true),
                SectionBuilder.none().header(true).header(true),
                SectionBuilder.none().properties("a").annotations(Map.of()),
                SectionBuilder.none().value(1).value(1),
                SectionBuilder.none().data().value(1),
                SectionBuilder.none().sequence().data(),
                SectionBuilder.none().section(MessageSectionCode.FOOTER, Map.of()).data(),
                // no sections
                SectionBuilder.none().raw(0x40),
                SectionBuilder.none().raw(0),
                SectionBuilder.none().raw(0, 0x53, 0x79, 0x40),
                SectionBuilder.none().raw(0, 0x53),
                // wrong types
                SectionBuilder.none().header("durable"),
                SectionBuilder.none().header(true, 4),
                SectionBuilder.none().header(true, null, 1000L),
                SectionBuilder.none().header(true, null, null, true, uint(0), 1),
                SectionBuilder.none().properties(1),
                SectionBuilder.none().properties(null, "user"),
                SectionBuilder.none().properties(null, null, new Symbol("to")),
                SectionBuilder.none().section(MessageSectionCode.MESSAGE_ANNOTATIONS, Map.of("text", 1)),
                SectionBuilder.none().section(MessageSectionCode.APPLICATION_PROPERTIES, Map.of(new Symbol("a"), 1)),
                SectionBuilder.none().section(MessageSectionCode.DATA, "text"),
                SectionBuilder.none().section(MessageSectionCode.AMQP_SEQUENCE, Map.of()),
                SectionBuilder.none().annotations(Map.of("x-cc", List.of(1))),
                SectionBuilder.none().annotations(Map.of("x-opt-delivery-delay", "soon")),
                // sizes and counts: too large, negative, underfilled, odd, too deep, zero-width
                SectionBuilder.none().raw(0, 0x53, 0x75, 0xA0, 5, 1),
                SectionBuilder.none().raw(0, 0x53, 0x75, 0xB0, 0xFF, 0xFF, 0xFF, 0xFF),
                SectionBuilder.none().raw(0, 0x53, 0x77, 0xD0, 0, 0, 0, 4, 0x7F, 0xFF, 0xFF, 0xFF),
                SectionBuilder.none().raw(0, 0x53, 0x77, 0xC0, 3, 1, 0x40, 0x40),
                SectionBuilder.none().raw(0, 0x53, 0x77, 0xC1, 2, 1, 0x40),
                SectionBuilder.none().raw(0, 0x53, 0x77, 0xE0, 2, 3, 0x71),
                SectionBuilder.none().raw(0, 0x53, 0x77, 0xF0, 0, 0, 0, 5, 0x7F, 0xFF, 0xFF, 0xFF, 0x40),
                SectionBuilder.none().raw(0, 0x53, 0x77, 0x99),
                deep));
    }
}
