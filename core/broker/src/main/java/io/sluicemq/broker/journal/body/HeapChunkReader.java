package io.sluicemq.broker.journal.body;

import io.sluicemq.api.message.BodyReader;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.journal.HeapBody;
import java.nio.ByteBuffer;
import java.util.Objects;

/** Reads a body on the heap, without ever waiting. */
@LoopOwned
final class HeapChunkReader implements BodyReader {

    private final HeapBody body;
    private int offset;

    HeapChunkReader(HeapBody body) {
        this.body = body;
    }

    @Override
    public ByteBuffer read(int maxBytes) {
        if (remaining() == 0) {
            throw new IllegalStateException("the body has been read completely");
        }
        ByteBuffer piece = body.slice(offset, maxBytes);
        offset += piece.remaining();
        return piece;
    }

    @Override
    public int remaining() {
        return body.length() - offset;
    }

    @Override
    public void seek(int to) {
        offset = Objects.checkIndex(to, body.length() + 1);
    }

    @Override
    public void close() {
        // The garbage collector frees the body.
    }
}
