package io.sluicemq.protocol.artemis.message;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.sluicemq.api.message.PortableMessage;
import io.sluicemq.api.message.PortableMessage.Body;
import io.sluicemq.protocol.artemis.codec.MalformedPacketException;
import io.sluicemq.protocol.artemis.codec.PacketReader;
import io.sluicemq.protocol.artemis.codec.PacketWriter;
import io.sluicemq.protocol.common.conversion.JmsMessageType;
import io.sluicemq.protocol.common.conversion.QpidBodyConverter;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.Map;
import java.util.Objects;
import java.util.zip.InflaterInputStream;
import org.jspecify.annotations.Nullable;

/** Converts the bodies of the JMS message types. A body that does not match its type is kept as bytes. */
final class CoreBodyConverter {
    /** A consumer gets a larger body through {@link CoreBodyCodec}, so this limits only what the admin API shows. */
    private static final int MAX_INFLATED_BYTES = 1 << 20;

    private static final Map<JmsMessageType, Integer> CODES = Map.of(
            JmsMessageType.MESSAGE, 0,
            JmsMessageType.OBJECT, 2,
            JmsMessageType.TEXT, 3,
            JmsMessageType.BYTES, 4,
            JmsMessageType.MAP, 5,
            JmsMessageType.STREAM, 6);

    /** @param deflated whether the body is still compressed */
    record Decoded(JmsMessageType type, Body body, boolean deflated) {}

    private CoreBodyConverter() {}

    static int codeOf(JmsMessageType type) {
        return Objects.requireNonNull(CODES.get(type));
    }

    static Decoded decode(CoreHeader header, byte[] stored) {
        byte[] bytes = header.isCompressed() && stored.length > 0 ? inflate(stored) : stored;
        if (bytes == null) {
            return new Decoded(JmsMessageType.BYTES, new Body.Data(stored), true);
        }
        for (JmsMessageType type : JmsMessageType.values()) {
            if (codeOf(type) == header.type() && parse(type, bytes) instanceof Body body) {
                return new Decoded(type, body, false);
            }
        }
        return new Decoded(JmsMessageType.BYTES, new Body.Data(bytes), false);
    }

    private static byte @Nullable [] inflate(byte[] bytes) {
        try (InputStream in = new InflaterInputStream(new ByteArrayInputStream(bytes))) {
            byte[] inflated = in.readNBytes(MAX_INFLATED_BYTES);
            return in.read() < 0 ? inflated : null;
        } catch (IOException e) {
            return null;
        }
    }

    private static @Nullable Body parse(JmsMessageType type, byte[] bytes) {
        PacketReader in = new PacketReader(bytes);
        boolean empty = bytes.length == 0;
        try {
            Body body = switch (type) {
                case MESSAGE -> new Body.Empty();
                case BYTES -> range(in, bytes, bytes.length);
                case OBJECT -> empty ? new Body.Empty() : range(in, bytes, in.int32());
                case TEXT -> empty || !in.bool() ? new Body.Empty() : new Body.Data(in.simpleString().getBytes(UTF_8));
                case MAP -> new Body.Fields(empty ? Map.of() : in.properties(), QpidBodyConverter.NOT_ENCODED);
                case STREAM -> new Body.Elements(in.stream(), QpidBodyConverter.NOT_ENCODED);
            };
            return in.remaining() == 0 ? body : null;
        } catch (MalformedPacketException e) {
            return null;
        }
    }

    private static Body range(PacketReader in, byte[] bytes, int length) {
        return new Body.Data(bytes, in.skip(length), length);
    }

    /** Returns the Core type of a message. Text that is not UTF-8 stays bytes, because decoding would corrupt it. */
    static JmsMessageType typeOf(PortableMessage message) {
        JmsMessageType type = JmsMessageType.of(message);
        return type == JmsMessageType.TEXT
                && message.body() instanceof Body.Data data
                && !ByteBufUtil.isText(Unpooled.wrappedBuffer(data.bytes(), data.from(), data.length()), UTF_8)
                        ? JmsMessageType.BYTES
                        : type;
    }

    static Body.Data encode(JmsMessageType type, Body body) {
        PacketWriter out = new PacketWriter();
        switch (body) {
            case Body.Empty _ -> out.nulls(type == JmsMessageType.TEXT || type == JmsMessageType.MAP ? 1 : 0);
            case Body.Fields map -> out.properties(map.fields());
            case Body.Elements list -> out.stream(list.elements());
            case Body.Data data when type == JmsMessageType.TEXT ->
                out.nullableSimpleString(new String(data.bytes(), data.from(), data.length(), UTF_8));
            case Body.Data data when type == JmsMessageType.OBJECT ->
                out.int32(data.length()).bytes(data.bytes(), data.from(), data.length());
            case Body.Data data -> {
                return data;
            }
            case Body.Encoded encoded -> {
                return encoded.sections();
            }
        }
        return new Body.Data(out.toBytes());
    }
}
