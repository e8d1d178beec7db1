package io.sluicemq.protocol.artemis.message;

import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.PortableMessage;
import io.sluicemq.api.message.PortableMessage.Body;
import io.sluicemq.protocol.artemis.codec.PacketReader;
import io.sluicemq.protocol.artemis.codec.PacketWriter;
import io.sluicemq.protocol.common.conversion.BodyDecoder;
import io.sluicemq.protocol.common.conversion.BodyEncoder;
import io.sluicemq.protocol.common.conversion.BodyOutput;
import io.sluicemq.protocol.common.conversion.JmsMessageType;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Converts large bodies as {@link CoreBodyConverter} converts small ones. */
final class CoreBodyCodec {

    /** A body that matches no JMS type except bytes, and the same body compressed. */
    private static final byte[] MALFORMED = {-1};

    private static final byte[] MALFORMED_COMPRESSED = {0x78, (byte) 0x9C, (byte) 0xFB, 0x0F, 0, 1, 0, 1, 0};

    private static final BodyDecoder.Encoding UTF_16 = new BodyDecoder.Encoding(
            CoreBodyCodec::completeUtf16, bytes -> new PacketReader(bytes).utf16(bytes.length).getBytes(UTF_8));

    private CoreBodyCodec() {}

    static List<BodyDecoder> decoders(Message message) {
        CoreHeader header = new CoreHeader(message.header());
        boolean compressed = header.isCompressed();
        List<BodyDecoder> decoders = new ArrayList<>();
        for (JmsMessageType type : JmsMessageType.values()) {
            if (CoreBodyConverter.codeOf(type) == header.type() && type != JmsMessageType.BYTES
                    && type != JmsMessageType.MESSAGE) {
                decoders.add(new Decoder(type).inflating(compressed ? 0 : -1));
            }
        }
        if (compressed) {
            decoders.add(BodyDecoder.verbatim(0, MALFORMED_COMPRESSED).inflating(0));
        }
        decoders.add(BodyDecoder.verbatim(0, MALFORMED));
        return decoders;
    }

    static List<BodyEncoder> encoders(PortableMessage sample) {
        JmsMessageType type = JmsMessageType.of(sample);
        BodyEncoder bytes = new BodyEncoder(BodyEncoder.OPAQUE);
        return switch (type) {
            case MAP, STREAM -> List.of(new Encoder(type, sample.body()));
            case TEXT, OBJECT -> List.of(new Encoder(type, sample.body()), bytes);
            case BYTES, MESSAGE -> List.of(bytes);
        };
    }

    /** Keeps a surrogate pair in one piece. */
    private static int completeUtf16(ByteBuffer in) {
        int length = in.remaining() & ~1;
        boolean splitsPair = length > 0 && (in.get(in.position() + length - 1) & 0xFC) == 0xD8;
        return splitsPair ? length - Character.BYTES : length;
    }

    private static final class Decoder extends BodyDecoder {
        private final JmsMessageType type;
        private int missing;

        Decoder(JmsMessageType type) {
            this.type = type;
        }

        @Override
        protected void decode(ByteBuffer buffer, boolean first, BodyOutput out) {
            PacketReader in = new PacketReader(Unpooled.wrappedBuffer(buffer.array()), buffer.position(),
                    buffer.remaining());
            boolean inStream = type == JmsMessageType.STREAM;
            if (first && !inStream) {
                int length = checkLength(type == JmsMessageType.OBJECT || in.bool() ? in.int32() : 0);
                missing = type == JmsMessageType.MAP ? length : 0;
                if (type != JmsMessageType.MAP) {
                    content(length, type == JmsMessageType.TEXT ? UTF_16 : Encoding.BYTES, out);
                }
            } else if (inStream || missing > 0) {
                out.name(inStream ? null : in.simpleString());
                int length = in.beginLongValue(inStream, MAX_UNIT_STRING_BYTES);
                if (length == 0) {
                    out.value(in.value(inStream));
                } else {
                    content(Math.abs(length), length < 0 ? UTF_16 : Encoding.BYTES, out);
                }
                missing -= inStream ? 0 : 1;
            } else {
                throw new IllegalArgumentException("unexpected bytes after the body");
            }
            buffer.position(in.position());
        }

        @Override
        protected boolean isComplete() {
            return missing == 0;
        }
    }

    private static final class Encoder extends BodyEncoder {
        private final JmsMessageType type;

        Encoder(JmsMessageType type, Body sample) {
            super(sample);
            this.type = type;
        }

        @Override
        protected byte[] prefix(int count, int length) {
            return switch (type) {
                case MAP -> new PacketWriter().bool(true).int32(count).toBytes();
                case TEXT -> new PacketWriter().bool(true).int32(length).toBytes();
                case OBJECT -> new PacketWriter().int32(length).toBytes();
                default -> new byte[0];
            };
        }

        @Override
        protected byte[] map(Map<?, ?> map) {
            return new PacketWriter().properties(map).toBytes();
        }

        @Override
        protected byte[] list(List<?> list) {
            return new PacketWriter().stream(list).toBytes();
        }

        @Override
        protected byte @Nullable [] text(byte[] utf8) {
            if (type == JmsMessageType.OBJECT) {
                return utf8;
            }
            return type == JmsMessageType.TEXT && !ByteBufUtil.isText(Unpooled.wrappedBuffer(utf8), UTF_8)
                    ? null
                    : new String(utf8, UTF_8).getBytes(UTF_16LE);
        }

        /** A long string in a stream has its length in characters, and then in bytes. */
        @Override
        protected byte[] beginText(byte[] empty, int length) {
            return type == JmsMessageType.MAP
                    ? withLength(empty, length)
                    : new PacketWriter().bytes(withLength(empty, length / Character.BYTES)).int32(length).toBytes();
        }
    }
}
