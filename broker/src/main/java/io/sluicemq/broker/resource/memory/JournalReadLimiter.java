package io.sluicemq.broker.resource.memory;

import io.sluicemq.base.LoopOwned;
import java.util.ArrayDeque;

/**
 * Reserves message memory for one loop's journal reads before they start. Reads start in request order while their
 * total fits into a share of the budget; a larger read runs alone.
 *
 * <p>A read waits only for other reads and never for a client, because consumers need reads in order to free memory.
 */
@LoopOwned
public final class JournalReadLimiter {

    private record PendingRead(long bytes, Runnable start) {}

    private final LoopMemoryTracker memory;
    private final ArrayDeque<PendingRead> waiting = new ArrayDeque<>();
    private long reservedBytes;

    JournalReadLimiter(LoopMemoryTracker memory) {
        this.memory = memory;
    }

    /** Runs {@code start} once the bytes are reserved, possibly at once. {@link #release} must follow. */
    public void reserve(long bytes, Runnable start) {
        waiting.add(new PendingRead(bytes, start));
        startReads();
    }

    /** Ends a reservation; the reader then charges the messages that it keeps. */
    public void release(long bytes) {
        reservedBytes -= bytes;
        memory.release(bytes);
        startReads();
    }

    private void startReads() {
        long maxBytes = memory.budget().perLoop(memory.budget().limits().journalReadBytes());
        while (!waiting.isEmpty() && (reservedBytes == 0 || reservedBytes + waiting.peek().bytes <= maxBytes)) {
            PendingRead next = waiting.poll();
            reservedBytes += next.bytes;
            memory.charge(next.bytes);
            next.start.run();
        }
    }
}
