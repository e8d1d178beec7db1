package io.sluicemq.protocol.common.connection;

import io.sluicemq.api.transport.ChunkedOutput;
import java.nio.ByteBuffer;

/**
 * A large body that is split into frames on demand, so that a slow reader needs no copy. Each frame consists of a
 * prefix, a part of the body and a suffix. All prefixes have the same length, and so have all suffixes.
 */
public abstract class FramedBody implements ChunkedOutput {

    /** Smaller bodies are cheaper to copy into the output buffer. */
    public static final int MIN_BYTES = 256 * 1024;

    private final byte[] body;
    private final int from;
    private final int bodyLength;
    private final int chunkBytes;
    private final int overheadBytes;

    /**
     * Describes {@code body[from, from + bodyLength)}, which must not be empty.
     *
     * @param chunkBytes the maximum number of body bytes in a frame
     * @param overheadBytes the length of a prefix plus a suffix
     */
    protected FramedBody(byte[] body, int from, int bodyLength, int chunkBytes, int overheadBytes) {
        this.body = body;
        this.from = from;
        this.bodyLength = bodyLength;
        this.chunkBytes = chunkBytes;
        this.overheadBytes = overheadBytes;
    }

    /** Returns the bytes before a frame's {@code size} body bytes. */
    protected abstract byte[] prefix(int size, boolean first, boolean last);

    protected abstract byte[] suffix(boolean last);

    final byte[] body() {
        return body;
    }

    @Override
    public final long length() {
        return bodyLength + (long) Math.ceilDiv(bodyLength, chunkBytes) * overheadBytes;
    }

    @Override
    public final void copy(long position, ByteBuffer target) {
        long frameLength = (long) chunkBytes + overheadBytes;
        long skip = position % frameLength;
        long start = position / frameLength * chunkBytes;
        for (; start < bodyLength && target.hasRemaining(); start += chunkBytes) {
            int size = (int) Math.min(chunkBytes, bodyLength - start);
            boolean last = start + size == bodyLength;
            byte[] prefix = prefix(size, start == 0, last);
            byte[] suffix = suffix(last);
            skip = put(prefix, 0, prefix.length, skip, target);
            skip = put(body, from + (int) start, size, skip, target);
            skip = put(suffix, 0, suffix.length, skip, target);
        }
    }

    /** Returns the number of bytes that remain to be skipped. */
    private static long put(byte[] bytes, int offset, int length, long skip, ByteBuffer target) {
        int skipped = (int) Math.min(skip, length);
        target.put(bytes, offset + skipped, Math.min(length - skipped, target.remaining()));
        return skip - skipped;
    }
}
