package io.sluicemq.broker.queue.index;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.TouchedEntries;
import io.sluicemq.broker.queue.entry.QueueEntry;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A queue's scheduled messages, ordered by due time and arrival. When too many entries are in memory, the later ones are
 * stored as sorted leaves. The ranges of leaves may overlap, so a leaf is loaded as soon as its first message is the next
 * one. If that fills the memory again, the entries are stored in leaves with narrower ranges, as in an external merge sort.
 */
@LoopOwned
public final class ScheduledIndex extends StoredIndex {

    private static final int MIN_LEAF_ENTRIES = 16;
    /** Small leaves let this many overlapping ones be loaded at once. */
    private static final int LEAVES_IN_MEMORY = 256;

    private final Consumer<ScheduledMessage> onLoaded;
    private NavigableSet<ScheduledMessage> inMemory = new TreeSet<>();
    /** The key of the latest search. The entries that follow it stay in memory, like those at the head. */
    private ScheduledMessage sought = ScheduledMessage.BEFORE_ALL;
    /** The fewest entries that have been in memory since some were last stored. */
    private int lowWaterMark;

    /** @param onLoaded completes an entry that has been loaded */
    public ScheduledIndex(IndexBlockStore store, Runnable onChanged, Consumer<ScheduledMessage> onLoaded) {
        super(store, onChanged);
        this.onLoaded = onLoaded;
    }

    public int size() {
        return inMemory.size() + (int) totals().entries();
    }

    /** Returns a view of the entries in memory. An entry that is stored becomes another object when it is loaded. */
    public Collection<ScheduledMessage> inMemory() {
        return Collections.unmodifiableCollection(inMemory);
    }

    /** Removes and returns the entries in memory, in constant time. */
    public Collection<ScheduledMessage> takeInMemory() {
        Collection<ScheduledMessage> all = inMemory;
        inMemory = new TreeSet<>();
        return all;
    }

    public void add(ScheduledMessage entry) {
        TouchedEntries.add(1);
        if (!inMemory.add(entry)) {
            throw new IllegalStateException("two scheduled messages have the arrival order " + entry.arrivalOrder());
        }
    }

    public void remove(ScheduledMessage entry) {
        TouchedEntries.add(1);
        inMemory.remove(entry);
        lowWaterMark = Math.min(lowWaterMark, inMemory.size());
    }

    /** Returns a lower bound on the first due time, or {@link QueueEntry#NEVER}. */
    public long firstDueMillis() {
        return Math.min(inMemory.isEmpty() ? QueueEntry.NEVER : inMemory.first().dueAtMillis(),
                earliest() instanceof IndexBlock block ? block.earliestMillis() : QueueEntry.NEVER);
    }

    /** Returns the first message; null if there is none, or if it must be {@linkplain #loadFrom loaded}. */
    public @Nullable ScheduledMessage first() {
        return inMemory.isEmpty() || !precedes(inMemory.first(), earliest()) ? null : inMemory.first();
    }

    /** Returns the entry in memory that has this key, or null. */
    public @Nullable ScheduledMessage get(ScheduledMessage key) {
        return inMemory.ceiling(key) instanceof ScheduledMessage found && found.compareTo(key) == 0 ? found : null;
    }

    /** Returns up to {@code max} consecutive messages from a key on. The list ends before the first stored one. */
    public List<ScheduledMessage> listFrom(ScheduledMessage key, int max) {
        IndexBlock next = blockFrom(key);
        List<ScheduledMessage> found = new ArrayList<>();
        for (ScheduledMessage each : inMemory.tailSet(key, true)) {
            if (found.size() == max || (!precedes(each, next) && each.compareTo(key) != 0)) {
                break;
            }
            found.add(each);
        }
        return found;
    }

    /** Like {@link #listFrom}, but skips the stored messages. */
    public List<ScheduledMessage> listInMemoryFrom(ScheduledMessage key, int max) {
        List<ScheduledMessage> found = new ArrayList<>();
        for (Iterator<ScheduledMessage> all = inMemory.tailSet(key, true).iterator();
                all.hasNext() && found.size() < max;) {
            found.add(all.next());
        }
        return found;
    }

