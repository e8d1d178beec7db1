package io.sluicemq.protocol.amqp10.message;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import org.apache.qpid.protonj2.buffer.ProtonBufferAllocator;
import org.apache.qpid.protonj2.types.Symbol;
import org.junit.jupiter.api.Test;

/** The maps and the cache of protonj2 compare all keys that have one hash code. */
class PerformativeCollisionTest {

    private static byte[] colliding(int number) {
        return Integer.toBinaryString(4096 + number).replace("0", "Aa").replace("1", "BB")
                .getBytes(StandardCharsets.US_ASCII);
    }

    private static int checkMapOfSymbols(int entries) throws MalformedMessageException {
        ByteBuffer map =
                ByteBuffer.allocate(64 * entries).put((byte) Amqp10TypeCode.MAP_32).putInt(0).putInt(2 * entries);
        for (int i = 0; i < entries; i++) {
            map.put((byte) Amqp10TypeCode.SYMBOL_8).put((byte) colliding(i).length).put(colliding(i))
                    .put((byte) Amqp10TypeCode.NULL);
        }
        map.putInt(1, map.position() - 5);
        return new EncodedValueValidator().checkPerformative(map.array(), 0, map.position());
    }

    private static Symbol decoded(int number) {
        return Symbol.getSymbol(ProtonBufferAllocator.defaultAllocator().copy(colliding(number)), true);
    }

    @Test
    void shouldRefuseTooManyMapEntries() throws Exception {
        int max = EncodedValueValidator.MAX_PERFORMATIVE_MAP_ENTRIES;
        assertThat(checkMapOfSymbols(max)).isEqualTo(2 * max);
        assertThatThrownBy(() -> checkMapOfSymbols(max + 1)).isInstanceOf(MalformedMessageException.class);
    }

    @Test
    void shouldKeepAFloodOfSymbolsOutOfTheCache() throws Exception {
        checkMapOfSymbols(SymbolCacheGuard.MAX_CLIENT_SYMBOLS + 1);

        assertThat(decoded(7)).isEqualTo(decoded(7)).isNotSameAs(decoded(7));
    }
}
