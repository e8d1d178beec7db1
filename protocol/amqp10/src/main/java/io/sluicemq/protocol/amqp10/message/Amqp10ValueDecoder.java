package io.sluicemq.protocol.amqp10.message;

import io.sluicemq.api.value.Array;
import io.sluicemq.api.value.Binary;
import io.sluicemq.api.value.CodePoint;
import io.sluicemq.api.value.Described;
import io.sluicemq.api.value.Symbol;
import io.sluicemq.api.value.UnsignedInteger;
import io.sluicemq.api.value.UnsignedLong;
import io.sluicemq.base.MixedKeyMap;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/** Decodes validated AMQP values (part 1) into {@link io.sluicemq.api.message.PortableMessage} value types. */
final class Amqp10ValueDecoder {

    /** How far the descriptors of the elements of an array may exceed its size. */
    private static final int MAX_REPEATED_BYTES = 128;

    private Amqp10ValueDecoder() {}

    static @Nullable Object decode(byte[] bytes, int at) {
        int code = EncodedValueReader.code(bytes, at);
        if (code == Amqp10TypeCode.DESCRIBED) {
            int value = EncodedValueReader.end(bytes, at + 1);
            return new Described(decode(bytes, at + 1), decode(bytes, value));
        }
        return of(bytes, at + 1, code);
    }

    /** Decodes a value whose data, excluding the constructor, starts at {@code at}. */
    private static @Nullable Object of(byte[] bytes, int at, int code) {
        return switch (code) {
            case Amqp10TypeCode.NULL -> null;
            case Amqp10TypeCode.TRUE -> true;
            case Amqp10TypeCode.FALSE -> false;
            case Amqp10TypeCode.BOOLEAN -> bytes[at] != 0;
            case Amqp10TypeCode.UBYTE -> new UnsignedInteger.OfByte(bytes[at] & 0xFF);
            case Amqp10TypeCode.BYTE -> bytes[at];
            case Amqp10TypeCode.USHORT -> new UnsignedInteger.OfShort(EncodedValueReader.shortAt(bytes, at));
            case Amqp10TypeCode.SHORT -> (short) EncodedValueReader.shortAt(bytes, at);
            case Amqp10TypeCode.UINT_0 -> new UnsignedInteger.OfInt(0);
            case Amqp10TypeCode.SMALL_UINT -> new UnsignedInteger.OfInt(bytes[at] & 0xFF);
            case Amqp10TypeCode.UINT ->
                new UnsignedInteger.OfInt(Integer.toUnsignedLong(EncodedValueReader.intAt(bytes, at)));
            case Amqp10TypeCode.SMALL_INT -> (int) bytes[at];
            case Amqp10TypeCode.INT -> EncodedValueReader.intAt(bytes, at);
            case Amqp10TypeCode.ULONG_0 -> new UnsignedLong(0);
            case Amqp10TypeCode.SMALL_ULONG -> new UnsignedLong(bytes[at] & 0xFF);
            case Amqp10TypeCode.ULONG -> new UnsignedLong(EncodedValueReader.longAt(bytes, at));
            case Amqp10TypeCode.SMALL_LONG -> (long) bytes[at];
            case Amqp10TypeCode.LONG -> EncodedValueReader.longAt(bytes, at);
            case Amqp10TypeCode.FLOAT -> Float.intBitsToFloat(EncodedValueReader.intAt(bytes, at));
            case Amqp10TypeCode.DOUBLE -> Double.longBitsToDouble(EncodedValueReader.longAt(bytes, at));
            case Amqp10TypeCode.DECIMAL_32 -> DecimalCodec.of32(EncodedValueReader.intAt(bytes, at));
            case Amqp10TypeCode.DECIMAL_64 -> DecimalCodec.of64(EncodedValueReader.longAt(bytes, at));
            case Amqp10TypeCode.DECIMAL_128 ->
                DecimalCodec.of128(EncodedValueReader.longAt(bytes, at),
                        EncodedValueReader.longAt(bytes, at + Long.BYTES));
            case Amqp10TypeCode.CHAR -> new CodePoint(EncodedValueReader.intAt(bytes, at));
            case Amqp10TypeCode.TIMESTAMP -> Instant.ofEpochMilli(EncodedValueReader.longAt(bytes, at));
            case Amqp10TypeCode.UUID ->
                new UUID(EncodedValueReader.longAt(bytes, at), EncodedValueReader.longAt(bytes, at + Long.BYTES));
            case Amqp10TypeCode.BINARY_8, Amqp10TypeCode.BINARY_32 ->
                new Binary(Arrays.copyOfRange(bytes, at + sizeWidth(code), EncodedValueReader.end(bytes, at, code)));
            case Amqp10TypeCode.STRING_8, Amqp10TypeCode.STRING_32 -> EncodedValueReader.text(bytes, at, code);
            case Amqp10TypeCode.SYMBOL_8, Amqp10TypeCode.SYMBOL_32 ->
                new Symbol(EncodedValueReader.text(bytes, at, code));
            case Amqp10TypeCode.LIST_0 -> List.of();
            case Amqp10TypeCode.LIST_8, Amqp10TypeCode.LIST_32 -> list(bytes, at, sizeWidth(code));
            case Amqp10TypeCode.MAP_8, Amqp10TypeCode.MAP_32 -> map(bytes, at, sizeWidth(code));
            case Amqp10TypeCode.ARRAY_8, Amqp10TypeCode.ARRAY_32 -> array(bytes, at, sizeWidth(code));
            default -> throw new IllegalArgumentException("unknown AMQP type code 0x" + Integer.toHexString(code));
        };
    }