    /** Returns whether the first message from a key on may be in a block. */
    public boolean isStoredFrom(ScheduledMessage key) {
        return blockToLoad(key) != null;
    }

    /** Loads the first message from a key on, if there is one. */
    public void loadFrom(ScheduledMessage key, ResultListener listener) {
        load(() -> {
            sought = key;
            return blockToLoad(key);
        }, listener);
    }

    private @Nullable IndexBlock blockToLoad(ScheduledMessage key) {
        IndexBlock next = get(key) == null ? blockFrom(key) : null;
        return inMemory.ceiling(key) instanceof ScheduledMessage found && precedes(found, next) ? null : next;
    }

    /** Returns the block that starts first among those that end at or after a key, or null. */
    private @Nullable IndexBlock blockFrom(ScheduledMessage key) {
        IndexBlock first = null;
        for (IndexBlock each : blocks()) {
            if (compare(each.latestMillis(), each.lastSequence(), key.dueAtMillis(), key.arrivalOrder()) >= 0
                    && (first == null || compareFirst(each, first) < 0)) {
                first = each;
            }
        }
        return first;
    }

    private boolean precedes(ScheduledMessage entry, @Nullable IndexBlock block) {
        return block == null
                || compare(entry.dueAtMillis(), entry.arrivalOrder(), block.earliestMillis(), block.firstSequence())
                        < 0;
    }

    /** Schedules the storing of entries if too many are in memory. */
    public void trim() {
        int max = store().maxScheduledEntries();
        // Entries that cannot be stored must not be examined for every new one.
        if (inMemory.size() > Math.max(max, lowWaterMark + max / 4)) {
            scheduleStore();
        }
    }

    /** Call when messages have been paged out, so that their entries can be stored. */
    public void onPagedOut() {
        lowWaterMark = 0;
        trim();
    }

    @Override
    void onLoaded(IndexBlock leaf, List<IndexEntry> entries, boolean moved) {
        entries.stream().map(ScheduledMessage::of).forEach(onLoaded.andThen(this::add));
        store().release(leaf);
        trim();
    }

    @Override
    void storeEntries() {
        int max = store().maxScheduledEntries();
        // No new leaf may span the key of a search, which would load it again.
        if (inMemory.size() > max / 2 && storeRange(inMemory.tailSet(sought, true), max)) {
            storeRange(inMemory.headSet(sought, false), max);
        }
        lowWaterMark = inMemory.size();
    }

    /** Stores all but the first entries of a range; returns whether it has finished. */
    private boolean storeRange(NavigableSet<ScheduledMessage> range, int max) {
        List<ScheduledMessage> excess = new ArrayList<>();
        int skipped = 0;
        for (Iterator<ScheduledMessage> all = range.iterator(); all.hasNext() && excess.size() < max;) {
            ScheduledMessage each = all.next();
            if (++skipped > max / 4 && each.message() == null && each.charge() == null) {
                excess.add(each);
            }
        }
        int leafEntries =
                Math.clamp(max / LEAVES_IN_MEMORY, Math.min(MIN_LEAF_ENTRIES, max / 4), BlockContents.MAX_ENTRIES);
        for (int from = excess.size() % leafEntries; from < excess.size(); from += leafEntries) {
            List<ScheduledMessage> part = excess.subList(from, from + leafEntries);
            IndexBlock leaf = writeLeaf(part.stream().map(ScheduledMessage::toIndexEntry).toList());
            if (leaf == null) {
                return false;
            }
            part.forEach(inMemory::remove);
            insertBlock(blocks().size(), leaf);
        }
        if (excess.size() == max) {
            scheduleStore();
        }
        return excess.size() < max;
    }

    /** Many directories are in use at once when their ranges overlap. */
    @Override
    int maxBlocks() {
        return super.maxBlocks() + store().maxScheduledEntries() / MIN_LEAF_ENTRIES;
    }

    @Override
    boolean areAdjacent(IndexBlock left, IndexBlock right) {
        return true;
    }

    @Override
    int compare(long millis, long sequence, long otherMillis, long otherSequence) {
        return millis == otherMillis ? Long.compare(sequence, otherSequence) : Long.compare(millis, otherMillis);
    }
}
