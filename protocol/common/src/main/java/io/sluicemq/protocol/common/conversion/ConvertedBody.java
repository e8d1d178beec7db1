package io.sluicemq.protocol.common.conversion;

import io.sluicemq.api.message.BodyReader;
import io.sluicemq.api.message.BodyStore;
import io.sluicemq.api.message.ChunkedBody;

/**
 * One delivery's reference to a converted body, which other deliveries may share. It is not counted with {@link #retain}:
 * it ends when its reader is closed or, if it was never opened, with {@link #discard}. One loop uses it at a time.
 */
public final class ConvertedBody implements ChunkedBody {

    private final ChunkedBody chunks;
    private final int offset;
    private final Runnable release;
    private boolean opened;

    ConvertedBody(ChunkedBody chunks, int offset, Runnable release) {
        this.chunks = chunks;
        this.offset = offset;
        this.release = release;
    }

    /** Starts the only reader. Call {@link #release} after closing it. */
    public BodyReader open(BodyStore store, BodyReader.Listener listener) {
        opened = true;
        BodyReader reader = store.openReader(chunks, listener);
        reader.seek(offset);
        return reader;
    }

    /** Returns the position at which its reader starts. */
    public int offset() {
        return offset;
    }

    public boolean isOpened() {
        return opened;
    }

    /** Ends the reference unless it has a reader. May be called repeatedly. */
    public void discard() {
        if (!opened) {
            release();
        }
    }

    @Override
    public int length() {
        return chunks.length() - offset;
    }

    @Override
    public int heapBytes() {
        return 0; // the conversion accounts for them
    }

    @Override
    public boolean retain() {
        return false;
    }

    @Override
    public void release() {
        release.run();
    }
}
