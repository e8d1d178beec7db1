package io.sluicemq.protocol.amqp010.codec;

/** The layout of a value: either a fixed number of bytes, or a length prefix and that many bytes. */
record FieldEncoding(int fixedBytes, int prefixBytes) {

    /** Returns the encoding of a type of the specification. */
    static FieldEncoding of(String type) {
        return switch (type) {
            case "bit" -> new FieldEncoding(0, 0);
            case "uint8" -> new FieldEncoding(1, 0);
            case "uint16" -> new FieldEncoding(2, 0);
            case "uint32" -> new FieldEncoding(4, 0);
            case "uint64" -> new FieldEncoding(8, 0);
            case "uuid" -> new FieldEncoding(16, 0);
            case "str8", "vbin8" -> new FieldEncoding(0, 1);
            case "str16", "vbin16", "sequence-set", "struct16" -> new FieldEncoding(0, 2);
            case "vbin32", "map", "array", "struct32" -> new FieldEncoding(0, 4);
            default -> throw new IllegalArgumentException("unknown type " + type);
        };
    }

    /** Returns the offset after the value at {@code at}, which must end by {@code limit}. */
    int end(byte[] bytes, int at, int limit) {
        if (prefixBytes <= limit - at) {
            long end = unsigned(bytes, at, prefixBytes) + at + prefixBytes + fixedBytes;
            if (end <= limit) {
                return (int) end;
            }
        }
        throw new MalformedInputException("a value extends beyond its enclosing structure");
    }

    static long unsigned(byte[] bytes, int at, int width) {
        long value = 0;
        for (int i = 0; i < width; i++) {
            value = value << Byte.SIZE | (bytes[at + i] & 0xFF);
        }
        return value;
    }

    /** Returns whether the range is the encoding of {@code text}; false if either is not ASCII. */
    static boolean equalsAscii(byte[] bytes, int from, int to, String text) {
        if (to - from != text.length()) {
            return false;
        }
        for (int i = from; i < to; i++) {
            if (bytes[i] != text.charAt(i - from)) {
                return false;
            }
        }
        return true;
    }
}
