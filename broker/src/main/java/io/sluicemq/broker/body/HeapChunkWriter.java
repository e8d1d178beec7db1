package io.sluicemq.broker.body;

import io.sluicemq.api.message.BodyStore;
import io.sluicemq.api.message.ChunkedBody;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.journal.HeapBody;
import io.sluicemq.broker.memory.MemoryBudget;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Collects a body on the heap. It fails instead of waiting for memory, because writers that wait for each other's memory
 * would deadlock.
 */
@LoopOwned
final class HeapChunkWriter extends ChunkWriter {

    private static final int PAGE_BYTES = 32 << 10;

    /** A body that arrives alone may exceed the memory budget up to this size. */
    private static final long MAX_SINGLE_BYTES =
            Math.min(BodyStore.MAX_HEAP_BYTES, Runtime.getRuntime().maxMemory() / 100 * 45);

    private final List<byte[]> pages = new ArrayList<>();
    private ByteBuffer page = ByteBuffer.allocate(0);

    HeapChunkWriter(LoopBodyStore store, Listener listener) {
        super(store, listener);
    }

    @Override
    @Nullable
    String refusal(long bytes) {
        MemoryBudget budget = store.memory.budget();
        long others = budget.partialBodyBytes().sum() - length();
        long max = others == 0 ? MAX_SINGLE_BYTES : Math.min(MAX_SINGLE_BYTES, budget.limits().partialHeapBodyBytes());
        return others + bytes <= max
                ? null
                : "the broker keeps bodies in memory, and those that are arriving exceed " + max + " bytes";
    }

    @Override
    boolean append(ByteBuffer piece) {
        while (piece.hasRemaining()) {
            if (!page.hasRemaining()) {
                page = ByteBuffer.allocate(PAGE_BYTES);
                pages.add(page.array());
            }
            int bytes = Math.min(piece.remaining(), page.remaining());
            page.put(piece.slice(piece.position(), bytes));
            piece.position(piece.position() + bytes);
        }
        return true;
    }

    @Override
    public void flush() {
        // There is no journal to flush to.
    }

    @Override
    ChunkedBody complete() {
        if (page.hasRemaining()) {
            pages.set(pages.size() - 1, Arrays.copyOf(page.array(), page.position()));
        }
        return new HeapBody(List.copyOf(pages), length());
    }

    @Override
    void discard() {
        pages.clear();
        page = ByteBuffer.allocate(0);
    }
}
