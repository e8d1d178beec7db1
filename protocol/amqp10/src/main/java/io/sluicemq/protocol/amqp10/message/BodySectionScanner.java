package io.sluicemq.protocol.amqp10.message;

import org.jspecify.annotations.Nullable;

/**
 * Validates the body sections and the footer (part 3 §3.2) as they pass, in constant memory: their order, types and
 * sizes, but not the values inside a list, map or array. Not thread-safe.
 */
final class BodySectionScanner {

    /** More than the longest section descriptor. */
    private static final int MAX_PREFIX_BYTES = 40;

    private final TransferAssembler.BodySink sink;
    private final boolean unwraps;
    private final EncodedValueValidator validator = new EncodedValueValidator();

    /** The incomplete descriptor of a section, or the constructor and size of a value. */
    private final byte[] prefix = new byte[MAX_PREFIX_BYTES];

    private int prefixLength;
    private int section = MessageSectionCode.APPLICATION_PROPERTIES;

    /** The values that the section still needs. A described value consists of two. */
    private long missingValues;

    /** The bytes that remain of the current value. */
    private long missingBytes;

    private @Nullable MalformedMessageException failure;

    /** @param unwraps whether the sink gets only the content of the data sections */
    BodySectionScanner(TransferAssembler.BodySink sink, boolean unwraps) {
        this.sink = sink;
        this.unwraps = unwraps;
    }

    /** Passes the bytes to the sink, unless the body is malformed. */
    void scan(byte[] bytes, int from, int length) {
        int end = from + length;
        int at = from;
        while (at < end && failure == null) {
            int content = (int) Math.min(missingBytes, end - at);
            if (content == 0) {
                addToPrefix(bytes[at++]);
            } else if (unwraps && section == MessageSectionCode.DATA) {
                sink.accept(bytes, at, content);
            }
            at += content;
            missingBytes -= content;
        }
        if (!unwraps && failure == null) {
            sink.accept(bytes, from, length);
        }
    }

    private void addToPrefix(byte next) {
        prefix[prefixLength++] = next;
        try {
            if (missingValues == 0 ? readDescriptor() : readConstructor()) {
                prefixLength = 0;
            }
        } catch (MalformedMessageException e) {
            failure = e;
        }
    }

    private boolean readDescriptor() throws MalformedMessageException {
        if (prefixLength < MAX_PREFIX_BYTES && TransferAssembler.shallowEnd(prefix, 1, prefixLength) < 0) {
            return false;
        }
        validator.begin(prefix, prefixLength);
        int next = validator.section(0);
        Amqp10MessageParser.checkOrder(section, next);
        section = next;
        missingValues = 1;
        return true;
    }

    private boolean readConstructor() throws MalformedMessageException {
        int code = EncodedValueReader.code(prefix, 0);
        int width = Amqp10TypeCode.width(code);
        if (!fitsSection(code) || (width == Amqp10TypeCode.UNKNOWN && code != Amqp10TypeCode.DESCRIBED)) {
            throw new MalformedMessageException("message section " + MessageSectionCode.name(section)
                    + " has the invalid type code 0x" + Integer.toHexString(code));
        }
        if (code == Amqp10TypeCode.DESCRIBED) {
            missingValues++;
            return true;
        }
        if (prefixLength < 1 - width) {
            return false;
        }
        missingValues--;
        missingBytes = switch (width) {
            case Amqp10TypeCode.SIZE_8 -> EncodedValueReader.code(prefix, 1);
            case Amqp10TypeCode.SIZE_32 -> Integer.toUnsignedLong(EncodedValueReader.intAt(prefix, 1));
            default -> width;
        };
        return true;
    }

    private boolean fitsSection(int code) {
        return switch (section) {
            case MessageSectionCode.DATA -> Amqp10TypeCode.isBinary(code);
            case MessageSectionCode.AMQP_SEQUENCE -> !unwraps && Amqp10TypeCode.isList(code);
            case MessageSectionCode.FOOTER -> Amqp10TypeCode.isMap(code);
            default -> !unwraps;
        };
    }

    void checkComplete() throws MalformedMessageException {
        if (failure != null) {
            throw failure;
        }
        if (prefixLength > 0 || missingValues > 0 || missingBytes > 0) {
            throw new MalformedMessageException("the input ends in the middle of a value");
        }
    }
}
