package io.sluicemq.protocol.amqp10.message;

import io.sluicemq.protocol.common.producer.StoredBody;
import java.util.Arrays;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Splits a multi-frame message (part 2 §2.6.14) as it arrives. It collects the sections before the body, and passes on
 * the body and the footer. Not thread-safe.
 */
public final class TransferAssembler {

    /** The limit on the sections before the body. */
    public static final int MAX_HEAD_BYTES = 1 << 20;

    /** Receives the body and the footer piece by piece. The array is valid only during the call. */
    public interface BodySink {
        void accept(byte[] bytes, int from, int length);
    }

    private final BodySink sink;
    private final Predicate<Amqp10MessageParser> unwraps;
    private byte[] head = {};
    private int headLength;
    private int scanned;
    private long length;
    private boolean unwrapped;

    /** Null until the body starts. */
    private @Nullable BodySectionScanner body;

    /** @param unwraps decides by the earlier sections whether the sink gets only the content of the data sections */
    public TransferAssembler(BodySink sink, Predicate<Amqp10MessageParser> unwraps) {
        this.sink = sink;
        this.unwraps = unwraps;
    }

    public long length() {
        return length;
    }

    /** Returns the number of bytes that have arrived before the body. */
    public int headBytes() {
        return headLength;
    }

    public int allocatedBytes() {
        return head.length;
    }

    /** Appends payload. The parser is used only during the call. */
    public void add(byte[] from, int offset, int count, Amqp10MessageParser parser) {
        length += count;
        if (body != null) {
            body.scan(from, offset, count);
            return;
        }
        if (headLength + count > head.length) {
            head = Arrays.copyOf(head, Math.max(headLength + count, head.length * 2));
        }
        System.arraycopy(from, offset, head, headLength, count);
        headLength += count;
        if (findBody()) {
            byte[] all = head;
            int end = headLength;
            head = Arrays.copyOf(all, scanned);
            headLength = scanned;
            body = openBody(parser);
            body.scan(all, scanned, end - scanned);
        }
    }

    private BodySectionScanner openBody(Amqp10MessageParser parser) {
        try {
            unwrapped = unwraps.test(parser.read(head, 0, headLength));
            return new BodySectionScanner(sink, unwrapped);
        } catch (MalformedMessageException e) {
            return new BodySectionScanner((_, _, _) -> {}, false); // read reports the error
        } finally {
            parser.clear();
        }
    }

    /** Continues scanning for the first body section. Malformed input is left for the parser to reject. */
    private boolean findBody() {
        while (headLength - scanned > 2 && head[scanned] == Amqp10TypeCode.DESCRIBED) {
            int descriptor = scanned + 1;
            int value = shallowEnd(head, descriptor, headLength);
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
            int end = shallowEnd(head, value, headLength);
            if (end < 0) {
                return false;
            }
            scanned = end;
        }
        return false;
    }

    /** Returns the declared end of the value, or -1 if it is incomplete or invalid. */
    static int shallowEnd(byte[] bytes, int at, int end) {
        int width = at < end ? Amqp10TypeCode.width(EncodedValueReader.code(bytes, at)) : Amqp10TypeCode.UNKNOWN;
        if (width == Amqp10TypeCode.UNKNOWN) {
            return -1;
        }
        if (width >= 0) {
            return at + 1 + width <= end ? at + 1 + width : -1;
        }
        int from = at + 1 - width;
        if (from > end) {
            return -1;
        }
        int size = width == Amqp10TypeCode.SIZE_8
                ? EncodedValueReader.code(bytes, at + 1)
                : EncodedValueReader.intAt(bytes, at + 1);
        return size < 0 || size > end - from ? -1 : from + size;
    }

    /** Parses the message, given what the sink has collected. No payload may be added afterwards. */
    public Amqp10MessageParser read(Amqp10MessageParser parser, byte[] bytes, StoredBody stored)
            throws MalformedMessageException {
        if (body != null) {
            body.checkComplete();
        }
        return parser.read(head, headLength, bytes, stored, unwrapped);
    }
}
