package io.sluicemq.broker.journal;

import io.sluicemq.api.message.ChunkedBody;
import java.nio.ByteBuffer;

/** The result of a conversion that the journal could not store, or an empty body. References need no counting. */
public final class HeapBody implements ChunkedBody {

    private final byte[] bytes;

    public HeapBody(byte[] bytes) {
        this.bytes = bytes;
    }

    /** Returns up to {@code maxBytes} bytes from the offset on. */
    public ByteBuffer slice(int offset, int maxBytes) {
        return ByteBuffer.wrap(bytes, offset, Math.min(maxBytes, bytes.length - offset)).slice();
    }

    void writeTo(ByteBuffer target) {
        target.put(bytes);
    }

    @Override
    public int length() {
        return bytes.length;
    }

    @Override
    public int heapBytes() {
        return bytes.length;
    }

    @Override
    public boolean retain() {
        return true;
    }

    @Override
    public void release() {
        // Nothing is counted.
    }
}