    private static int sizeWidth(int code) {
        return -Amqp10TypeCode.width(code);
    }

    private static int number(byte[] bytes, int at, int width) {
        return width == 1 ? bytes[at] & 0xFF : EncodedValueReader.intAt(bytes, at);
    }

    private static List<@Nullable Object> list(byte[] bytes, int at, int width) {
        int count = number(bytes, at + width, width);
        List<@Nullable Object> list = new ArrayList<>(count);
        int item = at + 2 * width;
        for (int i = 0; i < count; i++) {
            list.add(decode(bytes, item));
            item = EncodedValueReader.end(bytes, item);
        }
        return Collections.unmodifiableList(list);
    }

    private static Map<@Nullable Object, @Nullable Object> map(byte[] bytes, int at, int width) {
        int count = number(bytes, at + width, width);
        Map<@Nullable Object, @Nullable Object> map = new MixedKeyMap<>();
        int item = at + 2 * width;
        for (int i = 0; i < count; i += 2) {
            int value = EncodedValueReader.end(bytes, item);
            map.put(decode(bytes, item), decode(bytes, value));
            item = EncodedValueReader.end(bytes, value);
        }
        return Collections.unmodifiableMap(map);
    }

    private static Array array(byte[] bytes, int at, int width) {
        int count = number(bytes, at + width, width);
        List<@Nullable Object> descriptors = new ArrayList<>(0);
        int constructor = at + 2 * width;
        while (bytes[constructor] == Amqp10TypeCode.DESCRIBED) {
            descriptors.addFirst(decode(bytes, constructor + 1));
            constructor = EncodedValueReader.end(bytes, constructor + 1);
        }
        int descriptorBytes = constructor - at - 2 * width;
        if (descriptors.size() > 1
                || (long) count * descriptorBytes > MAX_REPEATED_BYTES + number(bytes, at, width)
                || (descriptorBytes > 0 && !(descriptors.getFirst() instanceof Symbol
                        || descriptors.getFirst() instanceof UnsignedLong))) {
            descriptors.clear(); // every element would repeat them, so a small array could decode to any size
        }
        int code = EncodedValueReader.code(bytes, constructor);
        List<@Nullable Object> elements = new ArrayList<>(count);
        int element = constructor + 1;
        for (int i = 0; i < count; i++) {
            Object value = of(bytes, element, code);
            for (Object descriptor : descriptors) {
                value = new Described(descriptor, value);
            }
            elements.add(value);
            element = EncodedValueReader.end(bytes, element, code);
        }
        return new Array(Collections.unmodifiableList(elements));
    }

    /** Decodes a map, skipping keys that are not strings or symbols. */
    static Map<String, @Nullable Object> decodeMap(byte[] bytes, int at) {
        Map<String, @Nullable Object> named = new LinkedHashMap<>();
        int key = EncodedValueReader.firstItem(bytes, at);
        for (int left = EncodedValueReader.items(bytes, at); left > 0; left -= 2) {
            int value = EncodedValueReader.end(bytes, key);
            if (Amqp10TypeCode.isText(EncodedValueReader.code(bytes, key))) {
                String name = EncodedValueReader.text(bytes, key);
                Object decoded = decode(bytes, value);
                if (!named.containsKey(name)) { // a lookup also finds the first of several
                    named.put(name, decoded);
                }
            }
            key = EncodedValueReader.end(bytes, value);
        }
        return named;
    }
}
