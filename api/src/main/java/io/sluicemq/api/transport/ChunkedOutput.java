package io.sluicemq.api.transport;

import java.nio.ByteBuffer;

/** Output encoded on demand on the connection's event loop, so that a slow peer needs no buffered copy. */
public interface ChunkedOutput {

    /** Returns the total length in bytes. */
    long length();

    /** Copies as many bytes as fit, starting at {@code position}. A given position always yields the same bytes. */
    void copy(long position, ByteBuffer target);
}
