package io.sluicemq.shard.control;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.netty.buffer.ByteBuf;
import org.jspecify.annotations.Nullable;

/**
 * A frame of a control connection. On the wire it is the type (1 byte), the ID (8), the length of the text (4), the
 * length of the body (4), the text in UTF-8 and the body.
 *
 * @param id relates a response to its request
 */
@SuppressWarnings("ArrayRecordComponent") // frames are never compared
record ControlFrame(Type type, long id, String text, byte[] body) {

    static final int HEADER_BYTES = 17;
    static final byte[] EMPTY = new byte[0];

    /** The position is the code on the wire. */
    enum Type {
        /** The body is for the {@link ShardMesh.Verifier}. */
        HELLO,
        /** The sender has accepted the hello. */
        READY,
        /** The text is the reason. */
        CLOSE,
        HEARTBEAT,
        /** The text is the service. */
        REQUEST,
        RESPONSE,
        /** The text is the reason for which the request failed. */
        FAILURE
    }

    static ControlFrame of(Type type, byte[] body) {
        return new ControlFrame(type, 0, "", body);
    }

    /** Returns the estimated heap size. */
    long bytes() {
        return 256L + text.length() + body.length;
    }

    /** Writes everything except the body. */
    @SuppressWarnings("EnumOrdinal")
    void writeHead(ByteBuf out) {
        byte[] encoded = text.getBytes(UTF_8);
        out.writeByte(type.ordinal()).writeLong(id).writeInt(encoded.length).writeInt(body.length).writeBytes(encoded);
    }

    /**
     * Reads everything except the body, which the caller must fill.
     *
     * @return null if {@code in} is too short; nothing is consumed then
     * @throws IllegalArgumentException if the type is unknown, or the text or the body exceeds {@code maxBytes}
     */
    static @Nullable ControlFrame readHead(ByteBuf in, int maxBytes) {
        int start = in.readerIndex();
        if (!in.isReadable()) {
            return null;
        }
        int type = in.getUnsignedByte(start);
        if (type >= Type.values().length) {
            throw new IllegalArgumentException("unknown frame type " + type);
        }
        if (in.readableBytes() < HEADER_BYTES) {
            return null;
        }
        long textBytes = in.getUnsignedInt(start + 9);
        long bodyBytes = in.getUnsignedInt(start + 13);
        if (Math.max(textBytes, bodyBytes) > maxBytes) {
            throw new IllegalArgumentException("a frame exceeds " + maxBytes + " bytes");
        }
        if (in.readableBytes() < HEADER_BYTES + textBytes) {
            return null;
        }
        String text = in.skipBytes(HEADER_BYTES).readCharSequence((int) textBytes, UTF_8).toString();
        return new ControlFrame(Type.values()[type], in.getLong(start + 1), text, new byte[(int) bodyBytes]);
    }
}
