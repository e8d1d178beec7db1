package io.sluicemq.protocol.amqp10.codec;

import org.apache.qpid.protonj2.buffer.ProtonBuffer;
import org.apache.qpid.protonj2.types.transport.AmqpError;

/** Limits the nesting depth of an encoded value before decoding, to prevent stack overflow. */
final class NestingDepthValidator {

    static final int MAX_DEPTH = 32;

    private int elements;

    /** Returns the number of list, map and array elements in the value checked last. */
    int elements() {
        return elements;
    }

    /** Checks the value at the read offset without consuming it. */
    void check(ProtonBuffer body) throws Amqp10Exception {
        elements = 0;
        check(body, body.getReadOffset(), body.getWriteOffset(), 0);
    }

    /** @return the offset after the value, or {@code end} for malformed input, which the decoder then reports */
    private int check(ProtonBuffer in, int from, int end, int depth) throws Amqp10Exception {
        if (depth > MAX_DEPTH) {
            throw Amqp10Exception.connection(AmqpError.DECODE_ERROR,
                    "frame values are nested more than " + MAX_DEPTH + " deep");
        }
        if (from >= end) {
            return end;
        }
        int code = in.getByte(from) & 0xFF;
        int at = from + 1;
        if (code == 0) {
            int value = check(in, at, end, depth + 1); // the descriptor
            return check(in, value, end, depth + 1);
        }
        return switch (code >> 4) {
            case 0x4 -> at;
            case 0x5 -> at + 1;
            case 0x6 -> at + 2;
            case 0x7 -> at + 4;
            case 0x8 -> at + 8;
            case 0x9 -> at + 16;
            case 0xA -> sized(in, at, end, 1);
            case 0xB -> sized(in, at, end, 4);
            case 0xC, 0xE -> compound(in, at, end, 1, code, depth);
            case 0xD, 0xF -> compound(in, at, end, 4, code, depth);
            default -> end;
        };
    }

    private static int sized(ProtonBuffer in, int at, int end, int width) {
        if (at + width > end) {
            return end;
        }
        long size = width == 1 ? in.getByte(at) & 0xFF : Integer.toUnsignedLong(in.getInt(at));
        return (int) Math.min(end, at + width + size);
    }

    private int compound(ProtonBuffer in, int at, int end, int width, int code, int depth)
            throws Amqp10Exception {
        int next = sized(in, at, end, width);
        int value = at + 2 * width; // skip the size and the count
        if (value > next) {
            return next;
        }
        long count = width == 1 ? in.getByte(at + 1) & 0xFF : Integer.toUnsignedLong(in.getInt(at + width));
        // Require one byte per element: zero-width array elements would let a tiny frame allocate unbounded memory.
        if (count > next - value) {
            throw Amqp10Exception.connection(
                    AmqpError.DECODE_ERROR,
                    "frame declares " + count + " elements in only " + (next - value) + " bytes");
        }
        elements += (int) count;
        if (code >= 0xE0) {
            // An array has a single element constructor, and only compound elements can nest further.
            if (value < next) {
                int element = in.getByte(value) & 0xFF;
                if (element == 0 || element >= 0xC0) {
                    throw Amqp10Exception.connection(AmqpError.DECODE_ERROR,
                            "frame contains an array of compound values");
                }
            }
            return next;
        }
        while (value < next) {
            value = check(in, value, next, depth + 1);
        }
        return next;
    }
}
