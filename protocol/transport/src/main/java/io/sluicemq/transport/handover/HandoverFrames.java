package io.sluicemq.transport.handover;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.sluicemq.api.shard.ShardHandshake;
import io.sluicemq.api.transport.TransportConnection;
import io.sluicemq.transport.RelayHeader;
import org.jspecify.annotations.Nullable;

/**
 * The frames between a client's entry shard and the target shard. Each is a type (1 byte), a length (4) and a body.
 *
 * <pre>
 * entry:  handshake REQUEST           the client's bytes
 * target: handshake         ACCEPTED  the broker's bytes
 * </pre>
 *
 * The entry shard sends the client's credentials only after the {@link ShardHandshake} is complete.
 */
final class HandoverFrames {

    /** The body is a {@link RelayHeader} and, unless that is a close notice, a {@link HandoverRequest}. */
    static final int REQUEST = 1;

    /** The body is one byte, which is 1 if the connection has passed through a cluster's follower. */
    static final int ACCEPTED = 2;

    /** A later attempt may succeed. The body is the reason. */
    static final int UNAVAILABLE = 3;

    /** The login is not valid at the target. The body is the reason. */
    static final int REFUSED = 4;

    /** Output for a transport that {@linkplain TransportConnection#preservesFrames preserves frames}. */
    static final int OUTPUT = 5;

    /** Like {@link #OUTPUT}, but the protocol's frame continues. */
    static final int PARTIAL_OUTPUT = 6;

    /** Like {@link #PARTIAL_OUTPUT}, for a frame that is valid UTF-8. */
    static final int PARTIAL_TEXT = 7;

    static final int MAX_REQUEST_BYTES = 256 << 10;

    private static final int PREFIX_BYTES = 5;

    /** @param body valid only while input is processed */
    record Frame(int type, ByteBuf body) {}

    private HandoverFrames() {}

    static void write(TransportConnection to, int type, byte[] body) {
        write(to, type, Unpooled.wrappedBuffer(body));
    }

    static void write(TransportConnection to, int type, ByteBuf body) {
        to.out().writeByte(type).writeInt(body.readableBytes()).writeBytes(body);
    }

    /**
     * Returns null, and consumes nothing, if the frame is incomplete.
     *
     * @throws IllegalArgumentException if the body exceeds {@code maxBytes}
     */
    static @Nullable Frame read(ByteBuf in, int maxBytes) {
        if (in.readableBytes() < PREFIX_BYTES) {
            return null;
        }
        long length = in.getUnsignedInt(in.readerIndex() + 1);
        if (length > maxBytes) {
            throw new IllegalArgumentException("a frame exceeds " + maxBytes + " bytes");
        }
        return in.readableBytes() < PREFIX_BYTES + length ? null : new Frame(in.readByte(), RelayHeader.readField(in));
    }

    /** Passes one frame of output to the client, or returns false if it is incomplete. */
    static boolean copyOutput(ByteBuf in, TransportConnection client) {
        Frame frame = read(in, Integer.MAX_VALUE);
        if (frame != null) {
            client.out().writeBytes(frame.body());
            client.setFrameIncomplete(frame.type() != OUTPUT, frame.type() == PARTIAL_TEXT);
        }
        return frame != null;
    }
}
