package io.sluicemq.protocol.artemis.codec;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.sluicemq.api.value.Binary;
import io.sluicemq.api.value.CodePoint;
import io.sluicemq.api.value.Described;
import io.sluicemq.api.value.UnsignedInteger;
import io.sluicemq.api.value.UnsignedLong;
import io.sluicemq.api.value.ValueText;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Appends the fields that {@link PacketReader} reads. */
public final class PacketWriter {
    /** A packet starts with the length of its remainder (4 bytes), its type (1) and its channel (8). */
    public static final int HEADER_BYTES = 13;

    // The lengths, in characters, at which the encoding of a String changes.
    static final int SHORT_STRING = 9;
    static final int LONG_STRING = 0xFFF;

    private final ByteBuf out;
    private final int start;

    /** Creates a writer for {@link #toBytes}. */
    public PacketWriter() {
        this(Unpooled.buffer());
    }

    public PacketWriter(ByteBuf out) {
        this.out = out;
        this.start = out.writerIndex();
    }

    /** Starts the writer's only packet, which {@link #end} completes. */
    public PacketWriter begin(byte type, long channel) {
        return int32(0).int8(type).int64(channel);
    }

    /** Returns the size of the packet in bytes. */
    public int end() {
        return endBefore(0);
    }

    /** Like {@link #end}, for a packet whose last bytes the caller writes elsewhere. */
    public int endBefore(int remainingBytes) {
        int size = out.writerIndex() - start + remainingBytes;
        out.setInt(start, size - Integer.BYTES);
        return size;
    }

    public byte[] toBytes() {
        return ByteBufUtil.getBytes(out, start, out.writerIndex() - start);
    }

    public PacketWriter int8(int value) {
        out.writeByte(value);
        return this;
    }

    public PacketWriter bool(boolean value) {
        return int8(value ? 1 : 0);
    }

    private PacketWriter int16(int value) {
        out.writeShort(value);
        return this;
    }

    public PacketWriter int32(int value) {
        out.writeInt(value);
        return this;
    }

    public PacketWriter int64(long value) {
        out.writeLong(value);
        return this;
    }

    /** Writes null for this many nullable fields. */
    public PacketWriter nulls(int fields) {
        out.writeZero(fields);
        return this;
    }

    public PacketWriter bytes(byte[] bytes) {
        return bytes(bytes, 0, bytes.length);
    }

    public PacketWriter bytes(byte[] bytes, int from, int length) {
        out.writeBytes(bytes, from, length);
        return this;
    }

    public PacketWriter bytes(ByteBuffer bytes) {
        out.writeBytes(bytes);
        return this;
    }

    public PacketWriter simpleString(String text) {
        out.writeInt(2 * text.length()).ensureWritable(2 * text.length());
        for (int i = 0; i < text.length(); i++) {
            out.writeShortLE(text.charAt(i));
        }
        return this;
    }

    public PacketWriter nullableSimpleString(@Nullable String text) {
        return text == null ? bool(false) : bool(true).simpleString(text);
    }

    public PacketWriter string(String text) {
        int32(text.length());
        if (text.length() >= LONG_STRING) {
            return simpleString(text);
        }
        if (text.length() < SHORT_STRING) {
            text.chars().forEach(this::int16);
            return this;
        }
        ByteArrayOutputStream encoded = new ByteArrayOutputStream();
        try {
            new DataOutputStream(encoded).writeUTF(text);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return bytes(encoded.toByteArray());
    }

    public PacketWriter nullableString(@Nullable String text) {
        return text == null ? bool(false) : bool(true).string(text);
    }

    /** Writes properties or a map body. A value without a Core type becomes a long or a string. */
    public PacketWriter properties(Map<?, ?> properties) {
        bool(true).int32(properties.size());
        properties.forEach((name, value) -> simpleString(textOf(name)).value(value, false));
        return this;
    }

    public PacketWriter stream(List<?> values) {
        values.forEach(value -> value(value, true));
        return this;
    }

    private PacketWriter value(@Nullable Object value, boolean inStream) {
        return switch (value) {
            case null -> inStream ? int8(CoreValueType.STRING).nulls(1) : int8(CoreValueType.NULL);
            case Boolean flag -> int8(CoreValueType.BOOLEAN).bool(flag);
            case Byte number -> int8(CoreValueType.BYTE).int8(number);
            case Short number -> int8(CoreValueType.SHORT).int16(number);
            case Integer number -> int8(CoreValueType.INT).int32(number);
            case Long number -> int8(CoreValueType.LONG).int64(number);
            case Float number -> int8(CoreValueType.FLOAT).int32(Float.floatToRawIntBits(number));
            case Double number -> int8(CoreValueType.DOUBLE).int64(Double.doubleToRawLongBits(number));
            case Binary(byte[] bytes) -> int8(CoreValueType.BYTES).int32(bytes.length).bytes(bytes);
            case CodePoint(int code) when Character.isBmpCodePoint(code) -> int8(CoreValueType.CHAR).int16(code);
            case UnsignedInteger number -> value(number.value(), inStream);
            case UnsignedLong(long bits) when bits >= 0 -> value(bits, inStream);
            case Described described -> value(described.value(), inStream);
            case Instant time -> value(time.toEpochMilli(), inStream);
            default -> inStream
                    ? int8(CoreValueType.STRING).nullableString(textOf(value))
                    : int8(CoreValueType.STRING).simpleString(textOf(value));
        };
    }

    private static String textOf(@Nullable Object value) {
        return String.valueOf(ValueText.of(value));
    }
}
