package io.sluicemq.protocol.amqp010.codec;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * An immutable view of an encoded control, command or struct: two bytes of packing flags, then the fields that are
 * present. Creating it only locates the fields. An absent field reads as false, zero or empty.
 *
 * <p>All methods throw {@link MalformedInputException} for invalid input.
 */
public final class EncodedStruct {

    static final int FLAG_BYTES = 2;
    static final int CODE_BYTES = 2;

    private final StructType type;
    private final byte[] bytes;
    private final int flags;
    /** The start of each field, followed by the end of the last. */
    private final int[] offsets;

    /** Wraps {@code bytes[from, to)}, which starts with the packing flags. An empty range has no fields. */
    public EncodedStruct(StructType type, byte[] bytes, int from, int to) {
        this.type = type;
        this.bytes = bytes;
        this.offsets = new int[type.fieldCount() + 1];
        boolean packed = to - from >= FLAG_BYTES;
        this.flags = packed ? (bytes[from] & 0xFF) | (bytes[from + 1] & 0xFF) << Byte.SIZE : 0;
        int at = packed ? from + FLAG_BYTES : from;
        for (int field = 0; field < type.fieldCount(); field++) {
            offsets[field] = at;
            if (has(field)) {
                at = type.encoding(field).end(bytes, at, to);
            }
        }
        offsets[type.fieldCount()] = at;
        if (at != to || flags >>> type.fieldCount() != 0) {
            throw new MalformedInputException("the packing flags of " + type + " do not match its fields");
        }
    }

    /** Decodes a control or command segment; returns null if its code is unknown. */
    public static @Nullable EncodedStruct ofSegment(StructType.Kind kind, byte[] segment) {
        if (segment.length < CODE_BYTES + (kind == StructType.Kind.COMMAND ? 1 : 0)) {
            throw new MalformedInputException("truncated segment");
        }
        int from = kind == StructType.Kind.COMMAND ? CODE_BYTES + 1 + (segment[CODE_BYTES] & 0xFF) : CODE_BYTES;
        StructType type = StructType.find(kind, (int) FieldEncoding.unsigned(segment, 0, CODE_BYTES));
        return type == null ? null : new EncodedStruct(type, segment, from, segment.length);
    }

    public StructType type() {
        return type;
    }

    /** Returns the size of the array that this view retains. */
    public int sizeBytes() {
        return bytes.length;
    }

    /** For a command, returns whether its session header asks for prompt notice of completion. */
    public boolean isSync() {
        return bytes[CODE_BYTES] != 0 && (bytes[CODE_BYTES + 1] & 1) != 0;
    }

    /** Returns whether a field is present, which is also the value of a bit field. */
    public boolean has(String name) {
        return has(type.indexOf(name));
    }

    private boolean has(int field) {
        return (flags & 1 << field) != 0;
    }

    private int from(int field) {
        return offsets[field] + (has(field) ? type.encoding(field).prefixBytes() : 0);
    }

    public long number(String name) {
        int field = type.indexOf(name);
        return FieldEncoding.unsigned(bytes, offsets[field], offsets[field + 1] - offsets[field]);
    }

    /** Reads an enumeration with the values 0 and 1, and returns whether it is 1. */
    public boolean choice(String name) {
        long value = number(name);
        if (value > 1) {
            throw new MalformedInputException("invalid " + name + " " + value + " in " + type);
        }
        return value == 1;
    }

    public byte[] binary(String name) {
        return binary(type.indexOf(name));
    }

    private byte[] binary(int field) {
        return Arrays.copyOfRange(bytes, from(field), offsets[field + 1]);
    }

    public String text(String name) {
        return text(name, "");
    }

    /** Reads a string, without allocating if it equals {@code likely}. */
    public String text(String name, String likely) {
        int field = type.indexOf(name);
        int from = from(field);
        if (FieldEncoding.equalsAscii(bytes, from, offsets[field + 1], likely)) {
            return likely;
        }
        String text = new String(bytes, from, offsets[field + 1] - from, UTF_8);
        if (text.indexOf('\uFFFD') >= 0 && !Arrays.equals(text.getBytes(UTF_8), binary(field))) {
            throw new MalformedInputException(name + " of " + type + " is not valid UTF-8");
        }
        return text;
    }

    public EncodedMap map(String name) {
        int field = type.indexOf(name);
        return new EncodedMap(bytes, from(field), offsets[field + 1]);
    }

    /** Reads a nested struct that has no type code. */
    public EncodedStruct struct(String name, StructType nested) {
        int field = type.indexOf(name);
        return new EncodedStruct(nested, bytes, from(field), offsets[field + 1]);
    }

    /**
     * Reads a sequence set as pairs of inclusive bounds.
     *
     * @param near a 64-bit command ID; each 32-bit serial number (RFC 1982) is extended to the value closest to it
     */
    public long[] ranges(String name, long near) {
        int field = type.indexOf(name);
        int from = from(field);
        int length = offsets[field + 1] - from;
        if (length % Long.BYTES != 0) {
            throw new MalformedInputException("invalid sequence set size " + length);
        }
        long[] bounds = new long[length / Integer.BYTES];
        for (int i = 0; i < bounds.length; i += 2) {
            long range = FieldEncoding.unsigned(bytes, from + i * Integer.BYTES, Long.BYTES);
            int width = (int) (range - (range >>> Integer.SIZE));
            if (width < 0) {
                throw new MalformedInputException("a range of a sequence set ends before it starts");
            }
            bounds[i + 1] = near + (int) (range - near);
            bounds[i] = bounds[i + 1] - width;
        }
        return bounds;
    }

    public StructBuilder toBuilder() {
        StructBuilder builder = type.builder();
        for (int field = 0; field < type.fieldCount(); field++) {
            if (has(field)) {
                builder.put(field, binary(field));
            }
        }
        return builder;
    }
}
