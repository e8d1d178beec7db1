package io.sluicemq.broker.queue.index;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.message.Message;
import io.sluicemq.broker.queue.entry.QueueEntry;
import java.util.Arrays;
import java.util.function.LongUnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * A columnar chunk of a {@link PagedIndex}. Slots in {@code [from, to)} are in use, with ascending sequence numbers; any
 * but the first may be a hole left by a removal. Rarely needed columns are allocated lazily. Columns shared with a
 * snapshot are copied on write, except for appends, which the snapshot cannot see.
 */
final class PagedIndexChunk {

    static final int MIN_ENTRIES = 16;
    static final int MAX_ENTRIES = 1_024;

    private static final long HOLE = Long.MIN_VALUE;
    /** This object plus the array headers of its three mandatory columns. */
    private static final int FIXED_BYTES = 96 + 3 * 16;

    private static final int ENTRY_BYTES = Long.BYTES + 2 * Integer.BYTES;
    private static final int ARRAY_HEADER_BYTES = 16;
    private static final int REFERENCE_BYTES = 4;

    private @Nullable PagedIndexChunk previous;
    private @Nullable PagedIndexChunk next;
    private final boolean fillsBackwards;

    /** Locations, as defined by {@link PagedIndex}. */
    private long[] positions;
    private int[] portions;
    private int[] bodyBytes;
    /** Null while all entries have {@link #commonHeaderBytes}, which is the usual case. */
    private int @Nullable [] headerBytes;

    private int commonHeaderBytes;
    private long @Nullable [] expiresAt;
    private @Nullable Message @Nullable [] messages;
    /** A sequence number is this base plus the slot index or, if there are gaps, plus the slot's offset. */
    private long base;

    private int @Nullable [] offsets;
    private int from;
    private int to;
    private int live;
    private int pinned;
    private boolean aliased;

    /** Bounds on the journal positions in this chunk. */
    private long minPosition = Long.MAX_VALUE;

    private long maxPosition = -1;
    /** A lower bound. */
    private long minExpiresAt = QueueEntry.NEVER;

    PagedIndexChunk(int capacity, boolean fillsBackwards) {
        this.fillsBackwards = fillsBackwards;
        positions = new long[capacity];
        portions = new int[capacity];
        bodyBytes = new int[capacity];
        from = fillsBackwards ? capacity : 0;
        to = from;
    }

    @Nullable
    PagedIndexChunk previous() {
        return previous;
    }

    void setPrevious(@Nullable PagedIndexChunk previous) {
        this.previous = previous;
    }

    @Nullable
    PagedIndexChunk next() {
        return next;
    }

    void setNext(@Nullable PagedIndexChunk next) {
        this.next = next;
    }

    boolean fillsBackwards() {
        return fillsBackwards;
    }

    int capacity() {
        return positions.length;
    }

    int live() {
        return live;
    }

    int from() {
        return from;
    }

    int to() {
        return to;
    }

    long minExpiresAt() {
        return minExpiresAt;
    }

    boolean isHole(int index) {
        return positions[index] == HOLE;
    }

    long location(int index) {
        return positions[index];
    }

    long sequence(int index) {
        return base + (offsets == null ? index : offsets[index]);
    }

    /** Returns the first slot, possibly a hole, at or above {@code sequence}; {@link #to} if none. */
    int indexOf(long sequence) {
        if (from == to || sequence <= sequence(from)) {
            return from;
        }
        if (offsets == null) {
            return Math.clamp(sequence - base, from, to);
        }
        int low = from;
        int high = to;
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (sequence(middle) < sequence) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }

    int pinned() {
        return pinned;
    }

    int portion(int index) {
        return portions[index];
    }

    int bodyBytes(int index) {
        return bodyBytes[index];
    }

    int headerBytes(int index) {
        return headerBytes == null ? commonHeaderBytes : headerBytes[index];
    }

    long expiresAt(int index) {
        return expiresAt == null ? QueueEntry.NEVER : expiresAt[index];
    }

    @Nullable
    Message message(int index) {
        return messages == null ? null : messages[index];
    }

