package io.sluicemq.protocol.amqp091.codec;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.sluicemq.api.value.Binary;
import java.util.Map;
import org.junit.jupiter.api.Test;

class UndecodedHeadersTest {

    private static final byte[] VALID = {1, 'a', 't', 1};

    @Test
    void shouldMoveOnlyTheHeadersThatCannotBeDecoded() {
        ByteBuf deep = Unpooled.buffer().writeByte(1).writeByte('n');
        for (int left = 1000; left >= 0; left--) {
            deep.writeByte('A').writeInt(5 * left);
        }
        byte[] invalid = ByteBufUtil.getBytes(deep.writeBytes(new byte[] {1, (byte) 0xFF, 'V'}));

        BasicProperties read = UndecodedHeaders.read(properties(invalid, VALID));

        assertThat(read.headers()).isEqualTo(Map.of("a", true, UndecodedHeaders.NAME, new Binary(invalid)));
        assertThat(read.contentType()).isEqualTo("t");
        assertThat(read.persistent()).isTrue();
    }

    @Test
    void shouldKeepEverythingBehindAnUnknownType() {
        byte[] rest = {1, 'u', '?', 1, 2, 3};

        assertThat(UndecodedHeaders.read(properties(VALID, rest)).headers())
                .isEqualTo(Map.of("a", true, UndecodedHeaders.NAME, new Binary(rest)));
    }

    @Test
    void shouldRefuseTruncatedProperties() {
        assertThatThrownBy(() -> UndecodedHeaders.read(new byte[] {0x20, 0, 0, 0, 0, 9}))
                .isInstanceOf(ProtocolFaultException.class);
    }

    /** Returns a content type, a header table with these entries, and a delivery mode. */
    private static byte[] properties(byte[] first, byte[] second) {
        return ByteBufUtil.getBytes(Unpooled.buffer().writeShort(0xB000).writeByte(1).writeByte('t')
                .writeInt(first.length + second.length).writeBytes(first).writeBytes(second).writeByte(2));
    }
}
