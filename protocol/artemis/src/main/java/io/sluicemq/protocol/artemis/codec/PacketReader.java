package io.sluicemq.protocol.artemis.codec;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.sluicemq.api.value.Binary;
import io.sluicemq.api.value.CodePoint;
import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Reads fields from a range of a buffer. Every method throws {@link MalformedPacketException} beyond the range. */
public final class PacketReader {
    /** Bounds the heap that a map or stream of tiny values needs. */
    private static final int MAX_VALUES = 1 << 16;

    private static final int MAX_NAME_CHARACTERS = 600;

    private final ByteBuf in;
    private final int end;
    private int position;

    public PacketReader(ByteBuf in, int from, int length) {
        this.in = in;
        this.position = from;
        this.end = from + length;
    }

    public PacketReader(byte[] bytes) {
        this(Unpooled.wrappedBuffer(bytes), 0, bytes.length);
    }

    public ByteBuf buffer() {
        return in;
    }

    public int position() {
        return position;
    }

    public int remaining() {
        return end - position;
    }

    /** Returns the buffer index of the first skipped byte. */
    public int skip(int length) {
        if (length < 0 || length > remaining()) {
            throw new MalformedPacketException("field of " + length + " bytes, but " + remaining() + " remain");
        }
        position += length;
        return position - length;
    }

    public byte int8() {
        return in.getByte(skip(1));
    }

    public boolean bool() {
        return int8() != 0;
    }

    private char uint16() {
        return in.getChar(skip(Character.BYTES));
    }

    public int int32() {
        return in.getInt(skip(Integer.BYTES));
    }

    public long int64() {
        return in.getLong(skip(Long.BYTES));
    }

    public byte[] bytes(int length) {
        return bytesSince(skip(length));
    }

    /** Copies what was read since an earlier {@link #position}. */
    public byte[] bytesSince(int start) {
        byte[] bytes = new byte[position - start];
        in.getBytes(start, bytes);
        return bytes;
    }

    /** Reads a SimpleString: a length in bytes, then UTF-16LE. */
    public String simpleString() {
        return utf16(int32());
    }

    /** Reads {@code length} bytes of UTF-16LE. */
    public String utf16(int length) {
        int start = skip(length);
        char[] text = new char[length / 2];
        for (int i = 0; i < text.length; i++) {
            text[i] = (char) in.getShortLE(start + 2 * i);
        }
        return new String(text);
    }

    public @Nullable String nullableSimpleString() {
        return bool() ? simpleString() : null;
    }

    /** Reads the SimpleString that names an address or a queue. */
    public String name() {
        return checkName(simpleString());
    }

    public static String checkName(String name) {
        if (name.length() > MAX_NAME_CHARACTERS) {
            throw new MalformedPacketException("name exceeds " + MAX_NAME_CHARACTERS + " characters");
        }
        return name;
    }

    private boolean simpleStringEquals(String text) {
        int length = int32();
        int start = skip(length);
        boolean equal = length / 2 == text.length();
        for (int i = 0; equal && i < text.length(); i++) {
            equal = (char) in.getShortLE(start + 2 * i) == text.charAt(i);
        }
        return equal;
    }

    /** Reads a String, whose length selects UTF-16BE, modified UTF-8 or a SimpleString. */
    public String string() {
        int length = int32();
        if (length >= PacketWriter.LONG_STRING) {
            return simpleString();
        }
        if (length < PacketWriter.SHORT_STRING) {
            StringBuilder text = new StringBuilder();
            while (text.length() < length) {
                text.append(uint16());
            }
            return text.toString();
        }
        int start = position;
        skip(uint16());
        try {
            return new DataInputStream(new ByteArrayInputStream(bytesSince(start))).readUTF();
        } catch (IOException e) {
            throw new MalformedPacketException("invalid string: " + e.getMessage());
        }
    }

    public @Nullable String nullableString() {
        return bool() ? string() : null;
    }

    // ---- typed values, with the Java types of a PortableMessage

    private int propertyCount() {
        return checkCount(bool() ? int32() : 0);
    }

    private static int checkCount(int count) {
        if (count < 0 || count > MAX_VALUES) {
            throw new MalformedPacketException(count + " values; the limit is " + MAX_VALUES);
        }
        return count;
    }

    public Map<String, @Nullable Object> properties() {
        Map<String, @Nullable Object> properties = new LinkedHashMap<>();
        for (int left = propertyCount(); left > 0; left--) {
            String name = simpleString();
            Object decoded = value(false);
            if (!properties.containsKey(name)) { // a lookup also finds the first of several
                properties.put(name, decoded);
            }
        }
        return properties;
    }

    /** Validates properties without decoding them. */
    public void skipProperties() {
        for (int left = propertyCount(); left > 0; left--) {
            skip(int32());
            skipValue();
        }
    }

    /** Decodes only the named property; returns null if it is absent. */
    public @Nullable Object findProperty(String name) {
        return seekProperty(name) ? value(false) : null;
    }

    /** Moves to the value of a property; returns false if it is absent. */
    public boolean seekProperty(String name) {
        for (int left = propertyCount(); left > 0; left--) {
            if (simpleStringEquals(name)) {
                return true;
            }
            skipValue();
        }
        return false;
    }

    /** Reads the rest of the range as the body of a StreamMessage. */
    public List<@Nullable Object> stream() {
        List<@Nullable Object> values = new ArrayList<>();
        while (remaining() > 0) {
            values.add(value(true));
            checkCount(values.size());
        }
        return values;
    }

    /**
     * Moves to the bytes of the next value if it is a string or byte array of more than {@code maxBytes}.
     *
     * @return the length, negated for a string; 0 if the value is anything else, and has not been read
     */
    public int beginLongValue(boolean inStream, int maxBytes) {
        int start = position;
        byte type = int8();
        boolean text = type == CoreValueType.STRING && (!inStream || (bool() && int32() >= PacketWriter.LONG_STRING));
        int length = text || type == CoreValueType.BYTES ? int32() : 0;
        if (length > maxBytes) {
            return text ? -length : length;
        }
        position = start;
        return 0;
    }

    private void skipValue() {
        byte type = int8();
        skip(switch (type) {
            case CoreValueType.NULL -> 0;
            case CoreValueType.BOOLEAN, CoreValueType.BYTE -> 1;
            case CoreValueType.SHORT, CoreValueType.CHAR -> Short.BYTES;
            case CoreValueType.INT, CoreValueType.FLOAT -> Integer.BYTES;
            case CoreValueType.LONG, CoreValueType.DOUBLE -> Long.BYTES;
            case CoreValueType.BYTES, CoreValueType.STRING -> int32();
            default -> throw new MalformedPacketException("unknown value type " + type);
        });
    }

    public @Nullable Object value(boolean inStream) {
        byte type = int8();
        return switch (type) {
            case CoreValueType.NULL -> null;
            case CoreValueType.BOOLEAN -> bool();
            case CoreValueType.BYTE -> int8();
            case CoreValueType.BYTES -> new Binary(bytes(int32()));
            case CoreValueType.SHORT -> (short) uint16();
            case CoreValueType.INT -> int32();
            case CoreValueType.LONG -> int64();
            case CoreValueType.FLOAT -> Float.intBitsToFloat(int32());
            case CoreValueType.DOUBLE -> Double.longBitsToDouble(int64());
            case CoreValueType.STRING -> inStream ? nullableString() : simpleString();
            case CoreValueType.CHAR -> new CodePoint(uint16());
            default -> throw new MalformedPacketException("unknown value type " + type);
        };
    }
}
