package io.sluicemq.protocol.amqp10.message;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/**
 * Reads AMQP values (part 1) in place. The bytes must have passed {@link EncodedValueValidator}. Unless stated otherwise, an
 * offset points at the value's constructor.
 */
final class EncodedValueReader {

    private static final VarHandle INTS = MethodHandles.byteArrayViewVarHandle(int[].class, ByteOrder.BIG_ENDIAN);
    private static final VarHandle LONGS = MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.BIG_ENDIAN);

    private EncodedValueReader() {}

    static int code(byte[] bytes, int at) {
        return bytes[at] & 0xFF;
    }

    static int shortAt(byte[] bytes, int at) {
        return (bytes[at] & 0xFF) << 8 | bytes[at + 1] & 0xFF;
    }

    static int intAt(byte[] bytes, int at) {
        return (int) INTS.get(bytes, at);
    }

    static long longAt(byte[] bytes, int at) {
        return (long) LONGS.get(bytes, at);
    }

    static void putInt(byte[] bytes, int at, int value) {
        INTS.set(bytes, at, value);
    }

    static void putLong(byte[] bytes, int at, long value) {
        LONGS.set(bytes, at, value);
    }

    /** Returns the offset after the value. */
    static int end(byte[] bytes, int at) {
        int code = code(bytes, at);
        if (code == Amqp10TypeCode.DESCRIBED) {
            return end(bytes, end(bytes, at + 1));
        }
        return end(bytes, at + 1, code);
    }

    /** Returns the offset after a value whose data, excluding the constructor, starts at {@code at}. */
    static int end(byte[] bytes, int at, int code) {
        int width = Amqp10TypeCode.width(code);
        return switch (width) {
            case Amqp10TypeCode.SIZE_8 -> at + 1 + code(bytes, at);
            case Amqp10TypeCode.SIZE_32 -> at + Integer.BYTES + intAt(bytes, at);
            default -> at + width;
        };
    }

    static boolean isNull(byte[] bytes, int at) {
        return code(bytes, at) == Amqp10TypeCode.NULL;
    }

    // ---- variable width

    /** Returns the offset of the content of a string, symbol or binary. */
    static int content(byte[] bytes, int at) {
        return Amqp10TypeCode.width(code(bytes, at)) == Amqp10TypeCode.SIZE_8 ? at + 2 : at + 1 + Integer.BYTES;
    }

    /** Decodes a string or symbol. Invalid UTF-8 becomes U+FFFD. */
    static String text(byte[] bytes, int at) {
        return text(bytes, at + 1, code(bytes, at));
    }

    /** Decodes a string or symbol whose data, excluding the constructor, starts at {@code at}. */
    static String text(byte[] bytes, int at, int code) {
        int from = Amqp10TypeCode.width(code) == Amqp10TypeCode.SIZE_8 ? at + 1 : at + Integer.BYTES;
        return new String(bytes, from, end(bytes, at, code) - from, StandardCharsets.UTF_8);
    }

    static byte[] octets(byte[] bytes, int at) {
        return Arrays.copyOfRange(bytes, content(bytes, at), end(bytes, at));
    }

    /** Returns whether the string or symbol equals the given bytes. */
    static boolean isText(byte[] bytes, int at, byte[] octets) {
        int from = content(bytes, at);
        return Arrays.equals(bytes, from, end(bytes, at), octets, 0, octets.length);
    }

    /** Returns whether the range equals the given ASCII text. */
    static boolean isAscii(byte[] bytes, int from, int to, String text) {
        if (to - from != text.length()) {
            return false;
        }
        for (int i = 0; i < text.length(); i++) {
            if (bytes[from + i] != text.charAt(i)) {
                return false;
            }
        }
        return true;
    }

    // ---- numbers

    static boolean bool(byte[] bytes, int at) {
        int code = code(bytes, at);
        return code == Amqp10TypeCode.TRUE || code == Amqp10TypeCode.BOOLEAN && bytes[at + 1] != 0;
    }

    /** Timestamps count as integers. */
    static boolean isInteger(byte[] bytes, int at) {
        return switch (code(bytes, at)) {
            case Amqp10TypeCode.UINT_0,
                    Amqp10TypeCode.ULONG_0,
                    Amqp10TypeCode.UBYTE,
                    Amqp10TypeCode.BYTE,
                    Amqp10TypeCode.SMALL_UINT,
                    Amqp10TypeCode.SMALL_ULONG,
                    Amqp10TypeCode.SMALL_INT,
                    Amqp10TypeCode.SMALL_LONG,
                    Amqp10TypeCode.USHORT,
                    Amqp10TypeCode.SHORT,
                    Amqp10TypeCode.UINT,
                    Amqp10TypeCode.INT,
                    Amqp10TypeCode.ULONG,
                    Amqp10TypeCode.LONG,
                    Amqp10TypeCode.TIMESTAMP ->
                true;
            default -> false;
        };
    }

    /** Reads any integer type. An unsigned long is returned as its bit pattern. */
    static long integer(byte[] bytes, int at) {
        return switch (code(bytes, at)) {
            case Amqp10TypeCode.UINT_0, Amqp10TypeCode.ULONG_0 -> 0;
            case Amqp10TypeCode.UBYTE, Amqp10TypeCode.SMALL_UINT, Amqp10TypeCode.SMALL_ULONG -> bytes[at + 1] & 0xFF;
            case Amqp10TypeCode.BYTE, Amqp10TypeCode.SMALL_INT, Amqp10TypeCode.SMALL_LONG -> bytes[at + 1];
            case Amqp10TypeCode.USHORT -> shortAt(bytes, at + 1);
            case Amqp10TypeCode.SHORT -> (short) shortAt(bytes, at + 1);
            case Amqp10TypeCode.UINT -> Integer.toUnsignedLong(intAt(bytes, at + 1));
            case Amqp10TypeCode.INT -> intAt(bytes, at + 1);
            case Amqp10TypeCode.ULONG, Amqp10TypeCode.LONG, Amqp10TypeCode.TIMESTAMP -> longAt(bytes, at + 1);
            default -> throw new IllegalArgumentException("AMQP value is not an integer");
        };
    }

    // ---- lists and maps

    /** Returns the item count of a list or map. Keys and values count separately. */
    static int items(byte[] bytes, int at) {
        return switch (Amqp10TypeCode.width(code(bytes, at))) {
            case Amqp10TypeCode.SIZE_8 -> code(bytes, at + 2);
            case Amqp10TypeCode.SIZE_32 -> intAt(bytes, at + 1 + Integer.BYTES);
            default -> 0;
        };
    }

    static int firstItem(byte[] bytes, int at) {
        return switch (Amqp10TypeCode.width(code(bytes, at))) {
            case Amqp10TypeCode.SIZE_8 -> at + 3;
            case Amqp10TypeCode.SIZE_32 -> at + 1 + 2 * Integer.BYTES;
            default -> at + 1;
        };
    }

    /** Returns the offset of a list field, or -1 if it is null or omitted. */
    static int field(byte[] bytes, int list, int index) {
        if (index >= items(bytes, list)) {
            return -1;
        }
        int at = firstItem(bytes, list);
        for (int i = 0; i < index; i++) {
            at = end(bytes, at);
        }
        return isNull(bytes, at) ? -1 : at;
    }

    /** Returns the offset of the value for a string or symbol key, or -1 if absent. */
    static int mapValue(byte[] bytes, int map, byte[] key) {
        int at = firstItem(bytes, map);
        for (int left = items(bytes, map); left > 0; left -= 2) {
            int code = code(bytes, at);
            int value = end(bytes, at);
            if (Amqp10TypeCode.isText(code) && isText(bytes, at, key)) {
                return value;
            }
            at = end(bytes, value);
        }
        return -1;
    }

    /** Like {@link #mapValue(byte[], int, byte[])} for a map whose keys are all strings. ASCII allocates nothing. */
    static int mapValue(byte[] bytes, int map, String key) {
        for (int i = 0; i < key.length(); i++) {
            if (key.charAt(i) > 0x7F) {
                return mapValue(bytes, map, key.getBytes(StandardCharsets.UTF_8));
            }
        }
        int at = firstItem(bytes, map);
        for (int left = items(bytes, map); left > 0; left -= 2) {
            int value = end(bytes, at);
            if (isAscii(bytes, content(bytes, at), value, key)) {
                return value;
            }
            at = end(bytes, value);
        }
        return -1;
    }

    // ---- sections

    static int section(byte[] bytes, int at) {
        int descriptor = at + 1;
        return Amqp10TypeCode.isSymbol(code(bytes, descriptor))
                ? MessageSectionCode.codeOf(bytes, content(bytes, descriptor), end(bytes, descriptor))
                : (int) integer(bytes, descriptor);
    }

    /** Returns the offset of the given section's value, or -1 if absent. */
    static int findSection(byte[] bytes, int code) {
        int at = 0;
        while (at < bytes.length) {
            int current = section(bytes, at);
            int value = end(bytes, at + 1);
            if (current == code) {
                return value;
            }
            if (current > code) {
                return -1;
            }
            at = end(bytes, value);
        }
        return -1;
    }
}
