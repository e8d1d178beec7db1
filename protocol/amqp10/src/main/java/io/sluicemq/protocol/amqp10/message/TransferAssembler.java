package io.sluicemq.protocol.amqp10.message;

import java.util.Arrays;

/**
 * Assembles a multi-frame message (part 2 §2.6.14). The body is collected in its own array, which the message takes
 * over without copying. Not thread-safe.
 *
 * <p>The size that a data section announces (§3.2.6) is not trusted: the full array is allocated only after more than
 * 1/{@link #PREALLOCATION_RATIO} of it has arrived.
 */
public final class TransferAssembler {

    private static final int MIN_CAPACITY = 4096;
    private static final int PREALLOCATION_RATIO = 4;
    private static final byte[] NO_BYTES = {};

    private byte[] head = NO_BYTES;
    private int headLength;
    private byte[] body = NO_BYTES;
    private int bodyLength;
    private int scanned;
    private boolean inBody;
    private long announced;

    public int length() {
        return headLength + bodyLength;
    }

    /** Returns the size announced by the first body section, or 0 if unknown. */
    public long announcedBytes() {
        return announced;
    }

    public int allocatedBytes() {
        return head.length + body.length;
    }

    /** Appends payload and returns the number of additional bytes allocated. {@code max} is the message size limit. */
    public int add(byte[] from, int offset, int count, long max) {
        int before = allocatedBytes();
        if (inBody) {
            addToBody(from, offset, count, max);
            return allocatedBytes() - before;
        }
        if (headLength + count > head.length) {
            head = Arrays.copyOf(head, grown(head.length, headLength + count, max));
        }
        System.arraycopy(from, offset, head, headLength, count);
        headLength += count;
        if (findBody()) {
            inBody = true;
            announced = announced(scanned);
            int end = headLength;
            headLength = scanned;
            addToBody(head, scanned, end - scanned, max);
            head = Arrays.copyOf(head, headLength);
        }
        return allocatedBytes() - before;
    }

    private void addToBody(byte[] from, int offset, int count, long max) {
        int needed = bodyLength + count;
        if (needed > body.length) {
            // Doubling stops at the threshold, so that the old array is small when the full one is allocated.
            boolean known = announced >= needed && announced <= max;
            long limit = known ? announced / PREALLOCATION_RATIO : max;
            body = Arrays.copyOf(body, known && needed > limit ? (int) announced : grown(body.length, needed, limit));
        }
        System.arraycopy(from, offset, body, bodyLength, count);
        bodyLength = needed;
    }

    private static int grown(int length, int needed, long max) {
        long doubled = Math.max(MIN_CAPACITY, length * 2L);
        return (int) Math.max(needed, Math.min(doubled, Math.min(max, Integer.MAX_VALUE - 8L)));
    }

    /** Continues scanning for the first body section. Malformed input is left for the parser to reject. */
    private boolean findBody() {
        while (headLength - scanned > 2 && head[scanned] == Amqp10TypeCode.DESCRIBED) {
            int descriptor = scanned + 1;
            int value = shallowEnd(descriptor);
            if (value < 0) {
                return false;
            }
            int code = EncodedValueReader.code(head, descriptor);
            if (!Amqp10TypeCode.isUlong(code) && !Amqp10TypeCode.isSymbol(code)) {
                return false;
            }
            int section = EncodedValueReader.section(head, scanned);
            if (section >= MessageSectionCode.DATA && section <= MessageSectionCode.FOOTER) {
                return true;
            }
            int end = shallowEnd(value);
            if (end < 0) {
                return false;
            }
            scanned = end;
        }
        return false;
    }

    /** Returns the declared end of the value, or -1 if it is incomplete or invalid. */
    private int shallowEnd(int at) {
        int width = at < headLength ? Amqp10TypeCode.width(EncodedValueReader.code(head, at)) : Amqp10TypeCode.UNKNOWN;
        if (width == Amqp10TypeCode.UNKNOWN) {
            return -1;
        }
        if (width >= 0) {
            return at + 1 + width <= headLength ? at + 1 + width : -1;
        }
        int from = at + 1 - width;
        if (from > headLength) {
            return -1;
        }
        int size = width == Amqp10TypeCode.SIZE_8
                ? EncodedValueReader.code(head, at + 1)
                : EncodedValueReader.intAt(head, at + 1);
        return size < 0 || size > headLength - from ? -1 : from + size;
    }

    /** Returns the declared size of a binary or string body section, or 0 if unknown. */
    private long announced(int at) {
        int value = EncodedValueReader.end(head, at + 1);
        int section = EncodedValueReader.section(head, at);
        if (section != MessageSectionCode.DATA && section != MessageSectionCode.AMQP_VALUE
                || headLength - value < 1 + Integer.BYTES) {
            return 0;
        }
        int code = EncodedValueReader.code(head, value);
        if (code != Amqp10TypeCode.BINARY_32 && code != Amqp10TypeCode.STRING_32) {
            return 0;
        }
        return value - at + 1L + Integer.BYTES + Integer.toUnsignedLong(EncodedValueReader.intAt(head, value + 1));
    }

    /** Parses the assembled message. No payload may be added afterwards. */
    public Amqp10MessageParser read(Amqp10MessageParser parser) throws MalformedMessageException {
        return parser.read(head, headLength, body, bodyLength);
    }
}
