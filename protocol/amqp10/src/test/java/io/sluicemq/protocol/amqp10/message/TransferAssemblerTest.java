package io.sluicemq.protocol.amqp10.message;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.message.Message;
import java.util.Arrays;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import net.jqwik.api.constraints.IntRange;

/** Reassembly of multi-frame messages (part 2 §2.6.14). */
final class TransferAssemblerTest {

    private static final long MAX_BYTES = 1 << 20;

    @Provide
    Arbitrary<byte[]> messages() {
        return SectionBuilder.messages();
    }

    /** Returns the reassembled message, or null if it is malformed. */
    private static Message assembled(byte[] bytes, int piece) {
        TransferAssembler assembly = new TransferAssembler();
        int held = 0;
        for (int at = 0; at < bytes.length; at += piece) {
            held += assembly.add(bytes, at, Math.min(piece, bytes.length - at), MAX_BYTES);
        }
        assertThat(assembly.length()).isEqualTo(bytes.length);
        assertThat(assembly.allocatedBytes()).isEqualTo(held);
        try {
            return assembly.read(new Amqp10MessageParser()).copy().toMessage("e", "k", null, 0);
        } catch (MalformedMessageException e) {
            return null;
        }
    }

    private static Message whole(byte[] bytes) {
        try {
            return new Amqp10MessageParser().read(bytes, 0, bytes.length).toMessage("e", "k", null, 0);
        } catch (MalformedMessageException e) {
            return null;
        }
    }

    private static void assertSame(Message message, Message expected) {
        assertThat(message == null).isEqualTo(expected == null);
        if (expected != null) {
            assertThat(message.header()).isEqualTo(expected.header());
            assertThat(message.body()).isEqualTo(expected.body());
            assertThat(message.durable()).isEqualTo(expected.durable());
            assertThat(message.ttlMillis()).isEqualTo(expected.ttlMillis());
            assertThat(message.group()).isEqualTo(expected.group());
        }
    }

    @Property(tries = 200)
    void shouldParseIdenticallyForAnyFragmentSize(
            @ForAll("messages") byte[] bytes, @ForAll @IntRange(min = 1, max = 100) int piece) {
        assertSame(assembled(bytes, piece), whole(bytes));
    }

    @Property(tries = 400)
    void shouldRejectIdenticallyWhenFragmented(
            @ForAll("messages") byte[] bytes, @ForAll @IntRange(min = 1, max = 100) int piece,
            @ForAll @IntRange(max = 10_000) int place, @ForAll byte octet) {
        byte[] mutated = bytes.clone();
        if (mutated.length > 0) {
            mutated[place % mutated.length] = octet;
        }
        assertSame(assembled(mutated, piece), whole(mutated));
    }

    /** The announced size is allocated once, after part of the body has arrived. */
    @Example
    void shouldAllocateLargeBodyOnce() throws MalformedMessageException {
        byte[] body = new byte[500_000];
        Arrays.fill(body, (byte) 3);
        byte[] bytes = SectionBuilder.none().header(true).properties("id").data(body).bytes();

        TransferAssembler assembly = new TransferAssembler();
        assembly.add(bytes, 0, 1000, MAX_BYTES);
        int little = assembly.allocatedBytes();
        for (int at = 1000; at < bytes.length; at += 1000) {
            assembly.add(bytes, at, Math.min(1000, bytes.length - at), MAX_BYTES);
        }
        Message message = assembly.read(new Amqp10MessageParser()).toMessage("e", "k", null, 0);

        assertThat(little).isLessThan(10_000);
        assertThat(assembly.allocatedBytes()).isEqualTo(bytes.length);
        assertThat(message.body())
                .isSameAs(assembly.read(new Amqp10MessageParser()).toMessage("e", "k", null, 0).body());
        assertThat(message.body()).hasSize(500_000 + 8);
    }

    @Example
    void shouldNotTrustAnnouncedSize() {
        byte[] start = SectionBuilder.none().raw(0, 0x53, 0x75, 0xB0, 0x7F, 0xFF, 0xFF, 0xFF, 1, 2, 3).bytes();
        TransferAssembler assembly = new TransferAssembler();

        assembly.add(start, 0, start.length, 1L << 40);

        assertThat(assembly.allocatedBytes()).isLessThan(10_000);
    }
}
