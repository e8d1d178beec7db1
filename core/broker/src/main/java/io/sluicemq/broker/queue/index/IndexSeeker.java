package io.sluicemq.broker.queue.index;

import io.sluicemq.api.message.Message;
import io.sluicemq.base.LoopOwned;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Finds the entries of a {@link PagedIndex} by sequence number and by time. Unlike a load, a seek leaves the index
 * unchanged, so readers at many offsets cause no writes. Blocks are immutable, so the cached ones never become invalid.
 */
@LoopOwned
public final class IndexSeeker {
    /**
     * Consecutive entries. Their records may have been moved or released during the seek.
     *
     * @param unreadable the block at which the seek failed, or null
     */
    public record Result(long[] sequences, long[] positions, long sizeBytes, @Nullable IndexBlock unreadable) {}

    /** Asks for the entries from a sequence number and a time on. The limits allow at least one entry. */
    public record Request(long fromSequence, long fromMillis, int maxEntries, long maxBytes) {
        boolean reaches(IndexBlock block) {
            return block.lastSequence() >= fromSequence && block.latestMillis() >= fromMillis;
        }
    }

    /** The contents of a block, in less than half the memory of {@link BlockContents}. */
    private record Columns(List<IndexBlock> blocks, long[] sequences, long[] positions, long[] millis, int[] sizes) {
        private static final int ENTRY_BYTES = 3 * Long.BYTES + Integer.BYTES;

        static Columns of(List<IndexBlock> blocks, List<IndexEntry> entries) {
            int count = entries.size();
            Columns columns = new Columns(blocks, new long[count], new long[count], new long[count], new int[count]);
            for (int i = 0; i < count; i++) {
                IndexEntry each = entries.get(i);
                columns.sequences[i] = each.sequence();
                columns.positions[i] = each.position();
                columns.millis[i] = each.expiresAtMillis();
                columns.sizes[i] = each.headerBytes() + each.bodyBytes() + Message.OVERHEAD_BYTES;
            }
            return columns;
        }

        long heapBytes() {
            return (2L + blocks.size()) * IndexBlock.HEAP_BYTES + (long) ENTRY_BYTES * sizes.length;
        }

        Result select(Request request) {
            int found = Arrays.binarySearch(sequences, request.fromSequence);
            int from = found < 0 ? -found - 1 : found;
            while (from < sizes.length && millis[from] < request.fromMillis) {
                from++;
            }
            int to = from;
            long bytes = 0;
            while (to < sizes.length
                    && (to == from || (to - from < request.maxEntries && bytes + sizes[to] <= request.maxBytes))) {
                bytes += sizes[to++];
            }
            return new Result(Arrays.copyOfRange(sequences, from, to), Arrays.copyOfRange(positions, from, to), bytes,
                    null);
        }
    }

    /** By the position of the block, least recently used first. */
    private final SequencedMap<Long, Columns> cache = new LinkedHashMap<>(0, 0.75f, true);

    private long cacheBytes;

    /** Passes the result to the listener, at once if no block must be read. {@link #trimCache} must follow. */
    public void seek(PagedIndex index, Request request, Consumer<Result> listener) {
        long inMemory = index.firstInMemory(request.fromSequence, request.fromMillis);
        long end = Long.MAX_VALUE;
        if (index.stored() instanceof StoredIndex stored && stored.find(request::reaches) instanceof IndexBlock block) {
            if (block.firstSequence() < inMemory) {
                open(stored.store(), block, request, listener);
                return;
            }
            end = block.firstSequence();
        }
        List<IndexEntry> entries =
                inMemory == Long.MAX_VALUE ? List.of() : index.collect(inMemory, end, request.maxEntries);
        listener.accept(Columns.of(List.of(), entries).select(request));
    }

    private void open(IndexBlockStore store, IndexBlock block, Request request, Consumer<Result> listener) {
        if (cache.get(block.position()) instanceof Columns cached) {
            descend(store, cached, request, listener);
            return;
        }
        store.read(block, contents -> {
            Columns read = Columns.of(contents.blocks(), contents.entries());
            cacheBytes += cache.put(block.position(), read) == null ? read.heapBytes() : 0;
            descend(store, read, request, listener);
        }, _ -> listener.accept(new Result(new long[0], new long[0], 0, block)));
    }

    private void descend(IndexBlockStore store, Columns contents, Request request, Consumer<Result> listener) {
        for (IndexBlock child : contents.blocks) {
            if (request.reaches(child)) {
                open(store, child, request, listener);
                return;
            }
        }
        listener.accept(contents.select(request));
    }

    /** Evicts blocks until the cache has at most this heap size, and returns its size. */
    public long trimCache(long maxBytes) {
        while (cacheBytes > maxBytes) {
            cacheBytes -= cache.pollFirstEntry().getValue().heapBytes();
        }
        return cacheBytes;
    }
}
