package io.sluicemq.interop.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.protocol.artemis.codec.MalformedPacketException;
import io.sluicemq.protocol.artemis.codec.PacketReader;
import io.sluicemq.protocol.artemis.codec.PacketWriter;
import io.sluicemq.protocol.artemis.message.CoreDialect;
import io.sluicemq.protocol.artemis.message.IncomingCoreMessage;
import io.sluicemq.protocol.artemis.message.OutgoingCoreMessage;
import java.util.Arrays;
import java.util.List;
import org.apache.activemq.artemis.api.core.ActiveMQBuffer;
import org.apache.activemq.artemis.api.core.ActiveMQBuffers;
import org.apache.activemq.artemis.core.message.impl.CoreMessage;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The broker's codec against the Artemis client's, in both directions. */
class CoreCodecTest {
    @ParameterizedTest
    @ValueSource(ints = {0, 8, 9, 4094, 4095, 70_000})
    void shouldAgreeOnStrings(int length) {
        String text = "a\0é€😀".repeat(length).substring(0, length);
        ActiveMQBuffer theirs = ActiveMQBuffers.dynamicBuffer(16);
        theirs.writeString(text);
        assertThat(new PacketReader(ByteBufUtil.getBytes(theirs.byteBuf())).string()).isEqualTo(text);
        byte[] ours = new PacketWriter().string(text).toBytes();
        assertThat(ActiveMQBuffers.wrappedBuffer(Unpooled.wrappedBuffer(ours)).readString()).isEqualTo(text);
    }

    private static CoreMessage sample() {
        CoreMessage message =
                new CoreMessage(1, 64).setAddress("a").setDurable(true).setPriority((byte) 7).setTimestamp(5);
        message.getBodyBuffer().writeBytes(new byte[] {1, 2, 3});
        for (Object value : List.of(true, (byte) -1, (short) -2, -3, -4L, 5f, 6d, "é", 'c', new byte[] {7})) {
            message.putObjectProperty(value.getClass().getSimpleName(), value);
        }
        return message.putObjectProperty("absent", null);
    }

    private static byte[] encode(CoreMessage message) {
        ByteBuf out = Unpooled.buffer();
        message.sendBuffer(out, 0);
        return ByteBufUtil.getBytes(out);
    }

    @Test
    void shouldAgreeOnMessages() {
        IncomingCoreMessage in = IncomingCoreMessage.read(new PacketReader(encode(sample())), CoreDialect.ARTEMIS);
        assertThat(in.body()).containsExactly(1, 2, 3);
        assertThat(in.header().property("Short")).isEqualTo((short) -2);
        IncomingCoreMessage encodedAgain =
                new IncomingCoreMessage("a", in.header().withProperty("Long", -4L), in.body());
        ByteBuf out = Unpooled.buffer();
        int size = OutgoingCoreMessage
                .of(encodedAgain.toMessage("", "a", null, 0), Delivery.NEVER, CoreDialect.ARTEMIS, 100, false,
                        _ -> false)
                .write(new PacketWriter(out), 2, 0, 1, new PacketWriter().nullableSimpleString(in.address()).toBytes(),
                        1);
        CoreMessage received = new CoreMessage();
        received.receiveBuffer(
                out.copy(PacketWriter.HEADER_BYTES, size - PacketWriter.HEADER_BYTES - Long.BYTES - Integer.BYTES));
        assertThat(received.toMap()).usingRecursiveComparison().isEqualTo(sample().toMap());
    }

    @Test
    void shouldRejectEveryTruncation() {
        byte[] whole = encode(sample());
        for (int length = 0; length < whole.length; length++) {
            PacketReader in = new PacketReader(Arrays.copyOf(whole, length));
            assertThatThrownBy(() -> IncomingCoreMessage.read(in, CoreDialect.ARTEMIS))
                    .isInstanceOf(MalformedPacketException.class);
        }
    }
}