    void replaceMessage(int index, Message copy) {
        requireNonNull(messages)[index] = copy;
    }

    void visit(int index, PagedIndex.EntryVisitor out) {
        out.entry(
                positions[index], portions[index], headerBytes(index), bodyBytes[index], expiresAt(index),
                message(index));
    }

    IndexEntry entry(int index) {
        return new IndexEntry(sequence(index), positions[index], portions[index], headerBytes(index), bodyBytes[index],
                expiresAt(index));
    }

    long bytes() {
        long bytes = FIXED_BYTES + (long) ENTRY_BYTES * capacity();
        if (headerBytes != null) {
            bytes += ARRAY_HEADER_BYTES + (long) Integer.BYTES * capacity();
        }
        if (expiresAt != null) {
            bytes += ARRAY_HEADER_BYTES + (long) Long.BYTES * capacity();
        }
        if (messages != null) {
            bytes += ARRAY_HEADER_BYTES + (long) REFERENCE_BYTES * capacity();
        }
        if (offsets != null) {
            bytes += ARRAY_HEADER_BYTES + (long) Integer.BYTES * capacity();
        }
        return bytes;
    }

    boolean canAppend(long sequence) {
        return to < capacity() && fitsOffset(sequence);
    }

    boolean canPrepend(long sequence) {
        return from > 0 && fitsOffset(sequence);
    }

    private boolean fitsOffset(long sequence) {
        return from == to || Math.abs(sequence - base) < Integer.MAX_VALUE;
    }

    void append(
            long sequence, long position, int portion, int headerBytes, int bodyBytes, long expiresAtMillis,
            @Nullable Message message) {
        setSequence(to, sequence);
        set(to, position, portion, headerBytes, bodyBytes, expiresAtMillis, message);
        to++;
    }

    void prepend(
            long sequence, long position, int portion, int headerBytes, int bodyBytes, long expiresAtMillis,
            @Nullable Message message) {
        copyIfAliased();
        setSequence(from - 1, sequence);
        set(from - 1, position, portion, headerBytes, bodyBytes, expiresAtMillis, message);
        from--;
    }

    /** Puts an entry back into the hole it left. */
    void refill(
            int index, long position, int portion, int headerBytes, int bodyBytes, long expiresAtMillis,
            @Nullable Message message) {
        copyIfAliased();
        set(index, position, portion, headerBytes, bodyBytes, expiresAtMillis, message);
    }

    /** Inserts an entry at {@code index}; requires {@link #canAppend}. */
    void insert(
            int index, long sequence, long position, int portion, int headerBytes, int bodyBytes, long expiresAtMillis,
            @Nullable Message message) {
        copyIfAliased();
        allocateOffsets();
        shift(positions, index);
        shift(portions, index);
        shift(this.bodyBytes, index);
        shift(this.headerBytes, index);
        shift(expiresAt, index);
        shift(messages, index);
        shift(offsets, index);
        setSequence(index, sequence);
        set(index, position, portion, headerBytes, bodyBytes, expiresAtMillis, message);
        to++;
    }

    private void shift(@Nullable Object column, int index) {
        if (column != null) {
            System.arraycopy(column, index, column, index + 1, to - index);
        }
    }

    /** Moves the second half of the entries to a new chunk. */
    PagedIndexChunk split() {
        return splitAt((from + to) >>> 1);
    }

    /** Moves the entries from a slot on, which must not be the first, to a new chunk. That chunk may be empty. */
    PagedIndexChunk splitAt(int middle) {
        copyIfAliased();
        PagedIndexChunk tail = new PagedIndexChunk(Math.max(MIN_ENTRIES, to - middle), false);
        for (int i = middle; i < to; i++) {
            if (!isHole(i)) {
                tail.append(
                        sequence(i), positions[i], portions[i], headerBytes(i), bodyBytes[i], expiresAt(i), message(i));
                unpin(i);
                live--;
            }
        }
        to = middle;
        return tail;
    }

    private void setSequence(int index, long sequence) {
        if (from == to) {
            base = sequence - index;
            offsets = null;
        } else if (offsets == null && sequence != base + index) {
            allocateOffsets();
        }
        if (offsets != null) {
            offsets[index] = (int) (sequence - base);
        }
    }

