package io.sluicemq.protocol.amqp10.message;

/**
 * Validates untrusted AMQP values (part 1): sizes, counts, format codes and nesting depth. Reads each byte at most once
 * and allocates only on failure. Strings are not checked for valid UTF-8. Not thread-safe.
 */
public final class EncodedValueValidator {

    /** The maximum nesting depth of lists, maps, arrays and described values. */
    private static final int MAX_DEPTH = 64;

    private static final int MAX_PERFORMATIVE_DEPTH = 32;

    /** protonj2 puts them into hash maps, where colliding keys of several types take quadratic time. */
    static final int MAX_PERFORMATIVE_MAP_ENTRIES = 1024;

    /** Limits zero-width array elements per message: they cost nothing to send but take memory to decode. */
    static final int MAX_EMPTY_ELEMENTS = 4096;

    /** Limits the elements before the body, which routing and conversion decode to many times their size. */
    private static final int MAX_HEADER_ELEMENTS = 65_536;

    private static final byte[] NO_BYTES = {};

    private long totalElements;
    private byte[] bytes = NO_BYTES;
    private int limit;
    private int emptyElements;
    private long mapEntries;
    private boolean performative;

    /** Starts validating a message that ends at offset {@code end}. */
    void begin(byte[] message, int end) {
        bytes = message;
        limit = end;
        emptyElements = 0;
        mapEntries = 0;
        totalElements = 0;
        performative = false;
    }

    /**
     * Validates a performative or a transaction control section before protonj2 decodes it recursively. The limits are
     * lower than for a message, because the broker retains some of the decoded values and encodes them again.
     *
     * @return the number of list, map and array elements in the value
     */
    public int checkPerformative(byte[] frame, int from, int to) throws MalformedMessageException {
        begin(frame, to);
        performative = true;
        try {
            end(from);
            return (int) totalElements;
        } finally {
            bytes = NO_BYTES; // an idle connection must not retain the frame buffer
        }
    }

    /** Validates one of the values of a body that is read in pieces, and returns the offset after it. */
    int valueEnd(byte[] piece, int at, int end) throws MalformedMessageException {
        bytes = piece;
        try {
            return end(at, end, 1);
        } finally {
            bytes = NO_BYTES;
        }
    }

    /** Validates a value recursively and returns the offset after it. */
    int end(int at) throws MalformedMessageException {
        return end(at, limit, 0);
    }

    /** Validates an item of the list or map that ends at {@code end}, and returns the offset after the item. */
    int itemEnd(int at, int end) throws MalformedMessageException {
        return end(at, end, 1);
    }

    private int end(int at, int end, int depth) throws MalformedMessageException {
        require(at, 1, end);
        int code = bytes[at] & 0xFF;
        if (code == Amqp10TypeCode.DESCRIBED) {
            checkDepth(depth + 1);
            return end(end(at + 1, end, depth + 1), end, depth + 1);
        }
        return bodyEnd(at + 1, code, end, depth);
    }

    /** Validates a value whose data, excluding the constructor, starts at {@code at}. */
    private int bodyEnd(int at, int code, int end, int depth) throws MalformedMessageException {
        int width = Amqp10TypeCode.width(code);
        if (width >= 0) {
            require(at, width, end);
            return at + width;
        }
        if (width == Amqp10TypeCode.UNKNOWN) {
            throw new MalformedMessageException("unknown AMQP type code 0x" + Integer.toHexString(code));
        }
        int valueEnd = sizedEnd(at, -width, end);
        switch (code) {
            case Amqp10TypeCode.LIST_8, Amqp10TypeCode.LIST_32, Amqp10TypeCode.MAP_8, Amqp10TypeCode.MAP_32 ->
                checkItems(at - width, -width, code, valueEnd, depth + 1);
            case Amqp10TypeCode.ARRAY_8, Amqp10TypeCode.ARRAY_32 -> checkArray(at - width, -width, valueEnd, depth + 1);
            case Amqp10TypeCode.SYMBOL_8, Amqp10TypeCode.SYMBOL_32 -> {
                if (performative) {
                    SymbolCacheGuard.beforeDecoding(bytes, at - width, valueEnd);
                }
            }
            default -> { /* no nested values */ }
        }
        return valueEnd;
    }

    private int sizedEnd(int at, int sizeWidth, int end) throws MalformedMessageException {
        require(at, sizeWidth, end);
        int size = sizeWidth == 1 ? bytes[at] & 0xFF : EncodedValueReader.intAt(bytes, at);
        int from = at + sizeWidth;
        if (size < 0 || size > end - from) {
            throw new MalformedMessageException(
                    "value size " + Integer.toUnsignedString(size) + " exceeds the remaining bytes");
        }
        return from + size;
    }

    private int count(int at, int width, int end) throws MalformedMessageException {
        require(at, width, end);
        int count = width == 1 ? bytes[at] & 0xFF : EncodedValueReader.intAt(bytes, at);
        if (count < 0) {
            throw new MalformedMessageException(
                    "list, map or array has too many items: " + Integer.toUnsignedString(count));
        }
        totalElements += count;
        return count;
    }

    private void checkItems(int at, int width, int code, int end, int depth) throws MalformedMessageException {
        checkDepth(depth);
        int count = count(at, width, end);
        if (Amqp10TypeCode.isMap(code) && (count & 1) != 0) {
            throw new MalformedMessageException("a map has a key without a value");
        }
        if (performative && Amqp10TypeCode.isMap(code) && (mapEntries += count / 2) > MAX_PERFORMATIVE_MAP_ENTRIES) {
            throw new MalformedMessageException("its maps have more than " + MAX_PERFORMATIVE_MAP_ENTRIES + " entries");
        }
        int next = at + width;
        for (int i = 0; i < count; i++) {
            next = end(next, end, depth);
        }
        checkEnd(next, end);
    }

