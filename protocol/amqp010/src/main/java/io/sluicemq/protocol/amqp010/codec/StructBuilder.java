package io.sluicemq.protocol.amqp010.codec;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Encodes a control, command or struct. Fields may be set in any order; null or false removes one. */
public final class StructBuilder {

    private static final int STR16 = 0x95;
    private static final int STRUCT32 = 0xAB;

    private final StructType type;
    private final Map<Integer, byte[]> values = new TreeMap<>();

    StructBuilder(StructType type) {
        this.type = type;
    }

    public StructType type() {
        return type;
    }

    StructBuilder put(int field, byte @Nullable [] value) {
        if (value == null) {
            values.remove(field);
        } else {
            values.put(field, value);
        }
        return this;
    }

    /** Sets a field's bytes without its length prefix. The caller ensures that they fit. */
    public StructBuilder set(String name, byte @Nullable [] value) {
        return put(type.indexOf(name), value);
    }

    public StructBuilder set(String name, boolean value) {
        return set(name, value ? new byte[0] : null);
    }

    public StructBuilder set(String name, long value) {
        return set(name, bigEndian(value, type.encoding(type.indexOf(name)).fixedBytes()));
    }

    /** Sets a string, truncated at a character boundary if the field is too short for it. */
    public StructBuilder set(String name, @Nullable String value) {
        if (value == null) {
            return remove(name);
        }
        byte[] bytes = value.getBytes(UTF_8);
        int prefixBytes = type.encoding(type.indexOf(name)).prefixBytes();
        int length = (int) Math.min(bytes.length, (1L << Byte.SIZE * prefixBytes) - 1);
        while (length < bytes.length && (bytes[length] & 0xC0) == 0x80) {
            length--;
        }
        return set(name, Arrays.copyOf(bytes, length));
    }

    public StructBuilder set(String name, Map<String, ? extends @Nullable Object> value) {
        return set(name, EncodedMap.encode(value));
    }

    /** Sets a str16-array. */
    public StructBuilder set(String name, List<String> value) {
        ByteBuf out = Unpooled.buffer().writeByte(STR16).writeInt(value.size());
        for (String element : value) {
            byte[] bytes = element.getBytes(UTF_8);
            out.writeShort(bytes.length).writeBytes(bytes);
        }
        return set(name, ByteBufUtil.getBytes(out));
    }

    /** Sets an array of struct32. */
    public StructBuilder setStructs(String name, List<StructBuilder> value) {
        ByteBuf out = Unpooled.buffer().writeByte(STRUCT32).writeInt(value.size());
        value.stream().map(StructBuilder::encode).forEach(bytes -> out.writeInt(bytes.length).writeBytes(bytes));
        return set(name, ByteBufUtil.getBytes(out));
    }

    /** Sets a sequence set from at most 8,191 pairs of inclusive bounds. */
    public StructBuilder setRanges(String name, long... bounds) {
        ByteBuffer out = ByteBuffer.allocate(bounds.length * Integer.BYTES);
        for (long bound : bounds) {
            out.putInt((int) bound);
        }
        return set(name, out.array());
    }

    public StructBuilder remove(String name) {
        return set(name, false);
    }

    /** Returns the type code if there is one, a command's session header, the packing flags and the fields. */
    public byte[] encode() {
        int headerBytes = type.kind() == StructType.Kind.COMMAND ? Short.BYTES : 0;
        int codeBytes = type.code() == 0 ? 0 : EncodedStruct.CODE_BYTES;
        int size = codeBytes + headerBytes + EncodedStruct.FLAG_BYTES;
        int flags = 0;
        for (Map.Entry<Integer, byte[]> field : values.entrySet()) {
            flags |= 1 << field.getKey();
            size += type.encoding(field.getKey()).prefixBytes() + field.getValue().length;
        }
        ByteBuffer out = ByteBuffer.allocate(size).put(bigEndian(type.code(), codeBytes));
        if (headerBytes > 0) {
            out.put((byte) 1).put((byte) 0);
        }
        out.putShort(Short.reverseBytes((short) flags));
        values.forEach(
                (field, value) -> out.put(bigEndian(value.length, type.encoding(field).prefixBytes())).put(value));
        return out.array();
    }

    private static byte[] bigEndian(long value, int width) {
        byte[] bytes = new byte[width];
        for (int i = 0; i < width; i++) {
            bytes[i] = (byte) (value >>> Byte.SIZE * (width - 1 - i));
        }
        return bytes;
    }
}
