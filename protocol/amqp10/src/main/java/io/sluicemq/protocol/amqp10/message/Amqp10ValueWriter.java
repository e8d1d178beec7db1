package io.sluicemq.protocol.amqp10.message;

import io.sluicemq.api.value.Array;
import io.sluicemq.api.value.Binary;
import io.sluicemq.api.value.CodePoint;
import io.sluicemq.api.value.Described;
import io.sluicemq.api.value.Symbol;
import io.sluicemq.api.value.UnsignedInteger;
import io.sluicemq.api.value.UnsignedLong;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/** Encodes AMQP values (part 1) into a growable, reusable array. Not thread-safe. */
final class Amqp10ValueWriter {

    private static final int MAX_RETAINED_BYTES = 16 << 10;

    private byte[] bytes;
    private int length;

    Amqp10ValueWriter(int capacity) {
        bytes = new byte[capacity];
    }

    void clear() {
        if (bytes.length > MAX_RETAINED_BYTES) {
            bytes = new byte[MAX_RETAINED_BYTES];
        }
        length = 0;
    }

    int length() {
        return length;
    }

    /** Returns the backing array, which is valid until the next write. */
    byte[] bytes() {
        return bytes;
    }

    Amqp10ValueWriter octet(int value) {
        ensureCapacity(1);
        bytes[length++] = (byte) value;
        return this;
    }

    Amqp10ValueWriter twoOctets(int value) {
        return octet(value >> 8).octet(value);
    }

    Amqp10ValueWriter fourOctets(int value) {
        ensureCapacity(Integer.BYTES);
        EncodedValueReader.putInt(bytes, length, value);
        length += Integer.BYTES;
        return this;
    }

    Amqp10ValueWriter eightOctets(long value) {
        ensureCapacity(Long.BYTES);
        EncodedValueReader.putLong(bytes, length, value);
        length += Long.BYTES;
        return this;
    }

    Amqp10ValueWriter copy(byte[] source, int from, int to) {
        ensureCapacity(to - from);
        System.arraycopy(source, from, bytes, length, to - from);
        length += to - from;
        return this;
    }

    private void ensureCapacity(int more) {
        if (more > bytes.length - length) {
            bytes = Arrays.copyOf(bytes,
                    Math.max(Math.addExact(length, more), (int) Math.min(Integer.MAX_VALUE - 8L, bytes.length * 2L)));
        }
    }

    // ---- sections, lists, maps

    Amqp10ValueWriter section(int code) {
        return octet(Amqp10TypeCode.DESCRIBED).octet(Amqp10TypeCode.SMALL_ULONG).octet(code);
    }

    /** Starts a list, map or array with 32-bit sizes; returns the offset to pass to {@link #close}. */
    int open(int code) {
        octet(code);
        return openElement();
    }

    /** Starts a list or map without a constructor, as required for array elements. */
    int openElement() {
        int start = length;
        fourOctets(0).fourOctets(0);
        return start;
    }

    /** Ends the list, map or array that was opened last. */
    void close(int start, int items) {
        EncodedValueReader.putInt(bytes, start, length - start - Integer.BYTES);
        EncodedValueReader.putInt(bytes, start + Integer.BYTES, items);
    }

    // ---- values

    Amqp10ValueWriter nullValue() {
        return octet(Amqp10TypeCode.NULL);
    }

    Amqp10ValueWriter bool(boolean value) {
        return octet(value ? Amqp10TypeCode.TRUE : Amqp10TypeCode.FALSE);
    }

    Amqp10ValueWriter ubyte(int value) {
        return octet(Amqp10TypeCode.UBYTE).octet(value);
    }

    Amqp10ValueWriter uint(long value) {
        if (value == 0) {
            return octet(Amqp10TypeCode.UINT_0);
        }
        if (value > 0 && value <= 0xFF) {
            return octet(Amqp10TypeCode.SMALL_UINT).octet((int) value);
        }
        return octet(Amqp10TypeCode.UINT).fourOctets((int) value);
    }

    Amqp10ValueWriter ulong(long bits) {
        if (bits == 0) {
            return octet(Amqp10TypeCode.ULONG_0);
        }
        if (bits > 0 && bits <= 0xFF) {
            return octet(Amqp10TypeCode.SMALL_ULONG).octet((int) bits);
        }
        return octet(Amqp10TypeCode.ULONG).eightOctets(bits);
    }

    Amqp10ValueWriter timestamp(long millis) {
        return octet(Amqp10TypeCode.TIMESTAMP).eightOctets(millis);
    }

    Amqp10ValueWriter string(String text) {
        return sized(Amqp10TypeCode.STRING_8, Amqp10TypeCode.STRING_32, text.getBytes(StandardCharsets.UTF_8));
    }

    /** Writes a symbol, replacing non-ASCII characters with question marks. */
    Amqp10ValueWriter symbol(String text) {
        return sized(Amqp10TypeCode.SYMBOL_8, Amqp10TypeCode.SYMBOL_32, text.getBytes(StandardCharsets.US_ASCII));
    }

