package io.sluicemq.transport;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;

/** Combines unconsumed input with newly read bytes, with minimal copying. */
final class InputCumulator {

    /** A buffer more than this many times larger than its content is replaced. */
    private static final int TRIM_FACTOR = 2;

    private InputCumulator() {}

    /**
     * Concatenates two buffers and takes ownership of both. A small tail is copied into the headroom of {@code in};
     * otherwise {@code in} is appended to the tail.
     */
    static ByteBuf join(ByteBuf tail, ByteBuf in) {
        int length = tail.readableBytes();
        int headroom = in.readerIndex();
        if (length <= headroom) {
            in.setBytes(headroom - length, tail, tail.readerIndex(), length);
            in.readerIndex(headroom - length);
            tail.release();
            return in;
        }
        if (tail.writableBytes() < in.readableBytes()) {
            tail.discardReadBytes();
        }
        tail.writeBytes(in);
        in.release();
        return tail;
    }

    /** Moves the bytes to a smaller buffer if {@code tail} is oversized. Takes ownership of {@code tail}. */
    static ByteBuf trim(ByteBuf tail, ByteBufAllocator allocator) {
        int length = tail.readableBytes();
        if (tail.capacity() / TRIM_FACTOR <= length) {
            return tail;
        }
        ByteBuf small = allocator.directBuffer(length).writeBytes(tail);
        tail.release();
        return small;
    }
}
