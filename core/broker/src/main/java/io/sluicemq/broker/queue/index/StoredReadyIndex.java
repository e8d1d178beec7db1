package io.sluicemq.broker.queue.index;

import static java.util.Objects.requireNonNull;

import io.sluicemq.base.LoopOwned;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The blocks of a {@link PagedIndex}, with ascending, disjoint ranges of sequence numbers. The entries at the head and the
 * tail, of the leaf that was loaded last and of the reads in flight stay in memory. So does a message that is requeued
 * into the range of a block, until that block is loaded. Blocks are loaded for this purpose if such messages would fill a leaf.
 */
@LoopOwned
final class StoredReadyIndex extends StoredIndex {

    private final PagedIndex index;
    private final PagedDeliveryCounts counts;
    /** The loaded leaves that have not changed, so that a scan stores them again without a write. */
    private final List<IndexBlock> unchanged = new ArrayList<>(0);
    private PagedIndex.@Nullable Range lastLoaded;
    private int lastLoadedEntries;
    private boolean merging;

    /** Where a pass that ran out of time continues, so that it does not visit the retained entries again. */
    private long resumeAt = Long.MIN_VALUE;

    StoredReadyIndex(PagedIndex index, IndexBlockStore store, PagedDeliveryCounts counts, Runnable onChanged) {
        super(store, onChanged);
        this.index = index;
        this.counts = counts;
    }

    /** Returns the first block that ends at or after a sequence number, or null. */
    @Nullable
    IndexBlock blockFrom(long sequence) {
        int slot = slotOf(sequence);
        return slot == blocks().size() ? null : blocks().get(slot);
    }

    private int slotOf(long sequence) {
        int low = 0;
        int high = blocks().size();
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (blocks().get(middle).lastSequence() < sequence) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }

    /** Returns the lowest sequence number from {@code sequence} on that a block covers, or {@link Long#MAX_VALUE}. */
    long firstFrom(long sequence) {
        return blockFrom(sequence) instanceof IndexBlock block
                ? Math.max(sequence, block.firstSequence())
                : Long.MAX_VALUE;
    }

    /** Call when an entry in memory is added or removed. */
    void onModified(long sequence) {
        if (!unchanged.isEmpty()) {
            releaseLoaded(each -> each.firstSequence() <= sequence && sequence <= each.lastSequence());
        }
    }

    @Override
    void releaseLoaded(Predicate<IndexBlock> selected) {
        for (int i = unchanged.size() - 1; i >= 0; i--) {
            if (selected.test(unchanged.get(i))) {
                store().release(unchanged.remove(i));
            }
        }
    }

    @Override
    void onLoaded(IndexBlock leaf, List<IndexEntry> entries, boolean moved) {
        boolean hasCurrentCounts = counts.load(entries);
        // With an expiry time that is too early, expiry would load the leaf again and again.
        boolean reusable = !moved && hasCurrentCounts && index.firstInMemory(leaf.firstSequence()) > leaf.lastSequence()
                && entries.stream().anyMatch(each -> each.expiresAtMillis() == leaf.earliestMillis());
        index.insertAll(entries);
        lastLoaded = new PagedIndex.Range(leaf.firstSequence(), leaf.lastSequence());
        lastLoadedEntries = entries.size();
        if (reusable) {
            unchanged.add(leaf);
        } else {
            store().release(leaf);
        }
    }

    @Override
    void storeEntries() {
        int leafEntries = store().leafEntries();
        List<PagedIndex.Range> kept = new ArrayList<>(index.holds());
        List<IndexEntry> head = index.collect(Long.MIN_VALUE, firstFrom(Long.MIN_VALUE) - 1, leafEntries);
        if (!head.isEmpty()) {
            kept.add(new PagedIndex.Range(Long.MIN_VALUE, head.getLast().sequence()));
        }
        if (lastLoaded != null && hasMoreThan(lastLoaded, lastLoadedEntries + 2 * leafEntries)) {
            lastLoaded = null; // its range has a gap, into which any number of messages can be requeued
        }
        if (lastLoaded != null) {
            kept.add(lastLoaded);
        }
        int unloaded = 0;
        for (IndexBlock each : List.copyOf(unchanged)) {
            if (firstKept(kept, each.firstSequence()).first() <= each.lastSequence()) {
                kept.add(new PagedIndex.Range(each.firstSequence(), each.lastSequence()));
            } else if (unloaded++ > 1 && !store().jobs().hasTime()) {
                scheduleStore();
                return;
            } else {
                unload(each);
            }
        }
        writeLeaves(kept, leafEntries);
        index.onTrimmed(leafEntries);
    }

