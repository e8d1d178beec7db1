package io.sluicemq.broker.queue.index;

import java.util.List;
import java.util.function.Consumer;

/**
 * The totals of the entries after a time, in an index whose times never decrease.
 *
 * @param contentBytes the size of the headers and bodies
 * @param oldestMillis the lowest time among them; {@link Long#MAX_VALUE} if there are none
 */
public record RecentEntries(long count, long contentBytes, long oldestMillis) {

    public static final RecentEntries NONE = new RecentEntries(0, 0, Long.MAX_VALUE);

    public RecentEntries plus(RecentEntries other) {
        return new RecentEntries(count + other.count, contentBytes + other.contentBytes,
                Math.min(oldestMillis, other.oldestMillis));
    }

    /**
     * Counts the entries that the index has now. Reads one block for each level of the tree, and counts all entries of a
     * block that cannot be read. The listener runs at once if no block must be read.
     */
    public static void count(PagedIndex index, long afterMillis, Consumer<RecentEntries> listener) {
        RecentEntries[] inMemory = {NONE};
        index.forEach((_, _, headerBytes, bodyBytes, millis, _) -> {
            if (millis > afterMillis) {
                inMemory[0] = inMemory[0].plus(new RecentEntries(1, (long) headerBytes + bodyBytes, millis));
            }
        });
        if (index.stored() instanceof StoredIndex stored) {
            inMemory[0].addBlocks(stored.store(), stored.references(), afterMillis, listener);
        } else {
            listener.accept(inMemory[0]);
        }
    }

    private static RecentEntries of(IndexBlock block) {
        IndexBlock.Totals totals = block.totals();
        return new RecentEntries(totals.entries(), totals.headerBytes() + totals.bodyBytes(), block.earliestMillis());
    }

    private void addBlocks(IndexBlockStore store, List<IndexBlock> blocks, long afterMillis,
            Consumer<RecentEntries> listener) {
        List<IndexBlock> recent = blocks.stream().filter(each -> each.latestMillis() > afterMillis).toList();
        RecentEntries later = recent.stream().skip(1).map(RecentEntries::of).reduce(this, RecentEntries::plus);
        if (recent.isEmpty()) {
            listener.accept(this);
        } else if (recent.getFirst().earliestMillis() > afterMillis) {
            listener.accept(later.plus(of(recent.getFirst())));
        } else {
            store.read(recent.getFirst(),
                    contents -> later.addEntries(contents.entries(), afterMillis)
                            .addBlocks(store, contents.blocks(), afterMillis, listener),
                    _ -> listener.accept(later.plus(of(recent.getFirst()))));
        }
    }

    private RecentEntries addEntries(List<IndexEntry> entries, long afterMillis) {
        return entries.stream().filter(each -> each.expiresAtMillis() > afterMillis)
                .map(each -> new RecentEntries(1, (long) each.headerBytes() + each.bodyBytes(), each.expiresAtMillis()))
                .reduce(this, RecentEntries::plus);
    }
}
