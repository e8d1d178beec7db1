package io.sluicemq.store;

import java.nio.ByteBuffer;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * A byte sequence that is stored as chunk records, and the positions of those records. It is reference-counted, and
 * retains its records until the last reference is released. Thread-safe.
 *
 * <pre>
 *  chunk record = id (i64) index (i32) offset (i32) bytes
 *
 *  id      the position at which the first chunk was written
 *  index   the number of preceding chunks
 *  offset  the number of bytes in them
 * </pre>
 */
public final class ChunkSequence {

    /** The bytes of a chunk record that precede its data. */
    public static final int PREFIX_BYTES = 16;

    static final int INDEX_AT = 8;
    static final int OFFSET_AT = 12;

    /** The heap size of one chunk's entry. */
    static final int ENTRY_BYTES = Long.BYTES + Integer.BYTES;

    /** The position of a chunk that recovery has not found. */
    static final long MISSING = 0;

    /** The position of each chunk, and the offset after it. Not thread-safe. */
    static final class Entries {
        long[] positions = new long[2];
        int[] ends = new int[2];
        int count;

        int offset(int index) {
            return index == 0 ? 0 : ends[index - 1];
        }

        int payloadBytes(int index) {
            return PREFIX_BYTES + ends[index] - offset(index);
        }

        /** Adds or replaces a chunk. Recovery may find them in any order. */
        void put(int index, long position, int end) {
            if (index >= positions.length) {
                int capacity = Math.max(index + 1, positions.length + positions.length / 2);
                positions = Arrays.copyOf(positions, capacity);
                ends = Arrays.copyOf(ends, capacity);
            }
            positions[index] = position;
            ends[index] = end;
            count = Math.max(count, index + 1);
        }
    }

    private final ChunkIndex owner;
    private final long id;
    private final Entries entries;
    private int references = 1;
    /** The position of the record whose body this is a copy of, or {@link #MISSING}. */
    private volatile long origin = MISSING;
    private volatile @Nullable CorruptJournalException corruption;

    ChunkSequence(ChunkIndex owner, long id, Entries entries) {
        this.owner = owner;
        this.id = id;
        this.entries = entries;
    }

    public long id() {
        return id;
    }

    long origin() {
        return origin;
    }

    void origin(long position) {
        origin = position;
    }

    /** Returns the number of chunks. */
    public synchronized int count() {
        return entries.count;
    }

    /** Returns the number of bytes. */
    public synchronized int length() {
        return entries.offset(entries.count);
    }

    /** Returns the number of bytes before a chunk; the index may equal {@link #count}. */
    public synchronized int offset(int index) {
        return entries.offset(index);
    }

    /** Returns the index of the chunk that contains the byte at {@code offset}. */
    public synchronized int indexOf(int offset) {
        int found = Arrays.binarySearch(entries.ends, 0, entries.count, offset);
        return found >= 0 ? found + 1 : -found - 1;
    }

    /** Returns the current position of a chunk. Compaction can change it at any time. */
    public synchronized long position(int index) {
        return entries.positions[index];
    }

    /** Checks that a record is the chunk with this index, and if so advances the payload to the data. */
    public synchronized boolean skipPrefix(int index, ByteBuffer payload) {
        return payload.remaining() == payloadBytes(index) && payload.getLong() == id && payload.getInt() == index
                && payload.getInt() == offset(index);
    }

    /** Returns why a chunk is known to be unreadable, or null. */
    public @Nullable CorruptJournalException corruption() {
        return corruption;
    }

    public void markCorrupt(CorruptJournalException cause) {
        corruption = cause;
    }

    /** Adds a reference; returns false if the sequence has been deleted. */
    public synchronized boolean retain() {
        if (references > 0) {
            references++;
        }
        return references > 0;
    }

    public void release() {
        synchronized (this) {
            if (references == 0) {
                throw new IllegalStateException("chunk sequence " + id + " is already deleted");
            }
            if (--references > 0) {
                return;
            }
        }
        owner.delete(this);
    }

    synchronized boolean isDeleted() {
        return references == 0;
    }

    synchronized int payloadBytes(int index) {
        return entries.payloadBytes(index);
    }

    synchronized void add(long position, int bytes) {
        entries.put(entries.count, position, length() + bytes);
    }

    /** Takes over the copy of a chunk, unless the sequence is deleted; returns the result of {@link Journal#release}. */
    synchronized boolean move(int index, long to, Journal journal) {
        if (references == 0) {
            return false;
        }
        long from = entries.positions[index];
        entries.positions[index] = to;
        journal.retain(to, payloadBytes(index), 1);
        return journal.release(from, payloadBytes(index), 1);
    }
}
