package io.sluicemq.protocol.amqp10.message;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.sluicemq.api.message.Message;
import java.util.Arrays;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import net.jqwik.api.Tag;
import net.jqwik.api.constraints.IntRange;
import net.jqwik.api.constraints.Size;
import org.apache.qpid.protonj2.types.messaging.DeliveryAnnotations;
import org.apache.qpid.protonj2.types.messaging.Header;

/** Generated valid and invalid messages (AMQP 1.0 part 3 §3.2). */
@Tag("full")
final class MessageCodecPropertiesIT {

    private static final long NOW = 1_700_000_000_000L;

    @Provide
    Arbitrary<byte[]> messages() {
        return SectionBuilder.messages();
    }

    static byte[] sent(Message message) {
        return sent(new Amqp10MessageEncoder().prepare(StubDelivery.first(message), NOW));
    }

    static byte[] sent(Amqp10MessageEncoder outgoing) {
        ByteBuf out = Unpooled.buffer();
        outgoing.write(0, (int) outgoing.length(), out);
        byte[] bytes = new byte[out.readableBytes()];
        out.readBytes(bytes);
        return bytes;
    }

    static Message read(byte[] encoded) throws MalformedMessageException {
        return new Amqp10MessageParser().read(encoded, 0, encoded.length).toMessage("e", "k", null, NOW);
    }

    @Property(tries = 500)
    void shouldPreserveAllSectionsExceptHeader(@ForAll("messages") byte[] encoded) throws MalformedMessageException {
        Message message = read(encoded);

        byte[] sent = sent(message);

        assertThat(withoutOwnSections(sent)).isEqualTo(withoutOwnSections(encoded));
        Header header = ProtonReader.find(sent, Header.class);
        assertThat(header.isDurable()).isEqualTo(message.durable());
        assertThat(header.getPriority() & 0xFF).isEqualTo(message.priority());
        assertThat(header.isFirstAcquirer()).isTrue();
    }

    /** The generator omits this case because the reference decoder rejects it. */
    @Example
    void shouldPreserveNestedDescribedValues() throws MalformedMessageException {
        byte[] encoded = {0, 0x53, 0x77, 0, 0x53, 1, 0, 0x53, 2, 0x40};

        assertThat(withoutOwnSections(sent(read(encoded)))).isEqualTo(encoded);
    }

    /** Returns the bytes after the header and delivery-annotations. */
    private static byte[] withoutOwnSections(byte[] encoded) {
        int at = 0;
        while (at < encoded.length
                && EncodedValueReader.section(encoded, at) <= MessageSectionCode.DELIVERY_ANNOTATIONS) {
            at = EncodedValueReader.end(encoded, EncodedValueReader.end(encoded, at + 1));
        }
        return Arrays.copyOfRange(encoded, at, encoded.length);
    }

    @Property(tries = 300)
    void shouldAgreeWithReferenceDecoder(@ForAll("messages") byte[] encoded) throws MalformedMessageException {
        Amqp10MessageParser message = new Amqp10MessageParser().read(encoded, 0, encoded.length);

        Header header = ProtonReader.find(encoded, Header.class);
        var properties = ProtonReader.find(encoded, org.apache.qpid.protonj2.types.messaging.Properties.class);
        if (header != null) {
            Message stored = message.toMessage("", "", null, NOW);
            assertThat(stored.durable()).isEqualTo(header.isDurable());
            if (message.absoluteExpiryMillis() == Amqp10MessageParser.NONE) {
                assertThat(stored.ttlMillis()).isEqualTo(header.hasTimeToLive() ? header.getTimeToLive() : -1);
            }
        }
        if (properties != null) {
            assertThat(message.to()).isEqualTo(properties.getTo());
            assertThat(message.subject()).isEqualTo(properties.getSubject());
            assertThat(message.groupId()).isEqualTo(properties.getGroupId());
        }
        assertThat(ProtonReader.sections(encoded).stream().filter(section -> !(section instanceof DeliveryAnnotations)))
                .hasSizeGreaterThanOrEqualTo(message.body().length > 0 ? 1 : 0);
    }

    @Property(tries = 300)
    void shouldParseAtAnyArrayOffset(
            @ForAll("messages") byte[] encoded, @ForAll @IntRange(max = 20) int before,
            @ForAll @IntRange(max = 20) int after)
            throws MalformedMessageException {
        byte[] array = new byte[before + encoded.length + after];
        Arrays.fill(array, (byte) 0xFF);
        System.arraycopy(encoded, 0, array, before, encoded.length);

        Message message = new Amqp10MessageParser().read(array, before, encoded.length).toMessage("e", "k", null, NOW);

        Message expected = read(encoded);
        assertThat(message.header()).isEqualTo(expected.header());
        assertThat(message.body()).isEqualTo(expected.body());
        assertThat(message.ttlMillis()).isEqualTo(expected.ttlMillis());
        assertThat(message.group()).isEqualTo(expected.group());
    }

    @Property(tries = 200)
    void shouldWriteTheSameBytesInRangesOfAnySize(
            @ForAll("messages") byte[] encoded, @ForAll @IntRange(min = 1, max = 50) int range)
            throws MalformedMessageException {
        Amqp10MessageEncoder outgoing = new Amqp10MessageEncoder().prepare(StubDelivery.first(read(encoded)), NOW);
        byte[] whole = sent(outgoing);

        ByteBuf out = Unpooled.buffer();
        for (int at = 0; at < whole.length; at += range) {
            int length = Math.min(range, whole.length - at);
            outgoing.write(at, length, out);
        }

        assertThat(Arrays.copyOf(out.array(), out.readableBytes())).isEqualTo(whole);
    }

    // ---- untrusted input

    @Property(tries = 3000)
    void shouldRejectOrParseAnyBytes(@ForAll @Size(max = 60) byte[] bytes) {
        assertThatCode(() -> useIfRead(bytes)).doesNotThrowAnyException();
    }

    @Property(tries = 3000)
    void shouldRejectOrParseAnyMutation(
            @ForAll("messages") byte[] encoded,
            @ForAll @IntRange(max = 10_000) int place,
            @ForAll byte octet,
            @ForAll @IntRange(max = 10_000) int cut,
            @ForAll boolean shortened) {
        byte[] mutated = encoded.clone();
        if (mutated.length > 0) {
            mutated[place % mutated.length] = octet;
            if (shortened) {
                mutated = Arrays.copyOf(mutated, cut % mutated.length);
            }
        }
        byte[] bytes = mutated;
        assertThatCode(() -> useIfRead(bytes)).doesNotThrowAnyException();
    }

    /** A message that passes validation must be safe for every later operation. */
    private static void useIfRead(byte[] bytes) {
        Message message;
        try {
            message = read(bytes);
        } catch (MalformedMessageException e) {
            assertThat(e).hasMessageMatching("[\\x20-\\x7e]+").hasNoCause();
            return;
        }
        Amqp10MessageFormat format = Amqp10MessageFormat.INSTANCE;
        format.toPortable(message);
        format.headers(message);
        format.senderSuppliedDeaths(message);
        format.originalExpiration(message);
        format.group(message);
        for (String name : new String[] {"JMSMessageID", "JMSCorrelationID", "JMSXGroupSeq", "JMSXUserID", "a", "é"}) {
            format.selectorValue(message, name);
        }
        sent(message);
    }
}
