package io.sluicemq.broker.journal;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/**
 * Primitive encodings for journal records. Fixed-width numbers are little-endian regardless of the buffer's byte order.
 * Varints are unsigned LEB128; signed values are zigzag-encoded first.
 */
public final class NumberCodec {

    public static final int MAX_VARINT_BYTES = 10;

    private static final VarHandle SHORT =
            MethodHandles.byteBufferViewVarHandle(short[].class, ByteOrder.LITTLE_ENDIAN);
    private static final VarHandle INT = MethodHandles.byteBufferViewVarHandle(int[].class, ByteOrder.LITTLE_ENDIAN);
    private static final VarHandle LONG = MethodHandles.byteBufferViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);

    private NumberCodec() {}

    // ---- fixed width, absolute

    static int unsignedShortAt(ByteBuffer in, int at) {
        return (short) SHORT.get(in, at) & 0xFFFF;
    }

    public static int intAt(ByteBuffer in, int at) {
        return (int) INT.get(in, at);
    }

    static long longAt(ByteBuffer in, int at) {
        return (long) LONG.get(in, at);
    }

    public static void setInt(ByteBuffer out, int at, int value) {
        INT.set(out, at, value);
    }

    // ---- fixed width, relative

    static void putShort(ByteBuffer out, int value) {
        int at = advance(out, Short.BYTES);
        SHORT.set(out, at, (short) value);
    }

    public static void putInt(ByteBuffer out, int value) {
        int at = advance(out, Integer.BYTES);
        INT.set(out, at, value);
    }

    static void putLong(ByteBuffer out, long value) {
        int at = advance(out, Long.BYTES);
        LONG.set(out, at, value);
    }

    public static int readByte(ByteBuffer in) throws MalformedRecordException {
        require(in, 1);
        return in.get();
    }

    static int readUnsignedShort(ByteBuffer in) throws MalformedRecordException {
        require(in, Short.BYTES);
        return unsignedShortAt(in, advance(in, Short.BYTES));
    }

    public static int readInt(ByteBuffer in) throws MalformedRecordException {
        require(in, Integer.BYTES);
        return intAt(in, advance(in, Integer.BYTES));
    }

    static long readLong(ByteBuffer in) throws MalformedRecordException {
        require(in, Long.BYTES);
        return longAt(in, advance(in, Long.BYTES));
    }

    private static int advance(ByteBuffer buffer, int bytes) {
        int at = buffer.position();
        buffer.position(at + bytes);
        return at;
    }

    static void require(ByteBuffer in, int bytes) throws MalformedRecordException {
        if (bytes < 0 || bytes > in.remaining()) {
            throw new MalformedRecordException(
                    "truncated record: need " + bytes + " bytes at offset " + in.position() + ", have "
                            + in.remaining());
        }
    }

    /** Checks the length before allocating, because it may be corrupt. */
    static byte[] readBytes(ByteBuffer in, int bytes) throws MalformedRecordException {
        require(in, bytes);
        byte[] read = new byte[bytes];
        in.get(read);
        return read;
    }

    // ---- strings and byte arrays, prefixed with a varint length

    static byte[] utf8(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    static int textBytes(String text) {
        int bytes = utf8(text).length;
        return varintBytes(bytes) + bytes;
    }

    static void putText(ByteBuffer out, String text) {
        putBlock(out, utf8(text));
    }

    static void putBlock(ByteBuffer out, byte[] bytes) {
        putVarint(out, bytes.length);
        out.put(bytes);
    }

    static byte[] readBlock(ByteBuffer in) throws MalformedRecordException {
        return readBytes(in, readVarint(in, Integer.MAX_VALUE));
    }

    static String readText(ByteBuffer in) throws MalformedRecordException {
        byte[] bytes = readBlock(in);
        String text = new String(bytes, StandardCharsets.UTF_8);
        // U+FFFD indicates malformed input unless the original text contained it.
        if (text.indexOf('\uFFFD') >= 0 && !Arrays.equals(utf8(text), bytes)) {
            throw new MalformedRecordException("invalid UTF-8 in record before offset " + in.position());
        }
        return text;
    }

    static void skipText(ByteBuffer in) throws MalformedRecordException {
        int bytes = readVarint(in, Integer.MAX_VALUE);
        require(in, bytes);
        in.position(in.position() + bytes);
    }

    // ---- unsigned varints

    public static void putVarint(ByteBuffer out, long value) {
        long rest = value;
        while ((rest & ~0x7FL) != 0) {
            out.put((byte) (rest | 0x80));
            rest >>>= 7;
        }
        out.put((byte) rest);
    }

    static int varintBytes(long value) {
        return Math.max(1, (Long.SIZE - Long.numberOfLeadingZeros(value) + 6) / 7);
    }

    public static long readVarint(ByteBuffer in) throws MalformedRecordException {
        long value = 0;
        for (int shift = 0; shift < Long.SIZE; shift += 7) {
            if (!in.hasRemaining()) {
                throw new MalformedRecordException("truncated varint at offset " + in.position());
            }
            byte next = in.get();
            if (shift == 63 && (next & ~1) != 0) {
                break;
            }
            value |= (next & 0x7FL) << shift;
            if (next >= 0) {
                return value;
            }
        }
        throw new MalformedRecordException("varint exceeds 64 bits before offset " + in.position());
    }

    public static int readVarint(ByteBuffer in, int max) throws MalformedRecordException {
        long value = readVarint(in);
        if (value < 0 || value > max) {
            throw new MalformedRecordException(
                    "varint " + Long.toUnsignedString(value) + " exceeds " + max + " before offset "
                            + in.position());
        }
        return (int) value;
    }

    public static long zigzag(long value) {
        return value << 1 ^ value >> 63;
    }

    public static long unzigzag(long value) {
        return value >>> 1 ^ -(value & 1);
    }
}
