package io.sluicemq.broker.journal.body;

import io.sluicemq.base.LogRateLimiter;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.journal.BrokerJournal;
import io.sluicemq.broker.journal.JournalReadScheduler;
import io.sluicemq.broker.resource.memory.LoopMemoryTracker;
import java.nio.ByteBuffer;
import java.util.LinkedHashSet;
import java.util.SequencedSet;
import java.util.concurrent.TimeUnit;

/**
 * Bounds the memory of one loop's chunk readers. When the bytes that
 * have been read exceed the limit, the readers that were served longest ago lose theirs and read them again later. A
 * stalled consumer therefore delays nobody.
 */
@LoopOwned
final class ChunkReadScheduler {

    private static final int COPY_BUFFER_BYTES = 64 << 10;

    private final Loop loop;
    private final BrokerJournal journal;
    private final JournalReadScheduler reads;
    private final LogRateLimiter failures = new LogRateLimiter(TimeUnit.SECONDS.toNanos(60));
    private final LoopMemoryTracker memory;
    private final SequencedSet<JournalChunkReader> buffering = new LinkedHashSet<>();
    private final ByteBuffer copyBuffer = ByteBuffer.allocate(COPY_BUFFER_BYTES);
    private long bufferedBytes;
    private boolean evictionScheduled;

    ChunkReadScheduler(Loop loop, BrokerJournal journal, JournalReadScheduler reads, LoopMemoryTracker memory) {
        this.loop = loop;
        this.journal = journal;
        this.reads = reads;
        this.memory = memory;
    }

    Loop loop() {
        return loop;
    }

    BrokerJournal journal() {
        return journal;
    }

    LogRateLimiter failures() {
        return failures;
    }

    /** Returns whether a reader may fetch more than the chunk that it needs now. */
    boolean allowsReadAhead() {
        return bufferedBytes < memory.maxChunkReadBytes() / 2;
    }

    /** Returns the buffer that all readers of this loop share, with space for at most {@code bytes}. */
    ByteBuffer copyBuffer(int bytes) {
        return copyBuffer.clear().limit(Math.min(bytes, COPY_BUFFER_BYTES));
    }

    JournalReadScheduler reads() {
        return reads;
    }

    /** Reports a change in the bytes that a reader holds, after which it holds {@code heldBytes}. */
    void onBuffered(JournalChunkReader reader, int deltaBytes, int heldBytes) {
        buffering.remove(reader);
        if (heldBytes > 0) {
            buffering.add(reader);
        }
        bufferedBytes += deltaBytes;
        if (bufferedBytes > memory.maxChunkReadBytes() && !evictionScheduled) {
            evictionScheduled = true;
            loop.execute(this::evict); // a reader that has just been served first gets a chance to use its bytes
        }
        memory.adjustLater(deltaBytes);
    }

    private void evict() {
        while (bufferedBytes > memory.maxChunkReadBytes() && buffering.size() > 1) {
            buffering.getFirst().dropBuffers();
        }
        evictionScheduled = false;
    }
}
