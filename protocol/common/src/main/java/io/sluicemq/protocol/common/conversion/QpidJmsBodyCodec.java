package io.sluicemq.protocol.common.conversion;

import io.sluicemq.api.message.PortableMessage.Body;
import io.sluicemq.api.value.Binary;
import io.sluicemq.api.value.CodePoint;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Encodes and decodes the {@code jms/map-message} and {@code jms/stream-message} bodies of Qpid JMS 0-x.
 *
 * <pre>
 *  map     count(i32) { name(UTF-8, then 0) value }*        stream  value*
 *
 *  value   1 boolean(1 octet)   4 short(i16)   7 long(i64)     10 string(UTF-8, then 0)
 *          2 byte               5 char(u16)    8 float         11 null string
 *          3 bytes(i32 length,  6 int(i32)     9 double
 *            -1 for null)
 * </pre>
 */
public final class QpidJmsBodyCodec {

    private static final int BOOLEAN = 1;
    private static final int BYTE = 2;
    private static final int BYTES = 3;
    private static final int SHORT = 4;
    private static final int CHAR = 5;
    private static final int INT = 6;
    private static final int LONG = 7;
    private static final int FLOAT = 8;
    private static final int DOUBLE = 9;
    private static final int STRING = 10;
    private static final int NULL_STRING = 11;

    private QpidJmsBodyCodec() {}

    /** Decodes a map message; returns null if the body is malformed. */
    public static @Nullable Map<String, @Nullable Object> map(Body.Data body) {
        try {
            ByteBuffer in = ByteBuffer.wrap(body.bytes(), body.from(), body.length());
            int count = in.getInt();
            Map<String, @Nullable Object> map = new LinkedHashMap<>();
            for (int i = 0; i < count; i++) {
                map.put(string(in), value(in));
            }
            return count < 0 || in.hasRemaining() ? null : map;
        } catch (BufferUnderflowException | IllegalArgumentException e) {
            // The body does not match its content type, so it is forwarded as bytes.
            return null;
        }
    }

    /** Decodes a stream message; returns null if the body is malformed. */
    public static @Nullable List<@Nullable Object> list(Body.Data body) {
        try {
            ByteBuffer in = ByteBuffer.wrap(body.bytes(), body.from(), body.length());
            List<@Nullable Object> list = new ArrayList<>();
            while (in.hasRemaining()) {
                list.add(value(in));
            }
            return list;
        } catch (BufferUnderflowException | IllegalArgumentException e) {
            return null;
        }
    }

    private static @Nullable Object value(ByteBuffer in) {
        int type = in.get();
        return switch (type) {
            case BOOLEAN -> QpidMapListCodec.strictBoolean(in.get());
            case BYTE -> in.get();
            case BYTES -> bytes(in);
            case SHORT -> in.getShort();
            case CHAR -> new CodePoint(in.getChar());
            case INT -> in.getInt();
            case LONG -> in.getLong();
            case FLOAT -> in.getFloat();
            case DOUBLE -> in.getDouble();
            case STRING -> string(in);
            case NULL_STRING -> null;
            default -> throw new IllegalArgumentException("unknown type code " + type);
        };
    }

    private static @Nullable Binary bytes(ByteBuffer in) {
        int length = in.getInt();
        if (length == -1) {
            return null;
        }
        if (length < 0) {
            throw new IllegalArgumentException("invalid byte array length " + length);
        }
        if (length > in.remaining()) {
            throw new BufferUnderflowException();
        }
        byte[] bytes = new byte[length];
        in.get(bytes);
        return new Binary(bytes);
    }

    private static String string(ByteBuffer in) {
        int from = in.position();
        while (in.get() != 0) {
            // Skip to the terminator.
        }
        int begin = in.arrayOffset() + from;
        int end = in.arrayOffset() + in.position() - 1;
        String text = new String(in.array(), begin, end - begin, StandardCharsets.UTF_8);
        byte[] again = text.getBytes(StandardCharsets.UTF_8);
        if (!Arrays.equals(again, 0, again.length, in.array(), begin, end)) {
            throw new IllegalArgumentException("string is not valid UTF-8"); // would not survive a round trip
        }
        return text;
    }

    /**
     * Encodes a stream message. A value that cannot be represented makes the result null or, if {@code approximate},
     * becomes the UTF-8 bytes of its text.
     */
    public static byte @Nullable [] encode(List<?> list, boolean approximate) {
        ByteArrayBuilder out = new ByteArrayBuilder();
        for (Object value : list) {
            if (!put(out, value) && !(approximate && put(out, textOf(value)))) {
                return null;
            }
        }
        return out.toByteArray();
    }

