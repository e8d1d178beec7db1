package io.sluicemq.protocol.amqp10.message;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.api.message.Message;
import io.sluicemq.protocol.common.producer.StoredBody;
import java.io.ByteArrayOutputStream;
import java.util.HexFormat;
import java.util.List;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import net.jqwik.api.Tag;
import net.jqwik.api.constraints.IntRange;

/** Reassembly of multi-frame messages (part 2 §2.6.14). */
final class TransferAssemblerTest {

    @Provide
    Arbitrary<byte[]> messages() {
        return SectionBuilder.messages();
    }

    /** Returns the reassembled message, or null if it is malformed. */
    private static Message assembled(byte[] bytes, int piece) {
        ByteArrayOutputStream body = new ByteArrayOutputStream();
        TransferAssembler assembly = feed(new TransferAssembler(body::write, _ -> false), bytes, piece);
        assertThat(assembly.length()).isEqualTo(bytes.length);
        try {
            return assembly.read(new Amqp10MessageParser(), body.toByteArray(), StoredBody.NONE).copy()
                    .toMessage("e", "k", null, 0);
        } catch (MalformedMessageException e) {
            return null;
        }
    }

    private static TransferAssembler feed(TransferAssembler assembly, byte[] bytes, int piece) {
        for (int at = 0; at < bytes.length; at += piece) {
            assembly.add(bytes, at, Math.min(piece, bytes.length - at), new Amqp10MessageParser());
        }
        return assembly;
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
    @Tag("full")
    void shouldRejectIdenticallyWhenFragmented(
            @ForAll("messages") byte[] bytes, @ForAll @IntRange(min = 1, max = 100) int piece,
            @ForAll @IntRange(max = 10_000) int place, @ForAll byte octet) {
        byte[] mutated = bytes.clone();
        if (mutated.length > 0) {
            mutated[place % mutated.length] = octet;
        }
        assertSame(assembled(mutated, piece), whole(mutated));
    }

    @Example
    void shouldKeepOnlyTheSectionsBeforeTheBody() {
        byte[] bytes = SectionBuilder.none().header(true).properties("id").data(new byte[500_000]).bytes();
        TransferAssembler assembly = feed(new TransferAssembler((_, _, _) -> {}, _ -> false), bytes, 1000);
        assertThat(assembly.allocatedBytes()).isEqualTo(bytes.length - 500_008);
    }

    @Example
    void shouldUnwrapDataSections() {
        ByteArrayOutputStream body = new ByteArrayOutputStream();
        byte[] bytes = HexFormat.of().parseHex("00537045" + "005375a0020102" + "005375b00000000103" + "005378c10100");
        feed(new TransferAssembler(body::write, _ -> true), bytes, 1);
        assertThat(body.toByteArray()).containsExactly(1, 2, 3);
    }

    /** The parser does not see a body that goes to chunks. */
    @Example
    void shouldCheckTheSectionsOfABodyThatItDoesNotKeep() {
        String data = "005375a00101";
        for (String malformed : List.of(
                "005375b07fffffff0102", "005375a10141", "005376a00101", "00537700", "005377ff", data + "0053",
                data + "00537740", data + "00537045", data + "00537845", data + "005378c10100" + data,
                data + "ff5375a000")) {
            TransferAssembler assembly =
                    feed(new TransferAssembler((_, _, _) -> {}, _ -> false), HexFormat.of().parseHex(malformed), 1);
            assertThatThrownBy(() -> assembly.read(new Amqp10MessageParser(), new byte[0], StoredBody.NONE), malformed)
                    .isInstanceOf(MalformedMessageException.class);
        }
    }
}
