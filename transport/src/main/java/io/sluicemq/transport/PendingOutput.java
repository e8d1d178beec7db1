package io.sluicemq.transport;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.util.ReferenceCountUtil;
import io.sluicemq.api.transport.ChunkedOutput;
import io.sluicemq.base.LoopOwned;
import java.util.ArrayDeque;

/** The buffers and chunked output that a connection has not yet passed to its channel, in order. */
@LoopOwned
final class PendingOutput {

    private final ArrayDeque<Object> items = new ArrayDeque<>(0);
    private long bytes;
    /** The bytes already taken from the first item, if it is chunked output. */
    private long position;

    boolean isEmpty() {
        return items.isEmpty();
    }

    long bytes() {
        return bytes;
    }

    /** Takes ownership of the buffer. */
    void add(ByteBuf buffer) {
        items.addLast(buffer);
        bytes += buffer.readableBytes();
    }

    void add(ChunkedOutput output) {
        items.addLast(output);
        bytes += output.length();
    }

    /** Removes the first buffer, or the next chunk of the first chunked output. The caller owns the result. */
    ByteBuf poll(ByteBufAllocator allocator, int chunkBytes) {
        ByteBuf next = items.getFirst() instanceof ChunkedOutput output
                ? nextChunk(output, allocator, chunkBytes)
                : (ByteBuf) items.removeFirst();
        bytes -= next.readableBytes();
        return next;
    }

    private ByteBuf nextChunk(ChunkedOutput output, ByteBufAllocator allocator, int chunkBytes) {
        int length = (int) Math.min(chunkBytes, output.length() - position);
        ByteBuf chunk = allocator.directBuffer(length, length);
        try {
            output.copy(position, chunk.nioBuffer(0, length));
        } catch (RuntimeException | Error e) {
            chunk.release();
            throw e;
        }
        position += length;
        if (position == output.length()) {
            items.removeFirst();
            position = 0;
        }
        return chunk.writerIndex(length);
    }

    void release() {
        items.forEach(ReferenceCountUtil::release);
        items.clear();
        bytes = 0;
        position = 0;
    }
}