    private boolean hasMoreThan(PagedIndex.Range range, int entries) {
        return index.collect(range.first(), range.last(), entries + 1).size() > entries;
    }

    private void unload(IndexBlock leaf) {
        unchanged.remove(leaf);
        List<IndexEntry> entries = index.collect(leaf.firstSequence(), leaf.lastSequence(), Integer.MAX_VALUE);
        if (index.storable(entries).size() == entries.size()) {
            replaceEntries(entries, leaf);
        } else {
            store().release(leaf);
        }
    }

    private void writeLeaves(List<PagedIndex.Range> kept, int leafEntries) {
        int written = 0;
        long last;
        long first = index.firstUnpinned(resumeAt);
        resumeAt = Long.MIN_VALUE;
        for (long from = first; from != Long.MAX_VALUE;
                from = index.firstUnpinned(last + 1)) {
            PagedIndex.Range nextKept = firstKept(kept, from);
            long nextStored = firstFrom(from);
            if (nextKept.first() <= from || nextStored == from) {
                last = nextStored == from ? requireNonNull(blockFrom(from)).lastSequence() : nextKept.last();
                continue;
            }
            if ((written > 0 || (index.hasRetention() && from > first)) && !store().jobs().hasTime()) {
                resumeAt = index.hasRetention() ? from : Long.MIN_VALUE;
                scheduleStore();
                return;
            }
            // No leaf fits before this entry. A mixed backlog has millions of such short runs, which every pass would collect.
            last = index.lastPinned(from, Math.min(from + leafEntries, nextStored));
            if (last >= from) {
                continue;
            }
            List<IndexEntry> entries = index.collect(from, Math.min(nextKept.first(), nextStored) - 1, leafEntries);
            last = entries.getLast().sequence();
            // Entries before a block cannot be joined by new ones, so they do not wait for a full leaf.
            if (entries.size() == leafEntries
                    || (nextStored != Long.MAX_VALUE && index.firstInMemory(last + 1) >= nextStored)) {
                entries = index.storable(entries);
                if (entries.isEmpty()) {
                    continue;
                }
                IndexBlock leaf = writeLeaf(counts.addTo(entries));
                if (leaf == null) {
                    return;
                }
                replaceEntries(entries, leaf);
                written += entries.size();
            }
        }
        mergeRequeued(leafEntries);
    }

    /** Loads a leaf into whose range messages were requeued, so that the next store includes them. */
    private void mergeRequeued(int leafEntries) {
        int requeued = 0;
        for (int i = 0; i < blocks().size() && requeued < leafEntries; i++) {
            requeued += requeuedInto(blocks().get(i), leafEntries);
        }
        if (requeued >= leafEntries && !merging) {
            merging = true;
            loadLeaf(each -> requeuedInto(each, leafEntries) > 0, succeeded -> {
                merging = false;
                if (succeeded) {
                    scheduleStore();
                }
            });
        }
    }

    /** Retained entries do not count, because they would stay in memory after any number of loads. */
    private int requeuedInto(IndexBlock block, int max) {
        return index.storable(index.collect(block.firstSequence(), block.lastSequence(), max)).size();
    }

    /** Returns the range that starts first among those that end at or after a sequence number. */
    private static PagedIndex.Range firstKept(List<PagedIndex.Range> kept, long from) {
        PagedIndex.Range first = new PagedIndex.Range(Long.MAX_VALUE, Long.MAX_VALUE);
        for (PagedIndex.Range each : kept) {
            first = each.last() >= from && each.first() < first.first() ? each : first;
        }
        return first;
    }

    private void replaceEntries(List<IndexEntry> entries, IndexBlock leaf) {
        if (entries.size() != leaf.totals().entries()) {
            throw new IllegalStateException(entries.size() + " index entries do not match " + leaf);
        }
        for (IndexEntry each : entries) {
            index.remove(each.sequence(), (_, _, _, _, _, _) -> {});
            counts.remove(each.location());
        }
        insertBlock(slotOf(leaf.firstSequence()), leaf);
    }

    @Override
    boolean areAdjacent(IndexBlock left, IndexBlock right) {
        return index.firstInMemory(left.lastSequence() + 1) >= right.firstSequence();
    }

    @Override
    int compare(long millis, long sequence, long otherMillis, long otherSequence) {
        return Long.compare(sequence, otherSequence);
    }
}
