package io.sluicemq.protocol.amqp10.codec;

import io.netty.buffer.ByteBuf;
import org.apache.qpid.protonj2.buffer.ProtonBuffer;
import org.apache.qpid.protonj2.buffer.impl.ProtonByteArrayBufferAllocator;
import org.apache.qpid.protonj2.types.transport.ConnectionError;

/**
 * Splits the input into frames (§2.3.1). The body buffer is reused for every frame. Not thread-safe.
 *
 * <pre>
 *  0       4      5      6         8            doff * 4
 *  +-------+------+------+---------+- - - - - - - +- - - - -+
 *  | size  | doff | type | channel | ext. header  |  body   |
 *  +-------+------+------+---------+- - - - - - - +- - - - -+
 * </pre>
 */
public final class FrameReader {

    /** The size of the frame header, and therefore of the smallest frame. */
    public static final int HEAD_BYTES = 8;

    /** The frame size in bytes that every peer must accept (§2.7.1). */
    public static final int LEAST_MAX_FRAME = 512;

    /** The frame type of AMQP frames (§2.3.2). */
    public static final int TYPE_AMQP = 0;

    /** The frame type of SASL frames (§5.3.1). */
    public static final int TYPE_SASL = 1;

    private static final int WORD = 4;

    /** Receives decoded frames. */
    public interface Handler {

        /** Returns whether to continue reading. The body may be empty and is valid only during the call. */
        boolean onFrame(int type, int channel, ProtonBuffer body) throws AmqpFault;
    }

    private byte[] bytes = {};
    private ProtonBuffer body = ProtonByteArrayBufferAllocator.wrapped(bytes);
    private long maxFrameBytes;

    public FrameReader(long maxFrameBytes) {
        this.maxFrameBytes = maxFrameBytes;
    }

    public void maxFrameBytes(long bytes) {
        maxFrameBytes = bytes;
    }

    /**
     * Passes each complete frame to the handler until it returns false.
     *
     * @throws AmqpFault if a frame is malformed or the handler rejects it
     */
    public void read(ByteBuf in, Handler handler) throws AmqpFault {
        boolean more = true;
        while (more && in.readableBytes() >= WORD) {
            int start = in.readerIndex();
            long size = in.getUnsignedInt(start);
            if (size < HEAD_BYTES || size > maxFrameBytes) {
                throw framing(
                        size < HEAD_BYTES
                                ? "frame of " + size + " bytes is smaller than the frame header"
                                : "frame of " + size + " bytes exceeds max-frame-size " + maxFrameBytes);
            }
            if (in.readableBytes() < size) {
                return;
            }
            int offset = in.getUnsignedByte(start + 4) * WORD;
            if (offset < HEAD_BYTES || offset > size) {
                throw framing("frame of " + size + " bytes has invalid data offset " + offset);
            }
            int length = (int) size - offset;
            int type = in.getUnsignedByte(start + 5);
            int channel = in.getUnsignedShort(start + 6);
            room(length);
            in.getBytes(start + offset, bytes, 0, length);
            in.skipBytes((int) size);
            body.setReadOffset(0);
            body.setWriteOffset(length);
            more = handler.onFrame(type, channel, body);
        }
    }

    private static AmqpFault framing(String what) {
        return AmqpFault.connection(ConnectionError.FRAMING_ERROR, what);
    }

    private void room(int length) {
        if (bytes.length < length) {
            bytes = new byte[Math.max(length, Math.min(2 * bytes.length, (int) maxFrameBytes))];
            body = ProtonByteArrayBufferAllocator.wrapped(bytes);
        }
    }

    public byte[] bodyBytes() {
        return bytes;
    }
}
