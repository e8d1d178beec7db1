package io.sluicemq.broker.journal;

import io.sluicemq.api.message.ChunkedBody;
import io.sluicemq.store.ChunkSequence;

/** A body whose chunks are journal records. Two instances are equal if they share their chunks. */
public record JournalBody(ChunkSequence sequence, int length) implements ChunkedBody {

    @Override
    public int heapBytes() {
        return 0;
    }

    @Override
    public boolean retain() {
        return sequence.retain();
    }

    @Override
    public void release() {
        sequence.release();
    }
}