    Amqp10ValueWriter binary(byte[] octets) {
        return sized(Amqp10TypeCode.BINARY_8, Amqp10TypeCode.BINARY_32, octets);
    }

    private Amqp10ValueWriter sized(int small, int large, byte[] octets) {
        if (octets.length <= 0xFF) {
            octet(small).octet(octets.length);
        } else {
            octet(large).fourOctets(octets.length);
        }
        return copy(octets, 0, octets.length);
    }

    // ---- values of any type

    /** Writes any {@link io.sluicemq.api.message.PortableMessage} value type. Other types are written as strings. */
    Amqp10ValueWriter value(@Nullable Object value) {
        switch (value) {
            case null -> nullValue();
            case BigDecimal number -> decimal(number);
            case Described described -> {
                octet(Amqp10TypeCode.DESCRIBED);
                value(described.descriptor());
                value(described.value());
            }
            case Array array -> array(array);
            default -> typed(value, true);
        }
        return this;
    }

    private void decimal(BigDecimal number) {
        if (!DecimalCodec.write(this, number)) {
            string(number.toString());
        }
    }

    /**
     * Writes a value in the widest encoding of its type, or as a string if the type is unknown.
     *
     * @param withCode false for an array element that shares the constructor of the first
     */
    private void typed(Object value, boolean withCode) {
        switch (value) {
            case Boolean bool -> code(Amqp10TypeCode.BOOLEAN, withCode).octet(bool ? 1 : 0);
            case Byte number -> code(Amqp10TypeCode.BYTE, withCode).octet(number);
            case Short number -> code(Amqp10TypeCode.SHORT, withCode).twoOctets(number);
            case Integer number -> code(Amqp10TypeCode.INT, withCode).fourOctets(number);
            case Long number -> code(Amqp10TypeCode.LONG, withCode).eightOctets(number);
            case UnsignedInteger.OfByte number -> code(Amqp10TypeCode.UBYTE, withCode).octet((int) number.value());
            case UnsignedInteger.OfShort number ->
                code(Amqp10TypeCode.USHORT, withCode).twoOctets((int) number.value());
            case UnsignedInteger.OfInt number -> code(Amqp10TypeCode.UINT, withCode).fourOctets((int) number.value());
            case UnsignedLong number -> code(Amqp10TypeCode.ULONG, withCode).eightOctets(number.bits());
            case Float number -> code(Amqp10TypeCode.FLOAT, withCode).fourOctets(Float.floatToRawIntBits(number));
            case Double number -> code(Amqp10TypeCode.DOUBLE, withCode).eightOctets(Double.doubleToRawLongBits(number));
            case CodePoint character -> code(Amqp10TypeCode.CHAR, withCode).fourOctets(character.value());
            case Instant time -> code(Amqp10TypeCode.TIMESTAMP, withCode).eightOctets(time.toEpochMilli());
            case UUID uuid -> code(Amqp10TypeCode.UUID, withCode).eightOctets(uuid.getMostSignificantBits())
                    .eightOctets(uuid.getLeastSignificantBits());
            case Binary binary -> code(Amqp10TypeCode.BINARY_32, withCode).sized(binary.bytes());
            case Symbol symbol ->
                code(Amqp10TypeCode.SYMBOL_32, withCode).sized(symbol.name().getBytes(StandardCharsets.US_ASCII));
            case List<?> list -> code(Amqp10TypeCode.LIST_32, withCode).list(list);
            case Map<?, ?> map -> code(Amqp10TypeCode.MAP_32, withCode).map(map);
            default ->
                code(Amqp10TypeCode.STRING_32, withCode).sized(value.toString().getBytes(StandardCharsets.UTF_8));
        }
    }

    private Amqp10ValueWriter code(int code, boolean write) {
        return write ? octet(code) : this;
    }

    private void sized(byte[] octets) {
        fourOctets(octets.length).copy(octets, 0, octets.length);
    }

    private void list(List<?> list) {
        int start = openElement();
        for (Object element : list) {
            value(element);
        }
        close(start, list.size());
    }

    private void map(Map<?, ?> map) {
        int start = openElement();
        map.forEach((key, value) -> value(key).value(value));
        close(start, 2 * map.size());
    }

    /** Falls back to a list if the elements cannot share one constructor. */
    private void array(Array array) {
        List<?> elements = array.elements();
        Object first = elements.isEmpty() ? "" : elements.getFirst();
        boolean uniform = true;
        for (Object element : elements) {
            uniform &= element != null
                    && element.getClass() == first.getClass()
                    && !(element instanceof BigDecimal || element instanceof Described || element instanceof Array);
        }
        if (!uniform) {
            value(elements);
            return;
        }
        int start = open(Amqp10TypeCode.ARRAY_32);
        if (elements.isEmpty()) {
            octet(Amqp10TypeCode.STRING_32);
        }
        for (int i = 0; i < elements.size(); i++) {
            typed(elements.get(i), i == 0);
        }
        close(start, elements.size());
    }
}