    /** Encodes a map message. A value that cannot be represented becomes the UTF-8 bytes of its text. */
    static byte[] encode(Map<?, ?> map) {
        ByteArrayBuilder out = new ByteArrayBuilder().number(map.size(), Integer.BYTES);
        map.forEach((name, value) -> {
            out.octets(String.valueOf(name).replace('\0', ' ').getBytes(StandardCharsets.UTF_8)).octet(0);
            if (!put(out, value)) {
                put(out, textOf(value));
            }
        });
        return out.toByteArray();
    }

    private static Binary textOf(@Nullable Object value) {
        return new Binary(String.valueOf(value).getBytes(StandardCharsets.UTF_8));
    }

    private static boolean put(ByteArrayBuilder out, @Nullable Object value) {
        switch (value) {
            case null -> out.octet(NULL_STRING);
            case Boolean bool -> out.octet(BOOLEAN).octet(bool ? 1 : 0);
            case Byte number -> out.octet(BYTE).octet(number);
            case Binary binary -> out.octet(BYTES).number(binary.bytes().length, Integer.BYTES).octets(binary.bytes());
            case Short number -> out.octet(SHORT).number(number, Short.BYTES);
            case CodePoint character when Character.isBmpCodePoint(character.value()) ->
                out.octet(CHAR).number(character.value(), Character.BYTES);
            case Integer number -> out.octet(INT).number(number, Integer.BYTES);
            case Long number -> out.octet(LONG).number(number, Long.BYTES);
            case Float number -> out.octet(FLOAT).number(Float.floatToRawIntBits(number), Integer.BYTES);
            case Double number -> out.octet(DOUBLE).number(Double.doubleToRawLongBits(number), Long.BYTES);
            case String text when text.indexOf('\0') < 0 ->
                out.octet(STRING).octets(text.getBytes(StandardCharsets.UTF_8)).octet(0);
            default -> {
                return false;
            }
        }
        return true;
    }

    /** Reads a large map or stream message. */
    static final class Decoder extends BodyDecoder {
        private final boolean isMap;
        private int missing;

        Decoder(boolean isMap) {
            super(new byte[isMap ? Integer.BYTES : 0]);
            this.isMap = isMap;
        }

        @Override
        protected void decode(ByteBuffer in, boolean first, BodyOutput out) {
            if (first && isMap) {
                missing = checkLength(in.getInt());
                return;
            }
            out.name(isMap ? string(in) : null);
            int type = in.mark().get();
            if (type == BYTES && in.getInt() > MAX_UNIT_STRING_BYTES) {
                content(in.getInt(in.position() - Integer.BYTES), Encoding.BYTES, out);
            } else if (type == STRING && in.remaining() > MAX_UNIT_STRING_BYTES
                    && findTerminator(in, MAX_UNIT_STRING_BYTES) < 0) {
                content(TERMINATED, Encoding.UTF8, out);
            } else {
                out.value(value(in.reset()));
            }
            missing--;
        }

        @Override
        protected boolean isComplete() {
            return !isMap || missing == 0;
        }
    }

    /** Writes a large map or stream message. */
    static final class Encoder extends BodyEncoder {
        private final boolean approximate;
        private final boolean textAsBytes;

        /** @param textAsBytes whether long strings become bytes, for a body in which one of them contains U+0000 */
        Encoder(Body sample, boolean approximate, boolean textAsBytes) {
            super(sample);
            this.approximate = approximate;
            this.textAsBytes = textAsBytes;
        }

        @Override
        protected byte[] prefix(int count, int length) {
            return sample instanceof Body.Fields ? withLength(new byte[Integer.BYTES], count) : new byte[0];
        }

        @Override
        protected byte[] map(Map<?, ?> map) {
            return encode(map);
        }

        @Override
        protected byte @Nullable [] list(List<?> list) {
            return encode(list, approximate);
        }

        @Override
        protected byte @Nullable [] text(byte[] utf8) {
            return BodyDecoder.findTerminator(ByteBuffer.wrap(utf8), utf8.length) < 0 ? utf8 : null;
        }

        @Override
        protected byte[] beginText(byte[] empty, int length) {
            return Arrays.copyOf(empty, empty.length - 1);
        }

        @Override
        protected byte[] endText() {
            return new byte[1];
        }

        @Override
        protected boolean writesTextAsBytes() {
            return textAsBytes;
        }
    }
}