    private void checkArray(int at, int width, int end, int depth) throws MalformedMessageException {
        checkDepth(depth);
        int count = count(at, width, end);
        int constructor = at + width;
        require(constructor, 1, end);
        if (performative && (isCompound(bytes[constructor] & 0xFF) || count > end - constructor)) {
            throw new MalformedMessageException("an array has compound elements, or more elements than bytes");
        }
        int nesting = depth;
        while (bytes[constructor] == Amqp10TypeCode.DESCRIBED) {
            checkDepth(++nesting);
            constructor = end(constructor + 1, end, nesting);
            require(constructor, 1, end);
        }
        int code = bytes[constructor] & 0xFF;
        int elements = constructor + 1;
        int elementWidth = Amqp10TypeCode.width(code);
        if (elementWidth == 0) {
            emptyElements += Math.min(count, MAX_EMPTY_ELEMENTS + 1);
            if (emptyElements > MAX_EMPTY_ELEMENTS) {
                throw new MalformedMessageException(
                        "message has more than " + MAX_EMPTY_ELEMENTS + " zero-width array elements");
            }
            checkEnd(elements, end);
        } else if (elementWidth > 0) {
            if ((long) count * elementWidth != end - elements) {
                throw new MalformedMessageException("declared array size does not match its elements");
            }
        } else {
            int next = elements;
            for (int i = 0; i < count; i++) {
                next = bodyEnd(next, code, end, nesting);
            }
            if (count == 0 && elementWidth == Amqp10TypeCode.UNKNOWN) {
                throw new MalformedMessageException("unknown AMQP type code 0x" + Integer.toHexString(code));
            }
            checkEnd(next, end);
        }
    }

    /** Checks that the items end exactly at the declared end of their list, map or array. */
    static void checkEnd(int at, int end) throws MalformedMessageException {
        if (at != end) {
            throw new MalformedMessageException("declared size of a list, map or array does not match its items");
        }
    }

    private static boolean isCompound(int code) {
        return code == Amqp10TypeCode.DESCRIBED || code >= Amqp10TypeCode.LIST_8;
    }

    private void checkDepth(int depth) throws MalformedMessageException {
        int max = performative ? MAX_PERFORMATIVE_DEPTH : MAX_DEPTH;
        if (depth > max) {
            throw new MalformedMessageException("values are nested deeper than " + max);
        }
    }

    private static void require(int at, int length, int end) throws MalformedMessageException {
        if (end - at < length) {
            throw new MalformedMessageException("the input ends in the middle of a value");
        }
    }

    // ---- sections

    /** Call after each section that precedes the body. */
    void checkHeaderElements() throws MalformedMessageException {
        if (totalElements > MAX_HEADER_ELEMENTS) {
            throw new MalformedMessageException(
                    "message has more than " + MAX_HEADER_ELEMENTS + " values in its annotations and properties");
        }
    }

    /** Validates a section descriptor and returns its code. */
    int section(int at) throws MalformedMessageException {
        require(at, 2, limit);
        if (bytes[at] != Amqp10TypeCode.DESCRIBED) {
            throw new MalformedMessageException("expected a message section descriptor");
        }
        int code = bytes[at + 1] & 0xFF;
        long section = -1;
        if (code == Amqp10TypeCode.SMALL_ULONG || code == Amqp10TypeCode.ULONG) {
            end(at + 1, limit, 1);
            section = EncodedValueReader.integer(bytes, at + 1);
        } else if (Amqp10TypeCode.isSymbol(code)) {
            int end = end(at + 1, limit, 1);
            section = MessageSectionCode.codeOf(bytes, EncodedValueReader.content(bytes, at + 1), end);
        }
        if (!MessageSectionCode.isSection(section)) {
            throw new MalformedMessageException("unknown message section descriptor");
        }
        return (int) section;
    }

    /** Returns the offset of a section's value. The descriptor must already be validated. */
    int sectionValue(int at) {
        return EncodedValueReader.end(bytes, at + 1);
    }

    /** Validates the type, size and count of a list or map, but not its items; returns its end. */
    int outerEnd(int at, boolean map) throws MalformedMessageException {
        require(at, 1, limit);
        int code = bytes[at] & 0xFF;
        if (map ? !Amqp10TypeCode.isMap(code) : !Amqp10TypeCode.isList(code)) {
            throw new MalformedMessageException("message section must be a " + (map ? "map" : "list"));
        }
        if (code == Amqp10TypeCode.LIST_0) {
            return at + 1;
        }
        int width = -Amqp10TypeCode.width(code);
        int end = sizedEnd(at + 1, width, limit);
        int count = count(at + 1 + width, width, end);
        if (map && (count & 1) != 0) {
            throw new MalformedMessageException("a map has a key without a value");
        }
        return end;
    }

    /** Checks that a data section's value at {@code at} is binary; returns its end. */
    int binaryEnd(int at) throws MalformedMessageException {
        require(at, 1, limit);
        if (!Amqp10TypeCode.isBinary(bytes[at] & 0xFF)) {
            throw new MalformedMessageException("a data section is not binary");
        }
        return end(at);
    }

    /** Validates a list recursively and returns its end. */
    int listEnd(int at) throws MalformedMessageException {
        require(at, 1, limit);
        if (!Amqp10TypeCode.isList(bytes[at] & 0xFF)) {
            throw new MalformedMessageException("an amqp-sequence section is not a list");
        }
        return end(at);
    }
}
