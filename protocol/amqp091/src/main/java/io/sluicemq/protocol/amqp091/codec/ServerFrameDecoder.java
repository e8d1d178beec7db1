package io.sluicemq.protocol.amqp091.codec;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Splits what a server sends into frames (spec §4.2.3). Not thread-safe.
 *
 * <p>It does not apply the negotiated frame size, because RabbitMQ sends a content header of any size, and it does not
 * validate properties. A defect of one message is therefore never an error of the connection.
 */
public final class ServerFrameDecoder {

    /** The largest payload that is buffered. A larger content header is skipped, and any other frame is an error. */
    public static final int MAX_PAYLOAD_BYTES = 1 << 20;

    /** Receives the frames. Each method may throw a {@link ProtocolFaultException}. */
    public interface Handler {

        /** @param arguments valid only during the call */
        void onMethod(int channel, int method, MethodArgumentReader arguments);

        /** @param properties the flags and properties; null if they exceed {@link #MAX_PAYLOAD_BYTES} */
        void onContentHeader(int channel, long bodyBytes, byte @Nullable [] properties);

        /** @param piece valid only during the call */
        void onContentBody(int channel, ByteBuffer piece);
    }

    private final Handler handler;
    private final MethodArgumentReader reader = new MethodArgumentReader();

    /** The bytes that remain of a skipped frame, including its end marker. */
    private long skippedBytes;

    public ServerFrameDecoder(Handler handler) {
        this.handler = handler;
    }

    /**
     * Decodes one frame, and returns false if it needs more input.
     *
     * @throws ProtocolFaultException if the input is invalid; the decoder must not be used afterwards
     */
    public boolean decode(ByteBuf in) {
        if (skippedBytes > 0) {
            return skip(in);
        }
        int start = in.readerIndex();
        if (in.readableBytes() < FrameFormat.PREFIX) {
            return false;
        }
        int type = in.getUnsignedByte(start);
        int channel = in.getUnsignedShort(start + 1);
        long size = in.getUnsignedInt(start + 3);
        int payload = start + FrameFormat.PREFIX;
        if (type < FrameFormat.METHOD || (type > FrameFormat.BODY && type != FrameFormat.HEARTBEAT)) {
            throw frameError(type == 'A' ? "the peer does not support AMQP 0-9-1" : "unknown frame type " + type);
        } else if (size > MAX_PAYLOAD_BYTES && type != FrameFormat.HEADER) {
            throw frameError("a frame of " + size + " bytes exceeds the limit of " + MAX_PAYLOAD_BYTES);
        } else if (size > MAX_PAYLOAD_BYTES) {
            if (in.readableBytes() < FrameFormat.PREFIX + FrameFormat.CONTENT_HEADER_FIXED) {
                return false;
            }
            skippedBytes = size + FrameFormat.OVERHEAD;
            handler.onContentHeader(channel, bodyBytes(in, payload, size), null);
            return true;
        } else if (in.readableBytes() < size + FrameFormat.OVERHEAD) {
            return false;
        }
        in.skipBytes((int) size + FrameFormat.OVERHEAD);
        requireEnd(in);
        dispatch(type, channel, in, payload, (int) size);
        return true;
    }

    private void dispatch(int type, int channel, ByteBuf in, int payload, int size) {
        if (type == FrameFormat.METHOD) {
            reader.reset(ByteBufUtil.getBytes(in, payload, size), 0, size);
            handler.onMethod(channel, (int) reader.longUint(), reader);
        } else if (type == FrameFormat.HEADER) {
            int fixed = FrameFormat.CONTENT_HEADER_FIXED;
            handler.onContentHeader(channel, bodyBytes(in, payload, size),
                    ByteBufUtil.getBytes(in, payload + fixed, size - fixed));
        } else if (type == FrameFormat.BODY) {
            handler.onContentBody(channel, in.nioBuffer(payload, size));
        }
    }

    private boolean skip(ByteBuf in) {
        int bytes = (int) Math.min(skippedBytes, in.readableBytes());
        in.skipBytes(bytes);
        skippedBytes -= bytes;
        if (skippedBytes == 0) {
            requireEnd(in);
        }
        return skippedBytes == 0;
    }

    private static long bodyBytes(ByteBuf in, int payload, long size) {
        long bytes = size < FrameFormat.CONTENT_HEADER_FIXED ? -1 : in.getLong(payload + Integer.BYTES);
        if (bytes < 0) {
            throw ProtocolFaultException.syntax("invalid content header");
        }
        return bytes;
    }

    private static void requireEnd(ByteBuf in) {
        if (in.getByte(in.readerIndex() - 1) != FrameFormat.END) {
            throw frameError("a frame does not end with the frame-end marker 0xCE");
        }
    }

    private static ProtocolFaultException frameError(String text) {
        return new ProtocolFaultException(new ProtocolFault(ReplyCode.FRAME_ERROR, text, 0, true));
    }
}
