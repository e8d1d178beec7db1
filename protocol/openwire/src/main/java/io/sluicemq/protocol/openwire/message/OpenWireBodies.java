package io.sluicemq.protocol.openwire.message;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sluicemq.api.message.PortableMessage.Body;
import io.sluicemq.protocol.common.conversion.JmsMessageType;
import io.sluicemq.protocol.openwire.codec.ModifiedUtf8;
import io.sluicemq.protocol.openwire.codec.OpenWireFormatException;
import io.sluicemq.protocol.openwire.codec.OpenWireReader;
import io.sluicemq.protocol.openwire.codec.PrimitiveCodec;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.zip.InflaterInputStream;

/** Converts message content, which is needed only between OpenWire and another protocol. */
final class OpenWireBodies {
    /** A consumer gets a larger body through {@link OpenWireBodyCodec}, so this limits only what the admin API shows. */
    static final int MAX_INFLATED_BYTES = 1 << 20;

    static final Body.Data EMPTY = new Body.Data(new byte[0]);

    private OpenWireBodies() {}

    /** @throws OpenWireFormatException if the content is malformed or too large to decode */
    static Body decode(JmsMessageType type, byte[] stored, boolean compressed) {
        if (stored.length == 0) {
            return switch (type) {
                case MAP -> new Body.Fields(Map.of(), new Body.Encoded(EMPTY));
                case STREAM -> new Body.Elements(List.of(), new Body.Encoded(EMPTY));
                default -> new Body.Empty();
            };
        }
        byte[] content = compressed ? inflate(stored, type == JmsMessageType.BYTES ? Integer.BYTES : 0) : stored;
        OpenWireReader in = new OpenWireReader(content, 0);
        return switch (type) {
            case MESSAGE, OBJECT -> new Body.Data(content);
            case BYTES -> {
                // The client compresses its whole buffer, so only the prefix gives the length.
                int length = compressed ? new OpenWireReader(stored, 0).int32() : content.length;
                yield new Body.Data(content, in.skip(length), length);
            }
            case MAP -> new Body.Fields(new PrimitiveCodec(in).readMap(), new Body.Encoded(EMPTY));
            case STREAM -> new Body.Elements(new PrimitiveCodec(in).readStream(), new Body.Encoded(EMPTY));
            case TEXT -> {
                int length = in.int32();
                yield length < 0 ? new Body.Empty() : decodeText(content, in.skip(length), length);
            }
        };
    }

    private static Body decodeText(byte[] content, int from, int length) {
        return ModifiedUtf8.isAscii(content, from, length)
                ? new Body.Data(content, from, length)
                : new Body.Data(ModifiedUtf8.decode(content, from, length).getBytes(UTF_8));
    }

    private static byte[] inflate(byte[] content, int from) {
        try (InputStream in = new InflaterInputStream(new ByteArrayInputStream(content, from, content.length))) {
            byte[] inflated = in.readNBytes(MAX_INFLATED_BYTES);
            if (in.read() >= 0 && (from == 0 || new OpenWireReader(content, 0).int32() > inflated.length)) {
                throw new OpenWireFormatException("the body inflates to more than " + MAX_INFLATED_BYTES + " bytes");
            }
            return inflated;
        } catch (IOException e) {
            throw new OpenWireFormatException("corrupt compressed body: " + e.getMessage());
        }
    }

    static Body.Data encode(JmsMessageType type, Body body) {
        return switch (body) {
            case Body.Empty _ -> EMPTY;
            case Body.Fields map -> new Body.Data(PrimitiveCodec.encodeMap(map.fields()));
            case Body.Elements list -> new Body.Data(PrimitiveCodec.encodeStream(list.elements()));
            case Body.Encoded encoded -> encoded.sections();
            case Body.Data data -> type == JmsMessageType.TEXT ? encodeText(data) : data;
        };
    }

    private static Body.Data encodeText(Body.Data utf8) {
        Body.Data text = ModifiedUtf8.isAscii(utf8.bytes(), utf8.from(), utf8.length())
                ? utf8
                : new Body.Data(ModifiedUtf8.encode(new String(utf8.bytes(), utf8.from(), utf8.length(), UTF_8)));
        ByteBuffer content = ByteBuffer.allocate(Integer.BYTES + text.length()).putInt(text.length());
        return new Body.Data(content.put(text.bytes(), text.from(), text.length()).array());
    }
}
