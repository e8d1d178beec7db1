package io.sluicemq.protocol.amqp010.codec;

import io.netty.buffer.ByteBuf;
import io.sluicemq.protocol.common.connection.FramedBody;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The frame layout (spec, "Framing"). An assembly is one control or command; it consists of segments, and each
 * segment of one or more frames.
 *
 * <pre>
 *  flags(u8) segment-type(u8) size(u16, with this header) 0(u8) track(u8) channel(u16) 0(u32) payload
 * </pre>
 */
public final class SegmentFrames {

    public static final int HEADER_BYTES = 12;
    public static final int MIN_FRAME_MAX = 4096;
    public static final int MAX_FRAME_MAX = 0xFFFF;

    private static final int MIN_PART_BYTES = 1024;

    public static final int CONTROL = 0;
    public static final int COMMAND = 1;
    public static final int HEADER = 2;
    public static final int BODY = 3;

    public static final int FIRST_SEGMENT = 8;
    public static final int LAST_SEGMENT = 4;
    public static final int FIRST_FRAME = 2;
    public static final int LAST_FRAME = 1;
    public static final int ONLY_SEGMENT = FIRST_SEGMENT | LAST_SEGMENT;

    /** A received frame. Its payload is {@code in[index, index + length)}, valid only while input is processed. */
    public record Frame(int flags, int type, int channel, ByteBuf in, int index, int length) {
        public boolean has(int flag) {
            return (flags & flag) == flag;
        }
    }

    private final int channel;
    private final int payloadMax;

    /** Creates the writer for one channel. */
    public SegmentFrames(int channel, int frameMax) {
        this.channel = channel;
        this.payloadMax = frameMax - HEADER_BYTES;
    }

    /**
     * Consumes a frame, or returns null if it is incomplete.
     *
     * @throws MalformedInputException if its header is invalid
     */
    public static @Nullable Frame read(ByteBuf in, int frameMax) {
        if (in.readableBytes() < HEADER_BYTES) {
            return null;
        }
        int at = in.readerIndex();
        long header = in.getLong(at);
        int flags = (int) (header >>> 56);
        int type = (int) (header >>> 48) & 0xFF;
        int size = (int) (header >>> 32) & 0xFFFF;
        if (flags > 0x0F || type > BODY || (header >>> 16 & 0xFFFF) > 1) {
            throw new MalformedInputException("invalid frame header " + HexFormat.of().toHexDigits(header));
        }
        if (size < HEADER_BYTES || size > frameMax) {
            throw new MalformedInputException("frame size " + size + " is not between 12 and " + frameMax);
        }
        if (in.readableBytes() < size) {
            return null;
        }
        in.skipBytes(size);
        return new Frame(flags, type, (int) header & 0xFFFF, in, at + HEADER_BYTES, size - HEADER_BYTES);
    }

    /**
     * Passes on what has arrived of a body frame that {@link #read} has left incomplete, as a frame of its own, and replaces
     * it in {@code in} with the header of a frame for the rest.
     */
    public static void splitBodyFrame(ByteBuf in, Consumer<Frame> handler) {
        int at = in.readerIndex();
        int part = in.readableBytes() - HEADER_BYTES;
        if (part >= MIN_PART_BYTES && in.getByte(at + 1) == BODY) {
            long header = in.getLong(at);
            int flags = (int) (header >>> 56) & ~LAST_FRAME;
            handler.accept(new Frame(flags, BODY, (int) header & 0xFFFF, in, at + HEADER_BYTES, part));
            long rest = (header & ~((long) FIRST_FRAME << 56)) - ((long) part << 32);
            in.skipBytes(part).setLong(at + part, rest).setInt(at + part + Long.BYTES, 0);
        }
    }

    /** Writes a control, or a command without content. */
    public void write(ByteBuf out, StructBuilder method) {
        write(out, method.type().kind() == StructType.Kind.CONTROL ? CONTROL : COMMAND, ONLY_SEGMENT, method.encode());
    }

    public void write(ByteBuf out, int type, int segmentFlags, byte[] segment) {
        write(out, type, segmentFlags, segment, 0, segment.length);
    }

    public void write(ByteBuf out, int type, int segmentFlags, byte[] bytes, int from, int length) {
        int written = 0;
        do {
            int size = Math.min(payloadMax, length - written);
            out.writeLong(header(type, segmentFlags, size, written == 0, written + size == length));
            out.writeInt(0).writeBytes(bytes, from + written, size);
            written += size;
        } while (written < length);
    }

    /** Returns a body segment that is framed as the socket drains. */
    public FramedBody largeBody() {
        return new FramedBody(payloadMax) {
            @Override
            protected byte[] prefix(int size, boolean first, boolean last) {
                return ByteBuffer.allocate(HEADER_BYTES)
                        .putLong(header(BODY, LAST_SEGMENT, size, first, last))
                        .array();
            }

            @Override
            protected byte[] suffix(boolean last) {
                return new byte[0];
            }
        };
    }

    private long header(int type, int segmentFlags, int size, boolean first, boolean last) {
        long flags = segmentFlags | (first ? FIRST_FRAME : 0) | (last ? LAST_FRAME : 0);
        long track = type == CONTROL ? 0 : 1;
        return flags << 56 | (long) type << 48 | (long) (size + HEADER_BYTES) << 32 | track << 16 | channel;
    }
}
