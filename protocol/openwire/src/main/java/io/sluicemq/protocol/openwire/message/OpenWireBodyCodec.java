package io.sluicemq.protocol.openwire.message;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.PortableMessage;
import io.sluicemq.api.message.PortableMessage.Body;
import io.sluicemq.protocol.common.conversion.BodyDecoder;
import io.sluicemq.protocol.common.conversion.BodyEncoder;
import io.sluicemq.protocol.common.conversion.BodyOutput;
import io.sluicemq.protocol.common.conversion.JmsMessageType;
import io.sluicemq.protocol.openwire.codec.ModifiedUtf8;
import io.sluicemq.protocol.openwire.codec.OpenWireFormatException;
import io.sluicemq.protocol.openwire.codec.OpenWireHeader;
import io.sluicemq.protocol.openwire.codec.OpenWireReader;
import io.sluicemq.protocol.openwire.codec.PrimitiveCodec;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;

/** Converts large bodies as {@link OpenWireBodies} converts small ones. */
final class OpenWireBodyCodec {

    private static final BodyDecoder.Encoding MODIFIED_UTF_8 = new BodyDecoder.Encoding(
            OpenWireBodyCodec::completeBytes, OpenWireBodyCodec::toUtf8);

    private OpenWireBodyCodec() {}

    /** The length of a compressed BytesMessage precedes its zlib stream. */
    static int compressedFrom(OpenWireHeader header) {
        if (!header.isCompressed()) {
            return -1;
        }
        return OpenWireConverter.typeOf(header) == JmsMessageType.BYTES ? Integer.BYTES : 0;
    }

    static List<BodyDecoder> decoders(Message message) {
        OpenWireHeader header = new OpenWireHeader(message.header());
        JmsMessageType type = OpenWireConverter.typeOf(header);
        int from = compressedFrom(header);
        boolean isBytes = type == JmsMessageType.MESSAGE || type == JmsMessageType.OBJECT
                || (type == JmsMessageType.BYTES && (from < 0 || message.bodyPrefix().length < Integer.BYTES));
        BodyDecoder decoder = isBytes ? BodyDecoder.verbatim(0) : new Decoder(type, message.bodyPrefix());
        return List.of(decoder.inflating(from), BodyDecoder.verbatim(0, (byte) -1));
    }

    static List<BodyEncoder> encoders(PortableMessage sample) {
        JmsMessageType type = JmsMessageType.of(sample);
        return switch (type) {
            case MAP, STREAM -> List.of(new Encoder(type, sample.body()));
            case TEXT -> List.of(new Encoder(type, sample.body()), new BodyEncoder(BodyEncoder.OPAQUE));
            case OBJECT, BYTES, MESSAGE -> List.of(new BodyEncoder(sample.body()));
        };
    }

    /** Keeps a surrogate pair, which has two sequences of three bytes, in one piece. */
    private static int completeBytes(ByteBuffer in) {
        int length = BodyDecoder.completeUtf8(in);
        boolean splitsPair = length >= 3 && (in.getShort(in.position() + length - 3) & 0xFFF0) == 0xEDA0;
        return splitsPair ? length - 3 : length;
    }

    private static byte[] toUtf8(byte[] text) {
        try {
            return ModifiedUtf8.isAscii(text, 0, text.length)
                    ? text
                    : ModifiedUtf8.decode(text, 0, text.length).getBytes(UTF_8);
        } catch (OpenWireFormatException e) {
            throw new IllegalArgumentException(e.getMessage(), e);
        }
    }

    private static final class Decoder extends BodyDecoder {
        private final JmsMessageType type;
        private final int storedLength;
        private int missing;

        Decoder(JmsMessageType type, byte[] storedPrefix) {
            this.type = type;
            this.storedLength = type == JmsMessageType.BYTES ? ByteBuffer.wrap(storedPrefix).getInt() : 0;
        }

        @Override
        protected void decode(ByteBuffer in, boolean first, BodyOutput out) {
            if (type == JmsMessageType.BYTES) {
                content(checkLength(storedLength), Encoding.BYTES, out);
            } else if (type == JmsMessageType.TEXT) {
                content(Math.max(0, in.getInt()), MODIFIED_UTF_8, out);
            } else if (first && type == JmsMessageType.MAP) {
                missing = in.getInt();
            } else {
                decodeValue(in, out);
                missing--;
            }
            if (type != JmsMessageType.STREAM && missing <= 0) {
                ignoreRest(); // the client may send its whole buffer
            }
        }

        private void decodeValue(ByteBuffer buffer, BodyOutput out) {
            OpenWireReader in = new OpenWireReader(buffer.array(), buffer.position());
            try {
                out.name(type == JmsMessageType.MAP ? in.utf(in.uint16()) : null);
                OpenWireReader sized = new OpenWireReader(buffer.array(), in.position());
                int length = new PrimitiveCodec(sized).beginSizedValue();
                if (Math.abs(length) > MAX_UNIT_STRING_BYTES) {
                    buffer.position(sized.position());
                    content(Math.abs(length), length < 0 ? MODIFIED_UTF_8 : Encoding.BYTES, out);
                } else {
                    Object value = new PrimitiveCodec(in).readValue();
                    buffer.position(in.position()); // fails beyond the limit
                    out.value(value);
                }
            } catch (OpenWireFormatException e) {
                throw in.isExhausted() ? new BufferUnderflowException() : e;
            }
        }

        @Override
        protected boolean isComplete() {
            return missing <= 0;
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
            return type == JmsMessageType.STREAM
                    ? new byte[0]
                    : withLength(new byte[Integer.BYTES], type == JmsMessageType.MAP ? count : length);
        }

        @Override
        protected byte[] map(Map<?, ?> map) {
            return PrimitiveCodec.encodeMap(map);
        }

        @Override
        protected byte[] list(List<?> list) {
            return PrimitiveCodec.encodeStream(list);
        }

        @Override
        protected byte[] text(byte[] utf8) {
            return ModifiedUtf8.isAscii(utf8, 0, utf8.length) ? utf8 : ModifiedUtf8.encode(new String(utf8, UTF_8));
        }

        @Override
        protected byte[] beginText(byte[] empty, int length) {
            return PrimitiveCodec.beginLongString(empty, length);
        }
    }
}
