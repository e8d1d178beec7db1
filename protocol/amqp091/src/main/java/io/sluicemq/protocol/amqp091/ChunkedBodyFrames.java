package io.sluicemq.protocol.amqp091;

import io.sluicemq.api.ChunkedOutput;
import io.sluicemq.protocol.amqp091.codec.FrameFormat;
import java.nio.ByteBuffer;

/**
 * The body frames of a large message (spec §4.2.6), encoded on demand with up to {@code chunk} body bytes each.
 *
 * @param from the offset of the content in {@code body}
 * @param bodyLength the content length in bytes, at least 1
 */
record ChunkedBodyFrames(int channel, byte[] body, int from, int bodyLength, int chunk) implements ChunkedOutput {

    private int frameLength() {
        return chunk + FrameFormat.OVERHEAD;
    }

    @Override
    public long length() {
        long frames = (bodyLength + (long) chunk - 1) / chunk;
        return bodyLength + frames * FrameFormat.OVERHEAD;
    }

    @Override
    public void copy(long position, ByteBuffer target) {
        long at = position;
        while (at < length() && target.hasRemaining()) {
            int start = (int) (at / frameLength()) * chunk;
            int size = Math.min(chunk, bodyLength - start);
            int within = (int) (at % frameLength());
            if (within < FrameFormat.PREFIX) {
                target.put(prefixByte(within, size));
                at++;
            } else if (within < FrameFormat.PREFIX + size) {
                int done = within - FrameFormat.PREFIX;
                int length = Math.min(size - done, target.remaining());
                target.put(body, from + start + done, length);
                at += length;
            } else {
                target.put(FrameFormat.END);
                at++;
            }
        }
    }

    /** Returns one byte of the frame prefix (type, channel, size). */
    private byte prefixByte(int index, int size) {
        return switch (index) {
            case 0 -> FrameFormat.BODY;
            case 1 -> (byte) (channel >> 8);
            case 2 -> (byte) channel;
            default -> (byte) (size >> 8 * (6 - index));
        };
    }
}