    private void allocateOffsets() {
        if (offsets == null) {
            offsets = new int[capacity()];
            for (int i = from; i < to; i++) {
                offsets[i] = i;
            }
        }
    }

    private void set(
            int index, long position, int portion, int headerBytes, int bodyBytes, long expiresAtMillis,
            @Nullable Message message) {
        setHeaderBytes(index, headerBytes);
        if (expiresAtMillis != QueueEntry.NEVER && expiresAt == null) {
            expiresAt = new long[capacity()];
            Arrays.fill(expiresAt, QueueEntry.NEVER);
        }
        if (message != null && messages == null) {
            messages = new @Nullable Message[capacity()];
        }
        positions[index] = position;
        portions[index] = portion;
        this.bodyBytes[index] = bodyBytes;
        if (expiresAt != null) {
            expiresAt[index] = expiresAtMillis;
            minExpiresAt = Math.min(minExpiresAt, expiresAtMillis);
        }
        if (messages != null) {
            messages[index] = message;
            pinned += message == null ? 0 : 1;
        }
        extendPositionRange(position);
        live++;
    }

    private void extendPositionRange(long location) {
        if (location >= 0) {
            minPosition = Math.min(minPosition, PagedIndex.position(location));
            maxPosition = Math.max(maxPosition, PagedIndex.position(location));
        }
    }

    private void setHeaderBytes(int index, int bytes) {
        if (headerBytes == null && bytes != commonHeaderBytes) {
            if (live == 0) {
                commonHeaderBytes = bytes;
            } else {
                headerBytes = new int[capacity()];
                Arrays.fill(headerBytes, commonHeaderBytes);
            }
        }
        if (headerBytes != null) {
            headerBytes[index] = bytes;
        }
    }

    /** Leaves the slot unchanged for snapshots, except for the message reference. */
    void removeFirst() {
        unpin(from);
        from++;
        live--;
        skipHoles();
    }

    void remove(int index) {
        if (index == from) {
            removeFirst();
        } else {
            copyIfAliased();
            positions[index] = HOLE;
            unpin(index);
            live--;
        }
        compactIfSparse();
    }

    private void unpin(int index) {
        if (messages != null && messages[index] != null) {
            messages[index] = null;
            pinned--;
        }
    }

    private void skipHoles() {
        while (from < to && positions[from] == HOLE) {
            from++;
        }
    }

    /** Prepares an empty chunk for reuse; returns false if it is too large to keep or shared with a snapshot. */
    boolean reset() {
        if (aliased || capacity() > MIN_ENTRIES || offsets != null) {
            return false;
        }
        from = fillsBackwards ? capacity() : 0;
        to = from;
        minPosition = Long.MAX_VALUE;
        maxPosition = -1;
        minExpiresAt = QueueEntry.NEVER;
        return true;
    }

    void removeExpired(long nowMillis, long before, int skip, int max, PagedIndex.SequencedEntryVisitor out) {
        long soonest = QueueEntry.NEVER;
        int seen = 0;
        int remaining = max;
        for (int i = from; i < to; i++) {
            if (isHole(i)) {
                continue;
            }
            seen++;
            if (expiresAt(i) > nowMillis || seen <= skip || sequence(i) >= before || remaining == 0) {
                soonest = Math.min(soonest, expiresAt(i));
                continue;
            }
            remaining--;
            live--;
            out.entry(
                    sequence(i), positions[i], portions[i], headerBytes(i), bodyBytes[i], expiresAt(i), message(i));
            copyIfAliased();
            positions[i] = HOLE;
            unpin(i);
        }
        minExpiresAt = soonest;
        skipHoles();
        compactIfSparse();
    }

    /** Prevents a few surviving entries from retaining a large chunk. */
    private void compactIfSparse() {
        if (live > 0 && live <= capacity() / 4 && capacity() > MIN_ENTRIES) {
            compact();
        }
    }

