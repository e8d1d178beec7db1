package io.sluicemq.protocol.amqp10.codec;

import static java.util.Objects.requireNonNull;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import org.apache.qpid.protonj2.buffer.ProtonBuffer;
import org.apache.qpid.protonj2.buffer.impl.ProtonByteArrayBufferAllocator;
import org.apache.qpid.protonj2.types.transport.ConnectionError;
import org.jspecify.annotations.Nullable;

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
public final class Amqp10FrameReader {

    /** The size of the frame header, and therefore of the smallest frame. */
    public static final int HEADER_BYTES = 8;

    /** The frame size in bytes that every peer must accept (§2.7.1). */
    public static final int MIN_MAX_FRAME_SIZE = 512;

    /** The frame type of AMQP frames (§2.3.2). */
    public static final int TYPE_AMQP = 0;

    /** The frame type of SASL frames (§5.3.1). */
    public static final int TYPE_SASL = 1;

    private static final int WORD = 4;

    /** Readers borrow their thread's buffer for one batch of input, so that an idle connection retains none. */
    private static final ThreadLocal<@Nullable BodyBuffer> SPARE = new ThreadLocal<>();

    private record BodyBuffer(byte[] bytes, ProtonBuffer view) {}

    /** Receives decoded frames. */
    public interface Handler {

        /** Returns whether to continue reading. The body may be empty and is valid only during the call. */
        boolean onFrame(int type, int channel, ProtonBuffer body) throws Amqp10Exception;
    }

    private @Nullable BodyBuffer buffer;
    private long maxFrameBytes;

    public Amqp10FrameReader(long maxFrameBytes) {
        this.maxFrameBytes = maxFrameBytes;
    }

    public void maxFrameBytes(long bytes) {
        maxFrameBytes = bytes;
    }

    /**
     * Passes each complete frame to the handler until it returns false.
     *
     * @throws Amqp10Exception if a frame is malformed or the handler rejects it
     */
    public void read(ByteBuf in, Handler handler) throws Amqp10Exception {
        buffer = SPARE.get();
        SPARE.set(null); // the handler may run another reader
        try {
            readFrames(in, handler);
        } finally {
            SPARE.set(buffer);
            buffer = null;
        }
    }

    private void readFrames(ByteBuf in, Handler handler) throws Amqp10Exception {
        boolean more = true;
        while (more && in.readableBytes() >= WORD) {
            int start = in.readerIndex();
            long size = in.getUnsignedInt(start);
            if (size < HEADER_BYTES || size > maxFrameBytes) {
                throw framing(
                        size < HEADER_BYTES
                                ? "frame of " + size + " bytes is smaller than the frame header"
                                : "frame of " + size + " bytes exceeds max-frame-size " + maxFrameBytes);
            }
            if (in.readableBytes() < size) {
                return;
            }
            int offset = in.getUnsignedByte(start + 4) * WORD;
            if (offset < HEADER_BYTES || offset > size) {
                throw framing("frame of " + size + " bytes has invalid data offset " + offset);
            }
            int length = (int) size - offset;
            int type = in.getUnsignedByte(start + 5);
            int channel = in.getUnsignedShort(start + 6);
            BodyBuffer frame = ensureCapacity(length);
            in.getBytes(start + offset, frame.bytes, 0, length);
            in.skipBytes((int) size);
            ProtonBuffer body = frame.view;
            body.setReadOffset(0);
            body.setWriteOffset(length);
            more = handler.onFrame(type, channel, body);
        }
    }

    /** Returns an AMQP frame for channel 0 that has the first {@code length} bytes of the array as its body. */
    public static ByteBuf copyOf(byte[] body, int length) {
        return Unpooled.buffer().writeInt(HEADER_BYTES + length).writeByte(HEADER_BYTES / WORD).writeByte(TYPE_AMQP)
                .writeShort(0).writeBytes(body, 0, length);
    }

    private static Amqp10Exception framing(String description) {
        return Amqp10Exception.connection(ConnectionError.FRAMING_ERROR, description);
    }

    private BodyBuffer ensureCapacity(int length) {
        if (buffer == null || buffer.bytes.length < length) {
            byte[] bytes = new byte[(int) Math.min(2L * length, maxFrameBytes)];
            buffer = new BodyBuffer(bytes, ProtonByteArrayBufferAllocator.wrapped(bytes));
        }
        return buffer;
    }

    /** Returns the array behind the current frame's body. Call only from the handler. */
    public byte[] bodyBytes() {
        return requireNonNull(buffer).bytes;
    }
}
