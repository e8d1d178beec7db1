package io.sluicemq.broker.queue.index;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.message.Message;
import io.sluicemq.base.TouchedEntries;
import io.sluicemq.broker.queue.entry.QueueEntry;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.function.LongConsumer;
import java.util.function.LongPredicate;
import java.util.function.LongUnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Compact FIFO index of the paged messages of one priority level: 16 bytes per entry, in chunks of up to
 * {@value PagedIndexChunk#MAX_ENTRIES}. An entry's <em>location</em> is a journal position, optionally flagged
 * {@link #TRANSIENT}, or {@link #IN_MEMORY} for a <em>pinned</em> message, which has no record and stays on the heap.
 * Entries can be found, removed and reinserted by sequence number. Callbacks must not access the index.
 *
 * <p>The middle of a long index is <em>stored</em> in the journal ({@link StoredReadyIndex}). The sizes, {@link #firstFrom} and
 * {@link #minExpiresAt} include the stored entries. All other methods see an entry only after it has been {@linkplain #load loaded}.
 *
 * <p>Owned by the queue's loop. Every chunk starts with a live entry, except that an empty index may keep one chunk of
 * minimum size. Chunks shared with a {@link IndexSnapshot} are copied on write.
 */
public final class PagedIndex {

    /** The location of a pinned message. */
    public static final long IN_MEMORY = -1;

    /** Flag added to a position (always a multiple of 8): the record is not recovered and never checkpointed. */
    public static final long TRANSIENT = 1;

    private static final int MIN_TRIM_INTERVAL = 8;

    private @Nullable PagedIndexChunk first;
    private @Nullable PagedIndexChunk last;
    /** Starting point for the next lookup; may be null. */
    private @Nullable PagedIndexChunk lastVisited;
    private long nextSequence;
    private int chunks;
    private int size;
    private int pinned;
    private long pinnedBytes;
    private long headerBytes;
    private long bodyBytes;
    private long indexBytes;
    /** A lower bound on the expiry times of the live entries. */
    private long minExpiresAt = QueueEntry.NEVER;
    /** Whether {@link #minExpiresAt} must be recomputed because its source may have been removed. */
    private boolean minExpiresStale;

    /** Null until the index has been long. */
    private @Nullable StoredReadyIndex stored;
    private List<Range> holds = List.of();
    private @Nullable Retention retention;
    /** The fewest unpinned entries in memory since the last trim, and the growth that causes the next one. */
    private int lowWaterMark;
    private int trimInterval = MIN_TRIM_INTERVAL;

    /** The sequence numbers from {@code first} to {@code last}, inclusive. */
    public record Range(long first, long last) {}

    /** Keeps more entries in memory for a reader that takes messages from many leaves in turn. */
    public interface Retention {
        /** Returns whether an entry stays in memory when its neighbors are stored. */
        boolean keeps(long sequence);

        /** Returns how many further entries may accumulate in memory before any are stored. */
        int spareEntries();
    }

    public void setRetention(@Nullable Retention value) {
        retention = value;
    }

    boolean hasRetention() {
        return retention != null;
    }

    /** Returns those of the entries that may leave memory. */
    List<IndexEntry> storable(List<IndexEntry> entries) {
        return retention instanceof Retention reader
                ? entries.stream().filter(each -> !reader.keeps(each.sequence())).toList()
                : entries;
    }

    public static boolean isTransient(long location) {
        return location >= 0 && (location & TRANSIENT) != 0;
    }

    /** Returns the journal position of a location, or {@link #IN_MEMORY}. */
    public static long position(long location) {
        return isTransient(location) ? location - TRANSIENT : location;
    }

    /** Returns a unique map key for a pinned message; always below {@link #IN_MEMORY}. */
    public static long pinnedKey(int level, long sequence) {
        return -2 - (sequence << Byte.SIZE | level);
    }

    private IndexBlock.Totals storedTotals() {
        return stored == null ? IndexBlock.Totals.NONE : stored.totals();
    }

    public int size() {
        return size + (int) storedTotals().entries();
    }

    public boolean isEmpty() {
        return size == 0 && storedTotals().entries() == 0;
    }

    public long bodyBytes() {
        return bodyBytes + storedTotals().bodyBytes();
    }

    /** Returns the accounted size of all entries: header, body and {@link Message#OVERHEAD_BYTES} each. */
    public long sizeBytes() {
        return headerBytes + bodyBytes + (long) Message.OVERHEAD_BYTES * size + storedTotals().sizeBytes();
    }

    public int pinned() {
        return pinned;
    }

    public long pinnedBytes() {
        return pinnedBytes;
    }

    /** Returns the heap size of the index itself; a pinned message counts as one reference. */
    public long indexBytes() {
        return indexBytes + (stored == null ? 0 : stored.referenceBytes());
    }

    // ---- stored entries

    /** Returns the part of the index that is in the journal; null if there has never been one. */
    public @Nullable StoredIndex stored() {
        return stored;
    }

    /** Like {@link #stored}, but creates it. {@code onChanged} runs after {@link #indexBytes} has changed in the background. */
    public StoredIndex openStored(IndexBlockStore store, PagedDeliveryCounts counts, Runnable onChanged) {
        if (stored == null) {
            stored = new StoredReadyIndex(this, store, counts, onChanged);
        }
        return stored;
    }

    /** Returns whether the entries in memory have grown by a leaf since the last {@link #trim}. */
    public boolean needsTrim() {
        lowWaterMark = Math.min(lowWaterMark, size - pinned);
        int excess = size - pinned - lowWaterMark - trimInterval;
        return excess >= 0 && (retention == null || excess >= retention.spareEntries());
    }

    /** Stores the entries that are not needed in memory, in a later task; see {@link #openStored}. */
    public void trim(IndexBlockStore store, PagedDeliveryCounts counts, Runnable onChanged) {
        onTrimmed(store.leafEntries());
        if (stored != null || size - pinned >= 2 * trimInterval) {
            openStored(store, counts, onChanged).scheduleStore();
        }
    }

    void onTrimmed(int leafEntries) {
        lowWaterMark = size - pinned;
        trimInterval = leafEntries;
    }

    /** Returns whether an entry that is not in memory may have this sequence number. */
    public boolean isStored(long sequence) {
        return stored != null && stored.firstFrom(sequence) == sequence && firstInMemory(sequence) != sequence;
    }

    /** Returns whether the first entry from a sequence number on may be stored. */
    public boolean isStoredFrom(long sequence) {
        return stored != null && stored.firstFrom(sequence) < firstInMemory(sequence);
    }

    /** Returns whether the first entry may be stored, so that the methods that describe it cannot be used. */
    public boolean isHeadStored() {
        return isStoredFrom(Long.MIN_VALUE);
    }

    /** Loads the first entry from a sequence number on. The listener runs in a later task, while that entry is in memory. */
    public void load(long from, StoredIndex.ResultListener listener) {
        StoredReadyIndex blocks = requireNonNull(stored);
        blocks.load(() -> isStoredFrom(from) ? blocks.blockFrom(from) : null, listener);
    }

    /** Returns the start of the first block that may have an expired entry, or {@link Long#MAX_VALUE}. */
    public long firstStoredExpired(long nowMillis) {
        return expiredBlock(nowMillis) instanceof IndexBlock block ? block.firstSequence() : Long.MAX_VALUE;
    }

    private @Nullable IndexBlock expiredBlock(long nowMillis) {
        return stored == null ? null : stored.find(each -> each.earliestMillis() <= nowMillis);
    }

    /** Loads the first leaf that may have an expired entry. */
    public void loadExpired(long nowMillis, StoredIndex.ResultListener listener) {
        requireNonNull(stored).loadLeaf(each -> each.earliestMillis() <= nowMillis, listener);
    }

    /** Keeps the entries of a range from being stored, until {@link #release} is called. */
    public void hold(Range range) {
        holds = holds.isEmpty() ? new ArrayList<>(2) : holds;
        holds.add(range);
    }

    public void release(Range range) {
        holds.remove(range);
        holds = holds.isEmpty() ? List.of() : holds;
    }

    List<Range> holds() {
        return holds;
    }

    private void onModified(long sequence) {
        if (stored != null) {
            stored.onModified(sequence);
        }
    }

    /** Returns the first entry in memory from a sequence number on that is not pinned; {@link Long#MAX_VALUE} if none. */
    long firstUnpinned(long sequence) {
        for (PagedIndexChunk chunk = size == 0 ? null : chunkOf(sequence); chunk != null; chunk = chunk.next()) {
            for (int i = chunk.indexOf(sequence); i < chunk.to() && chunk.pinned() < chunk.live(); i++) {
                if (chunk.location(i) >= 0) {
                    return chunk.sequence(i);
                }
            }
        }
        return Long.MAX_VALUE;
    }

    /** Returns the last pinned entry in the range {@code [from, to)}; {@link Long#MIN_VALUE} if none. */
    long lastPinned(long from, long to) {
        for (PagedIndexChunk chunk = pinned == 0 ? null : chunkOf(to);
                chunk != null && chunk.sequence(chunk.to() - 1) >= from; chunk = chunk.previous()) {
            int start = chunk.indexOf(from);
            for (int i = chunk.indexOf(to) - 1; i >= start && chunk.pinned() > 0; i--) {
                if (chunk.location(i) == IN_MEMORY) {
                    return chunk.sequence(i);
                }
            }
        }
        return Long.MIN_VALUE;
    }

    /** Returns up to {@code max} entries in memory from the range {@code [from, to]}. The list ends before a pinned one. */
    List<IndexEntry> collect(long from, long to, int max) {
        List<IndexEntry> entries = new ArrayList<>();
        for (PagedIndexChunk chunk = size == 0 ? null : chunkOf(from); chunk != null; chunk = chunk.next()) {
            for (int i = chunk.indexOf(from); i < chunk.to(); i++) {
                if (entries.size() == max || chunk.sequence(i) > to || chunk.location(i) == IN_MEMORY) {
                    return entries;
                }
                if (!chunk.isHole(i)) {
                    entries.add(chunk.entry(i));
                }
            }
        }
        return entries;
    }

    /** Returns the first entry in memory from a sequence number and a time on; {@link Long#MAX_VALUE} if none. */
    long firstInMemory(long sequence, long millis) {
        for (PagedIndexChunk chunk = size == 0 ? null : chunkOf(sequence); chunk != null; chunk = chunk.next()) {
            for (int i = chunk.indexOf(sequence); i < chunk.to(); i++) {
                if (!chunk.isHole(i) && chunk.expiresAt(i) >= millis) {
                    return chunk.sequence(i);
                }
            }
        }
        return Long.MAX_VALUE;
    }

    /** Returns the latest time among the entries in memory and these blocks, or 0. Visits every entry in memory. */
    public long latestMillis(List<IndexBlock> blocks) {
        long[] latest = {blocks.stream().mapToLong(IndexBlock::latestMillis).max().orElse(0)};
        forEach((_, _, _, _, millis, _) -> latest[0] = Math.max(latest[0], millis));
        return latest[0];
    }

    /** Inserts entries with ascending sequence numbers, none of which is in the index. */
    public void insertAll(List<IndexEntry> entries) {
        if (entries.isEmpty() || firstInMemory(entries.getFirst().sequence()) <= entries.getLast().sequence()) {
            entries.forEach(
                    each -> insert(each.sequence(), each.location(), each.portion(), each.headerBytes(),
                            each.bodyBytes(),
                            each.expiresAtMillis(), null));
            return;
        }
        PagedIndexChunk previous = splitBefore(entries.getFirst().sequence());
        PagedIndexChunk chunk = null;
        for (IndexEntry each : entries) {
            check(each.location(), each.portion(), each.headerBytes(), each.bodyBytes(), null);
            if (chunk == null || !chunk.canAppend(each.sequence())) {
                chunk = new PagedIndexChunk(capacityFor(2 * entries.size() - 1), false);
                linkAfter(previous, chunk);
                previous = chunk;
            }
            long before = chunk.bytes();
            chunk.append(each.sequence(), each.location(), each.portion(), each.headerBytes(), each.bodyBytes(),
                    each.expiresAtMillis(), null);
            onAdded(chunk, before, each.headerBytes(), each.bodyBytes(), each.expiresAtMillis(), null);
        }
        skipTo(entries.getLast().sequence() + 1);
    }

    /** Ends a chunk before a sequence number that is not in use, and returns it; null if no entry precedes the number. */
    private @Nullable PagedIndexChunk splitBefore(long sequence) {
        dropIfEmpty();
        if (firstInMemory(Long.MIN_VALUE) > sequence) {
            return null;
        }
        PagedIndexChunk chunk = chunkOf(sequence);
        if (chunk.indexOf(sequence) < chunk.to()) {
            PagedIndexChunk tail = chunk.splitAt(chunk.indexOf(sequence));
            if (tail.live() > 0) {
                linkAfter(chunk, tail);
            }
        }
        return chunk;
    }

    /** Makes {@link #nextSequence} at least this number. */
    public void skipTo(long sequence) {
        nextSequence = Math.max(nextSequence, sequence);
    }

    // ---- entries in memory

    /** Appends an entry with the next sequence number. */
    public void append(
            long location, int portion, int headerBytes, int bodyBytes, long expiresAtMillis,
            @Nullable Message message) {
        append(nextSequence, location, portion, headerBytes, bodyBytes, expiresAtMillis, message);
    }

    /**
     * Appends an entry whose sequence number is above all others.
     *
     * @param portion bytes of the record that this entry accounts for
     * @param headerBytes 0 if unknown after recovery
     * @param expiresAtMillis epoch milliseconds, or {@link QueueEntry#NEVER}
     * @param message null unless pinned
     */
    public void append(
            long sequence, long location, int portion, int headerBytes, int bodyBytes, long expiresAtMillis,
            @Nullable Message message) {
        check(location, portion, headerBytes, bodyBytes, message);
        onModified(sequence);
        if (last == null || !last.canAppend(sequence)) {
            dropIfEmpty();
            linkAfter(last, new PagedIndexChunk(capacityFor(size), false));
        }
        nextSequence = Math.max(nextSequence, sequence + 1);
        long before = requireNonNull(last).bytes();
        last.append(sequence, location, portion, headerBytes, bodyBytes, expiresAtMillis, message);
        onAdded(last, before, headerBytes, bodyBytes, expiresAtMillis, message);
    }

    /** Prepends an entry whose sequence number is below all others; see {@link #append}. */
    public void prepend(
            long sequence, long location, int portion, int headerBytes, int bodyBytes, long expiresAtMillis,
            @Nullable Message message) {
        check(location, portion, headerBytes, bodyBytes, message);
        onModified(sequence);
        nextSequence = Math.max(nextSequence, sequence + 1);
        if (first == null || !first.canPrepend(sequence)) {
            // Prepends are usually few, so chunks grow only after one has been filled.
            int capacity = first != null && first.fillsBackwards() ? capacityFor(2 * first.capacity()) : capacityFor(0);
            dropIfEmpty();
            linkAfter(null, new PagedIndexChunk(capacity, true));
        }
        long before = requireNonNull(first).bytes();
        first.prepend(sequence, location, portion, headerBytes, bodyBytes, expiresAtMillis, message);
        onAdded(first, before, headerBytes, bodyBytes, expiresAtMillis, message);
    }

    /** Reinserts an entry in sequence order; see {@link #append}. */
    public void insert(
            long sequence, long location, int portion, int headerBytes, int bodyBytes, long expiresAtMillis,
            @Nullable Message message) {
        if (size == 0 || last == null || sequence > last.sequence(last.to() - 1)) {
            append(sequence, location, portion, headerBytes, bodyBytes, expiresAtMillis, message);
            return;
        }
        if (sequence < firstInMemory(Long.MIN_VALUE)) {
            prepend(sequence, location, portion, headerBytes, bodyBytes, expiresAtMillis, message);
            return;
        }
        check(location, portion, headerBytes, bodyBytes, message);
        onModified(sequence);
        PagedIndexChunk chunk = chunkOf(sequence);
        int index = chunk.indexOf(sequence);
        long before = chunk.bytes();
        if (index < chunk.to() && chunk.sequence(index) == sequence) {
            chunk.refill(index, location, portion, headerBytes, bodyBytes, expiresAtMillis, message);
            onAdded(chunk, before, headerBytes, bodyBytes, expiresAtMillis, message);
            return;
        }
        if (chunk.live() >= PagedIndexChunk.MAX_ENTRIES) {
            PagedIndexChunk tail = chunk.split();
            linkAfter(chunk, tail);
            indexBytes += chunk.bytes() - before;
            if (tail.sequence(tail.from()) < sequence) {
                chunk = tail;
            }
            before = chunk.bytes();
        }
        if (!chunk.canAppend(sequence)) {
            chunk.compact();
        }
        chunk.insert(
                chunk.indexOf(sequence), sequence, location, portion, headerBytes, bodyBytes, expiresAtMillis, message);
        onAdded(chunk, before, headerBytes, bodyBytes, expiresAtMillis, message);
    }

    /** Returns the first sequence number, or a lower bound if the {@linkplain #isHeadStored head is stored}. */
    public long firstSequence() {
        if (storedTotals().entries() > 0) {
            return firstFrom(Long.MIN_VALUE);
        }
        PagedIndexChunk chunk = nonEmpty();
        return chunk.sequence(chunk.from());
    }

    /** Returns one more than the highest sequence number ever added. */
    public long nextSequence() {
        return nextSequence;
    }

    /**
     * Returns the lowest sequence number at or above {@code sequence}; {@link Long#MAX_VALUE} if none. If the result
     * {@linkplain #isStored is stored}, it is only a lower bound.
     */
    public long firstFrom(long sequence) {
        return Math.min(firstInMemory(sequence), stored == null ? Long.MAX_VALUE : stored.firstFrom(sequence));
    }

    long firstInMemory(long sequence) {
        return firstInMemory(sequence, Long.MIN_VALUE);
    }

    public boolean contains(long sequence) {
        return firstInMemory(sequence) == sequence;
    }

    public long location(long sequence) {
        PagedIndexChunk chunk = chunkOf(sequence);
        return chunk.location(chunk.indexOf(sequence));
    }

    /** Returns the message of an existing entry; null unless pinned. */
    public @Nullable Message message(long sequence) {
        PagedIndexChunk chunk = chunkOf(sequence);
        return chunk.message(chunk.indexOf(sequence));
    }

    /** Replaces the message of a pinned entry with a copy. */
    public void replaceMessage(long sequence, Message copy) {
        PagedIndexChunk chunk = chunkOf(sequence);
        chunk.replaceMessage(chunk.indexOf(sequence), copy);
    }

    public long expiresAt(long sequence) {
        PagedIndexChunk chunk = chunkOf(sequence);
        return chunk.expiresAt(chunk.indexOf(sequence));
    }

    /** Removes an existing entry and passes it to {@code out}. */
    public void remove(long sequence, EntryVisitor out) {
        PagedIndexChunk chunk = chunkOf(sequence);
        int index = chunk.indexOf(sequence);
        if (index == chunk.to() || chunk.sequence(index) != sequence || chunk.isHole(index)) {
            throw new NoSuchElementException("paged index has no entry with sequence number " + sequence);
        }
        onModified(sequence);
        chunk.visit(index, out);
        long before = chunk.bytes();
        if (chunk.expiresAt(index) <= minExpiresAt) {
            minExpiresStale = true;
        }
        unpin(chunk.message(index));
        headerBytes -= chunk.headerBytes(index);
        bodyBytes -= chunk.bodyBytes(index);
        size--;
        TouchedEntries.add(1);
        chunk.remove(index);
        indexBytes += chunk.bytes() - before;
        onRemovedFrom(chunk);
    }

    /** Returns the last chunk starting at or before {@code sequence}, else the first. The index is not empty. */
    private PagedIndexChunk chunkOf(long sequence) {
        PagedIndexChunk chunk = lastVisited == null ? requireNonNull(first) : lastVisited;
        while (chunk.previous() != null && chunk.sequence(chunk.from()) > sequence) {
            chunk = chunk.previous();
        }
        while (chunk.next() != null && chunk.next().sequence(chunk.next().from()) <= sequence) {
            chunk = chunk.next();
        }
        lastVisited = chunk;
        return chunk;
    }

    private static void check(long location, int portion, int headerBytes, int bodyBytes, @Nullable Message message) {
        if ((portion | headerBytes | bodyBytes) < 0) {
            throw new IllegalArgumentException("negative size in paged index entry: portion " + portion + ", header "
                    + headerBytes + ", body " + bodyBytes);
        }
        if (location < 0
                ? location != IN_MEMORY || message == null
                : (position(location) & 7) != 0 || message != null) {
            throw new IllegalArgumentException("invalid location " + location + " for a paged index entry "
                    + (message == null ? "without" : "with") + " a pinned message");
        }
    }

    private void onAdded(
            PagedIndexChunk chunk, long bytesBefore, int headerBytes, int bodyBytes, long expiresAtMillis,
            @Nullable Message message) {
        indexBytes += chunk.bytes() - bytesBefore;
        size++;
        TouchedEntries.add(1);
        this.headerBytes += headerBytes;
        this.bodyBytes += bodyBytes;
        if (message != null) {
            pinned++;
            pinnedBytes += message.memoryBytes();
        }
        if (expiresAtMillis < minExpiresAt) {
            minExpiresAt = expiresAtMillis;
        }
    }

    /** Chunk size follows index size, so that many short queues use little memory. */
    private static int capacityFor(int entries) {
        return Math.clamp(Integer.highestOneBit(entries), PagedIndexChunk.MIN_ENTRIES, PagedIndexChunk.MAX_ENTRIES);
    }

    private void linkAfter(@Nullable PagedIndexChunk before, PagedIndexChunk chunk) {
        chunk.setPrevious(before);
        if (before == null) {
            chunk.setNext(first);
            first = chunk;
        } else {
            chunk.setNext(before.next());
            before.setNext(chunk);
        }
        if (chunk.next() == null) {
            last = chunk;
        } else {
            chunk.next().setPrevious(chunk);
        }
        chunks++;
        indexBytes += chunk.bytes();
    }

    /** Discards the spare chunk of an empty index. */
    private void dropIfEmpty() {
        if (first != null && first.live() == 0) {
            unlink(first);
        }
    }

    private void unlink(PagedIndexChunk chunk) {
        if (chunk.previous() == null) {
            first = chunk.next();
        } else {
            chunk.previous().setNext(chunk.next());
        }
        if (chunk.next() == null) {
            last = chunk.previous();
        } else {
            chunk.next().setPrevious(chunk.previous());
        }
        chunks--;
        if (lastVisited == chunk) {
            lastVisited = null;
        }
        indexBytes -= chunk.bytes();
        if (chunk.minExpiresAt() <= minExpiresAt) {
            minExpiresStale = true;
        }
    }

    private PagedIndexChunk nonEmpty() {
        if (size == 0 || first == null) {
            throw new NoSuchElementException("paged index is empty");
        }
        assert !isHeadStored() : "the first entry is not in memory";
        return first;
    }

    /** Returns the journal position of the first entry, or {@link #IN_MEMORY}. */
    public long firstPosition() {
        return position(firstLocation());
    }

    public long firstLocation() {
        return nonEmpty().location(nonEmpty().from());
    }

    public int firstPortion() {
        return nonEmpty().portion(nonEmpty().from());
    }

    public int firstHeaderBytes() {
        return nonEmpty().headerBytes(nonEmpty().from());
    }

    public int firstBodyBytes() {
        return nonEmpty().bodyBytes(nonEmpty().from());
    }

    public long firstExpiresAt() {
        return nonEmpty().expiresAt(nonEmpty().from());
    }

    /** Returns the first entry's message; null unless pinned. */
    public @Nullable Message firstMessage() {
        return nonEmpty().message(nonEmpty().from());
    }

    public void removeFirst() {
        PagedIndexChunk chunk = nonEmpty();
        onModified(chunk.sequence(chunk.from()));
        unpin(chunk.message(chunk.from()));
        headerBytes -= chunk.headerBytes(chunk.from());
        bodyBytes -= chunk.bodyBytes(chunk.from());
        size--;
        TouchedEntries.add(1);
        chunk.removeFirst();
        onRemovedFrom(chunk);
    }

    private void unpin(@Nullable Message message) {
        if (message != null) {
            pinned--;
            pinnedBytes -= message.memoryBytes();
        }
    }

    private void onRemovedFrom(PagedIndexChunk chunk) {
        if (size == 0 && stored == null && chunk.reset()) {
            minExpiresAt = QueueEntry.NEVER;
            minExpiresStale = false;
        } else if (chunk.live() == 0) {
            unlink(chunk);
        }
    }

    /**
     * Fills the arrays with entries starting at sequence number {@code from}, limited to {@code max} entries and
     * {@code maxBytes} of {@linkplain #sizeBytes accounted size}, but at least one if any exists. It stops before a stored
     * entry. Returns the count.
     */
    public int peek(long from, int max, long maxBytes, long[] sequences, long[] locations) {
        int count = 0;
        long bytes = 0;
        long end = stored == null ? Long.MAX_VALUE : stored.firstFrom(from);
        for (PagedIndexChunk chunk = size == 0 ? null : chunkOf(from); chunk != null; chunk = chunk.next()) {
            for (int i = chunk.indexOf(from); i < chunk.to(); i++) {
                if (chunk.isHole(i)) {
                    continue;
                }
                bytes += chunk.headerBytes(i) + (long) chunk.bodyBytes(i) + Message.OVERHEAD_BYTES;
                if (count >= max || chunk.sequence(i) > end || count > 0 && bytes > maxBytes) {
                    return count;
                }
                sequences[count] = chunk.sequence(i);
                locations[count] = chunk.location(i);
                count++;
            }
        }
        return count;
    }

    /** Returns the accounted size of the unpinned entries with sequence numbers in {@code [from, to]}. */
    public long bytesToRead(long from, long to) {
        long bytes = 0;
        for (PagedIndexChunk chunk = size == 0 ? null : chunkOf(from); chunk != null; chunk = chunk.next()) {
            for (int i = chunk.indexOf(from); i < chunk.to(); i++) {
                if (chunk.sequence(i) > to) {
                    return bytes;
                }
                if (chunk.location(i) >= 0) {
                    bytes += chunk.headerBytes(i) + (long) chunk.bodyBytes(i) + Message.OVERHEAD_BYTES;
                }
            }
        }
        return bytes;
    }

    /** Returns a lower bound on the earliest expiry in epoch milliseconds, or {@link QueueEntry#NEVER}. */
    public long minExpiresAt() {
        if (minExpiresStale) {
            minExpiresStale = false;
            minExpiresAt = QueueEntry.NEVER;
            for (PagedIndexChunk chunk = first; chunk != null; chunk = chunk.next()) {
                minExpiresAt = Math.min(minExpiresAt, chunk.minExpiresAt());
            }
        }
        return stored != null && stored.earliest() instanceof IndexBlock block
                ? Math.min(minExpiresAt, block.earliestMillis())
                : minExpiresAt;
    }

    /**
     * Removes up to {@code max} expired entries after the first {@code skipFirst}, and visits them in order. It stops at
     * {@link #firstStoredExpired}, so that messages are dead-lettered in order.
     */
    public void removeExpired(long nowMillis, int skipFirst, int max, SequencedEntryVisitor out) {
        long due = Math.min(nowMillis, QueueEntry.NEVER - 1);
        long before = firstStoredExpired(due);
        int skip = skipFirst;
        int remaining = max;
        SequencedEntryVisitor counted = (sequence, location, portion, header, body, expires, message) -> {
            unpin(message);
            onModified(sequence);
            headerBytes -= header;
            bodyBytes -= body;
            out.entry(sequence, location, portion, header, body, expires, message);
        };
        PagedIndexChunk next;
        for (PagedIndexChunk chunk = first; chunk != null && remaining > 0; chunk = next) {
            next = chunk.next();
            int live = chunk.live();
            if (skip < live && chunk.minExpiresAt() <= due) {
                long bytesBefore = chunk.bytes();
                long minBefore = chunk.minExpiresAt();
                chunk.removeExpired(due, before, skip, remaining, counted);
                indexBytes += chunk.bytes() - bytesBefore;
                int removed = live - chunk.live();
                remaining -= removed;
                size -= removed;
                TouchedEntries.add(removed);
                if (minBefore <= minExpiresAt) {
                    minExpiresStale = true;
                }
                if (removed > 0) {
                    onRemovedFrom(chunk);
                }
            }
            skip = Math.max(0, skip - live);
        }
    }

    /** Visits all entries in order. */
    public void forEach(EntryVisitor out) {
        forEachNumbered((_, location, portion, header, body, expires, message) -> out.entry(location, portion, header,
                body, expires, message));
    }

    /** Like {@link #forEach}, with sequence numbers. */
    public void forEachNumbered(SequencedEntryVisitor out) {
        for (PagedIndexChunk chunk = first; chunk != null; chunk = chunk.next()) {
            for (int i = chunk.from(); i < chunk.to(); i++) {
                if (!chunk.isHole(i)) {
                    out.entry(chunk.sequence(i), chunk.location(i), chunk.portion(i), chunk.headerBytes(i),
                            chunk.bodyBytes(i), chunk.expiresAt(i), chunk.message(i));
                }
            }
        }
    }

    /** Reports the positions in {@code [lowest, highest]} that {@code candidate} accepts. */
    public void findPositions(LongPredicate candidate, long lowest, long highest, LongConsumer found) {
        // Holes and pinned entries have negative positions.
        long from = Math.max(0, lowest);
        for (PagedIndexChunk chunk = first; chunk != null; chunk = chunk.next()) {
            if (chunk.overlaps(from, highest)) {
                for (int i = chunk.from(); i < chunk.to(); i++) {
                    long position = position(chunk.location(i));
                    if (position >= from && position <= highest && candidate.test(position)) {
                        found.accept(position);
                    }
                }
            }
        }
    }

    /**
     * Updates positions in {@code [lowest, highest]}; {@code relocation} returns −1 for an unmoved record.
     * {@link StoredIndex#completeMove} must follow.
     */
    public void move(long lowest, long highest, LongUnaryOperator relocation, RelocationListener out) {
        if (stored != null) {
            stored.releaseLoaded(each -> each.overlaps(lowest, highest));
            stored.beginMove(lowest, highest, relocation, out);
        }
        for (PagedIndexChunk chunk = first; chunk != null; chunk = chunk.next()) {
            if (chunk.overlaps(lowest, highest)) {
                chunk.move(Math.max(0, lowest), highest, relocation, out);
            }
        }
    }

    /** Offers the pinned messages to {@code pager}, newest first, until it returns {@code STOP}. */
    public void pageOutPinned(PageOutWriter pager) {
        PageOutWriter counted = new PageOutWriter() {
            @Override
            public long page(long sequence, Message message) {
                long position = pager.page(sequence, message);
                if (position >= 0) {
                    unpin(message);
                }
                return position;
            }

            @Override
            public int portion() {
                return pager.portion();
            }
        };
        boolean more = true;
        for (PagedIndexChunk chunk = last; chunk != null && pinned > 0 && more; chunk = chunk.previous()) {
            if (chunk.pinned() > 0) {
                long bytesBefore = chunk.bytes();
                more = chunk.pageOutPinned(counted);
                indexBytes += chunk.bytes() - bytesBefore;
            }
        }
    }

    /** Returns the number of entries that checkpoints omit, including the stored ones. */
    public long transientEntries() {
        long count = pinned + (stored == null ? 0 : stored.transientEntries());
        for (PagedIndexChunk chunk = first; chunk != null; chunk = chunk.next()) {
            for (int i = chunk.from(); i < chunk.to(); i++) {
                count += isTransient(chunk.location(i)) ? 1 : 0;
            }
        }
        return count;
    }

    /** Removes the flag {@link #TRANSIENT} from the entries in memory, and reports their positions. */
    public void clearTransientFlags(LongConsumer cleared) {
        for (PagedIndexChunk chunk = first; chunk != null; chunk = chunk.next()) {
            for (int i = chunk.from(); i < chunk.to(); i++) {
                if (chunk.clearTransientFlag(i)) {
                    onModified(chunk.sequence(i));
                    cleared.accept(chunk.location(i));
                }
            }
        }
    }

    /** Returns an immutable view of the current entries for incremental encoding. */
    public IndexSnapshot snapshot() {
        ChunkColumns[] parts = new ChunkColumns[chunks];
        int count = 0;
        for (PagedIndexChunk chunk = first; chunk != null; chunk = chunk.next()) {
            parts[count++] = chunk.aliasColumns();
        }
        return new IndexSnapshot(parts);
    }

    public interface EntryVisitor {

        void entry(
                long location, int portion, int headerBytes, int bodyBytes, long expiresAtMillis,
                @Nullable Message message);
    }

    public interface SequencedEntryVisitor {

        void entry(
                long sequence, long location, int portion, int headerBytes, int bodyBytes, long expiresAtMillis,
                @Nullable Message message);
    }

    public interface PageOutWriter {

        long STOP = -3;

        /** Returns the new journal position, {@link #STOP}, or another negative value to keep it pinned. */
        long page(long sequence, Message message);

        /** Returns the size in bytes of the record written last. */
        int portion();
    }

    public interface RelocationListener {

        void onMoved(long from, long to, int portion);
    }

    /** The columns of a chunk and their used range. */
    record ChunkColumns(
            long[] positions,
            int[] portions,
            int commonHeaderBytes,
            int @Nullable [] headerBytes,
            int[] bodyBytes,
            long @Nullable [] expiresAt,
            long base,
            int @Nullable [] offsets,
            int from,
            int to) {

        int headerBytes(int index) {
            return headerBytes == null ? commonHeaderBytes : headerBytes[index];
        }

        long sequence(int index) {
            return base + (offsets == null ? index : offsets[index]);
        }
    }

    /** A point-in-time view of an index. Owned by the queue's loop. */
    public static final class IndexSnapshot {

        /**
         * Limits the time that one block takes on the event loop. The size of a block does not limit it, because a few
         * bytes encode any number of equal entries, and transient entries are skipped.
         */
        static final int MAX_EXAMINED_PER_BLOCK = 1024;

        private final @Nullable ChunkColumns[] parts;
        private final IndexBlockCodec block = new IndexBlockCodec();
        private List<ResidentEntry> merged = List.of();

        private boolean includesTransient;
        private int nextMerged;
        private int part;
        private int next;

        private IndexSnapshot(ChunkColumns[] parts) {
            this.parts = parts;
            next = parts.length == 0 ? 0 : parts[0].from;
        }

        /** Treats the transient entries that have a record like durable ones. Must be called before encoding starts. */
        public void includeTransient() {
            includesTransient = true;
        }

        /** Returns the position of an entry's record, or a negative value if the snapshot omits the entry. */
        private long positionOf(long location) {
            return isTransient(location) && !includesTransient ? IN_MEMORY : position(location);
        }

        /** Interleaves other entries, sorted by sequence number. Must be called before encoding starts. */
        public void merge(List<ResidentEntry> others) {
            merged = others;
        }

        /**
         * Encodes the next durable entries as one block, which may be empty; returns whether more remain.
         *
         * @throws IllegalArgumentException if {@code out} has less than {@link IndexBlockCodec#MIN_BYTES} remaining
         */
        public boolean encodeNext(ByteBuffer out) {
            block.begin(out);
            boolean remain = addParts();
            block.end();
            return remain;
        }

        /** Adds the durable ones among the next {@code max} entries, instead of encoding them; returns whether more remain. */
        public boolean listNext(int max, List<IndexEntry> out) {
            if (part < parts.length) {
                ChunkColumns columns = requireNonNull(parts[part]);
                for (int end = Math.min(columns.to, next + max); next < end; next++) {
                    long position = positionOf(columns.positions[next]);
                    if (position >= 0) {
                        out.add(new IndexEntry(columns.sequence(next), position, columns.portions[next],
                                columns.headerBytes(next), columns.bodyBytes[next],
                                columns.expiresAt == null ? QueueEntry.NEVER : columns.expiresAt[next]));
                    }
                }
                if (next == columns.to) {
                    nextPart();
                }
            } else {
                for (int end = Math.min(merged.size(), nextMerged + max); nextMerged < end; nextMerged++) {
                    ResidentEntry each = merged.get(nextMerged);
                    out.add(new IndexEntry(each.sequence, each.position, each.portion, each.headerBytes, each.bodyBytes,
                            each.expiresAtMillis));
                }
            }
            return part < parts.length || nextMerged < merged.size();
        }

        private void nextPart() {
            parts[part++] = null; // possibly the last reference to the columns
            next = part < parts.length ? requireNonNull(parts[part]).from : 0;
        }

        private boolean addParts() {
            int examined = 0;
            while (part < parts.length) {
                ChunkColumns columns = requireNonNull(parts[part]);
                for (; next < columns.to; next++) {
                    if (examined++ == MAX_EXAMINED_PER_BLOCK) {
                        return true;
                    }
                    long position = positionOf(columns.positions[next]);
                    if (position >= 0
                            && (!addBefore(columns.sequence(next))
                                    || !block.add(
                                            position,
                                            columns.portions[next],
                                            columns.headerBytes(next),
                                            columns.bodyBytes[next],
                                            columns.expiresAt == null
                                                    ? QueueEntry.NEVER
                                                    : columns.expiresAt[next]))) {
                        return true;
                    }
                }
                nextPart();
            }
            return !addBefore(Long.MAX_VALUE);
        }

        private boolean addBefore(long sequence) {
            while (nextMerged < merged.size() && merged.get(nextMerged).sequence() < sequence) {
                if (!merged.get(nextMerged).addTo(block)) {
                    return false;
                }
                nextMerged++;
            }
            return true;
        }
    }

    /** A journaled message that is not in the paged index. */
    public record ResidentEntry(
            long sequence, long position, int portion, int headerBytes, int bodyBytes, long expiresAtMillis) {

        public boolean addTo(IndexBlockCodec block) {
            return block.add(position, portion, headerBytes, bodyBytes, expiresAtMillis);
        }
    }
}