    /** Copies the live entries into right-sized columns with at least one free slot. */
    void compact() {
        int capacity = Math.max(MIN_ENTRIES, Integer.highestOneBit(live) * 2);
        int[] newOffsets = new int[capacity];
        long[] newPositions = new long[capacity];
        int[] newPortions = new int[capacity];
        int[] newBodyBytes = new int[capacity];
        int[] newHeaderBytes = headerBytes == null ? null : new int[capacity];
        long[] newExpiresAt = minExpiresAt == QueueEntry.NEVER ? null : new long[capacity];
        @Nullable Message[] newMessages = pinned == 0 ? null : new @Nullable Message[capacity];
        int count = 0;
        for (int i = from; i < to; i++) {
            if (isHole(i)) {
                continue;
            }
            newOffsets[count] = (int) (sequence(i) - base);
            newPositions[count] = positions[i];
            newPortions[count] = portions[i];
            newBodyBytes[count] = bodyBytes[i];
            if (newHeaderBytes != null) {
                newHeaderBytes[count] = headerBytes(i);
            }
            if (newExpiresAt != null) {
                newExpiresAt[count] = expiresAt(i);
            }
            if (newMessages != null) {
                newMessages[count] = message(i);
            }
            count++;
        }
        offsets = newOffsets;
        positions = newPositions;
        portions = newPortions;
        bodyBytes = newBodyBytes;
        headerBytes = newHeaderBytes;
        expiresAt = newExpiresAt;
        messages = newMessages;
        from = 0;
        to = count;
        aliased = false;
    }

    boolean overlaps(long lowest, long highest) {
        return minPosition <= highest && maxPosition >= lowest;
    }

    void move(long lowest, long highest, LongUnaryOperator relocation, PagedIndex.RelocationListener out) {
        long min = Long.MAX_VALUE;
        long max = -1;
        for (int i = from; i < to; i++) {
            if (positions[i] < 0) {
                continue;
            }
            long mark = positions[i] & PagedIndex.TRANSIENT;
            long position = positions[i] - mark;
            if (position >= lowest && position <= highest) {
                long target = relocation.applyAsLong(position);
                if (target >= 0) {
                    copyIfAliased();
                    positions[i] = target + mark;
                    out.onMoved(position, target, portions[i]);
                    position = target;
                }
            }
            min = Math.min(min, position);
            max = Math.max(max, position);
        }
        minPosition = min;
        maxPosition = max;
    }

    /** Removes the flag {@link PagedIndex#TRANSIENT} from an entry that has it, and returns whether it did. */
    boolean clearTransientFlag(int index) {
        if (!PagedIndex.isTransient(positions[index])) {
            return false;
        }
        copyIfAliased();
        positions[index] -= PagedIndex.TRANSIENT;
        return true;
    }

    /** Offers the pinned messages, newest first; returns whether {@code pager} may accept more. */
    boolean pageOutPinned(PagedIndex.PageOutWriter pager) {
        for (int i = to - 1; i >= from && pinned > 0; i--) {
            Message message = message(i);
            if (message == null) {
                continue;
            }
            long position = pager.page(sequence(i), message);
            if (position == PagedIndex.PageOutWriter.STOP) {
                return false;
            }
            if (position >= 0) {
                copyIfAliased();
                positions[i] = position + PagedIndex.TRANSIENT;
                portions[i] = pager.portion();
                extendPositionRange(position);
                unpin(i);
            }
        }
        if (pinned == 0) {
            messages = null;
        }
        return true;
    }

    PagedIndex.ChunkColumns aliasColumns() {
        aliased = true;
        return new PagedIndex.ChunkColumns(
                positions, portions, commonHeaderBytes, headerBytes, bodyBytes, expiresAt, base, offsets, from, to);
    }

    private void copyIfAliased() {
        if (aliased) {
            aliased = false;
            positions = positions.clone();
            portions = portions.clone();
            bodyBytes = bodyBytes.clone();
            headerBytes = headerBytes == null ? null : headerBytes.clone();
            expiresAt = expiresAt == null ? null : expiresAt.clone();
            offsets = offsets == null ? null : offsets.clone();
        }
    }
}
