package io.sluicemq.broker.feature.move;

import io.sluicemq.broker.checkpoint.CheckpointChunks;
import io.sluicemq.broker.eventloop.LoopStorage;
import io.sluicemq.store.JournalReadCallback;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/** Copies the records of one read to the heap. */
record RecordCollector(boolean isMirrored, List<ByteBuffer> records,
        BiConsumer<List<ByteBuffer>, @Nullable IOException> handler) implements JournalReadCallback {

    /**
     * @param reader takes turns with the queues of the virtual host
     * @param handler receives the first of the records, and the failure that has ended the read, if any
     */
    static void read(LoopStorage storage, String virtualHost, Object reader, long[] positions, boolean mirrored,
            BiConsumer<List<ByteBuffer>, @Nullable IOException> handler) {
        storage.reads().read(virtualHost, reader, positions, positions.length, 0,
                new RecordCollector(mirrored, new ArrayList<>(), handler));
    }

    @Override
    public void onRecord(long position, int type, ByteBuffer payload) {
        records.add(CheckpointChunks.chunk(payload.remaining()).put(payload).flip());
    }

    @Override
    public void onComplete(int count, @Nullable IOException failure) {
        handler.accept(records, failure);
    }
}
