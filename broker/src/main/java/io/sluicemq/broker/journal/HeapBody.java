package io.sluicemq.broker.journal;

import io.sluicemq.api.message.ChunkedBody;
import java.nio.ByteBuffer;
import java.util.List;

/**
 * The body of a broker that cannot write chunk records. A message record contains it like an ordinary body, and the garbage
 * collector frees it, so references need no counting.
 */
public final class HeapBody implements ChunkedBody {

    private final List<byte[]> pages;
    private final int length;

    /** @param pages of equal size, of which the last may be shorter or partly used */
    public HeapBody(List<byte[]> pages, int length) {
        this.pages = pages;
        this.length = length;
    }

    /** Returns 1 to {@code maxBytes} bytes from the offset on. */
    public ByteBuffer slice(int offset, int maxBytes) {
        int pageBytes = pages.getFirst().length;
        int from = offset % pageBytes;
        int bytes = Math.min(maxBytes, Math.min(pageBytes - from, length - offset));
        return ByteBuffer.wrap(pages.get(offset / pageBytes), from, bytes).slice();
    }

    void writeTo(ByteBuffer target) {
        for (int start = target.position(); target.position() - start < length;) {
            target.put(slice(target.position() - start, length));
        }
    }

    @Override
    public int length() {
        return length;
    }

    @Override
    public int heapBytes() {
        return length;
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
