package io.sluicemq.broker.flow.deadletter;

import io.sluicemq.api.message.BodyStore;
import io.sluicemq.api.message.Message;
import io.sluicemq.broker.eventloop.LoopStorage;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.journal.BrokerJournal;
import io.sluicemq.broker.journal.JournalBody;
import io.sluicemq.broker.resource.memory.LoopMemoryTracker;
import io.sluicemq.store.ChunkIndex;
import io.sluicemq.store.ChunkSequence;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Lets the dead letters of one message share its body, as those of a large message always do. The first of them stores
 * the body as chunks, to which the records of the others refer.
 */
record SharedBodies(LoopStorage storage, LoopMemoryTracker memory) {

    /** Each dead letter with chunks keeps a few hundred bytes on the heap, which a smaller body is not worth. */
    private static final int MIN_BODY_BYTES = 4 << 10;
    /** With two queues, the second is often a message history, which dead-letters nothing. */
    private static final int MIN_QUEUES = 3;
    private static final int MEMORY_DIVISOR = 16;

    /** Returns the dead letter or a copy with a shared body. The caller must release the body of the result. */
    Message share(SourceMessage source, Message deadLetter, List<QueueProxy> targets) {
        if (isWorthSharing(source, deadLetter) && targets.stream().anyMatch(each -> each.queue().isJournaled())
                && chunksOf(source) instanceof ChunkSequence chunks) {
            return deadLetter.withBody(new JournalBody(chunks, deadLetter.bodyBytes()),
                    Arrays.copyOf(deadLetter.body(), BodyStore.PREFIX_BYTES));
        }
        deadLetter.retainBody();
        return deadLetter;
    }

    private boolean isWorthSharing(SourceMessage source, Message deadLetter) {
        return deadLetter.bodyBytes() >= MIN_BODY_BYTES && deadLetter.chunks() == null
                && source.position() != BrokerJournal.NONE
                && source.portion() < deadLetter.bodyBytes() / (MIN_QUEUES - 1)
                && ChunkIndex.heapBytes(storage.journal().chunks().referenceCount(), 0)
                        < memory.budget().budgetBytes() / MEMORY_DIVISOR;
    }

    /** Returns the retained chunks, or null if the journal has no capacity for them now. */
    private @Nullable ChunkSequence chunksOf(SourceMessage source) {
        BrokerJournal journal = storage.journal();
        long position = source.queue().persistence().deadLetterPosition(source.position());
        if (journal.chunks().retainCopyOf(position) instanceof ChunkSequence existing) {
            return existing;
        }
        byte[] body = source.message().body();
        ChunkSequence chunks = null;
        for (int offset = 0; offset < body.length; offset += journal.maxChunkBytes()) {
            int bytes = Math.min(journal.maxChunkBytes(), body.length - offset);
            ChunkSequence longer =
                    journal.appendChunk(chunks, ByteBuffer.wrap(body, offset, bytes), ByteBuffer.allocate(0));
            if (longer == null) {
                if (chunks != null) {
                    chunks.release();
                }
                return null;
            }
            int added = chunks == null ? 1 : 0;
            storage.bodies().onIndexChanged(added, bytes, ChunkIndex.heapBytes(added, 1));
            chunks = longer;
        }
        if (chunks != null) {
            journal.chunks().registerCopy(position, chunks);
        }
        return chunks;
    }
}
