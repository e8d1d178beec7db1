package io.sluicemq.store;

import java.lang.foreign.Arena;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * An in-memory range of the journal. Any thread claims space with one atomic add; only the writer consumes complete
 * records and recycles the memory. Each reuse gets a new instance, so a thread with a stale reference cannot claim
 * space in recycled memory.
 *
 * <p>Invariants: {@code memory} is zero after the last claim, a record's length is 0 until the record is complete, and
 * no claim succeeds once {@code sealed} is set.
 */
final class AppendBuffer {

    static final int OPEN = -1;

    private static final VarHandle CLAIMED;

    static {
        try {
            CLAIMED = MethodHandles.lookup().findVarHandle(AppendBuffer.class, "claimed", long.class);
        } catch (ReflectiveOperationException e) {
            throw new ExceptionInInitializerError(e);
        }
    }

    /** Index in the buffer pool; negative for a buffer dedicated to one oversized record. */
    final int slot;
    final ByteBuffer memory;
    final JournalSegment segment;
    /** Position of the first byte. */
    final long base;
    final int capacity;

    private volatile long claimed;
    /** End offset of the last record. Written by the one claim that overflows the buffer. */
    private volatile int sealed = OPEN;
    /** Written by the thread that rotates buffers; read by the writer and readers. */
    volatile @Nullable AppendBuffer next;
    /** Set when the memory is recycled and may hold other records. */
    volatile boolean reused;

    /** Owns the memory of an oversized record; null for pooled memory. */
    private @Nullable Arena arena;
    /** The users of {@link #arena}: the appending thread, the writer and any readers. */
    private final AtomicInteger users = new AtomicInteger(2);

    /** @param firstClaim size of the record already claimed at offset 0, or 0 */
    AppendBuffer(int slot, ByteBuffer memory, JournalSegment segment, long base, int capacity, int firstClaim) {
        this.slot = slot;
        this.memory = memory;
        this.segment = segment;
        this.base = base;
        this.capacity = capacity;
        this.claimed = firstClaim;
    }

    /**
     * Creates a buffer for one oversized record. It is freed explicitly, because buffers that await garbage collection
     * would exhaust direct memory. The appending thread and the writer must each call {@link #release}.
     */
    @SuppressWarnings("MustBeClosedChecker") // the last release closes the arena
    static AppendBuffer oversized(JournalSegment segment, long base, int bytes) {
        Arena arena = Arena.ofShared();
        ByteBuffer memory = arena.allocate(bytes, JournalRecordFormat.ALIGNMENT).asByteBuffer();
        AppendBuffer buffer = new AppendBuffer(-1, memory.order(ByteOrder.LITTLE_ENDIAN), segment, base, bytes, bytes);
        buffer.arena = arena;
        return buffer;
    }

    /** Keeps the memory allocated until {@link #release}; returns false if it has been freed. */
    boolean tryRetain() {
        return slot >= 0 || users.getAndUpdate(count -> count == 0 ? 0 : count + 1) > 0;
    }

    void release() {
        if (slot < 0 && users.decrementAndGet() == 0) {
            Objects.requireNonNull(arena).close();
        }
    }

    /** See {@link Journal#tryCopyBuffered}. The record starts at {@code recordOffset} in this buffer. */
    boolean tryCopy(int recordOffset, int type, int offset, ByteBuffer target) {
        int start = JournalRecordFormat.HEADER_BYTES + offset;
        if (slot < 0 || JournalRecordFormat.type(memory, recordOffset) != type
                || start + target.remaining() > capacity - recordOffset) {
            return false;
        }
        target.put(target.position(), memory, recordOffset + start, target.remaining());
        VarHandle.acquireFence();
        return !reused;
    }

    /** Zeroed memory, aligned so that a length can be written atomically. */
    static ByteBuffer allocate(int bytes) {
        return ByteBuffer.allocateDirect(bytes + JournalRecordFormat.ALIGNMENT)
                .alignedSlice(JournalRecordFormat.ALIGNMENT)
                .limit(bytes)
                .slice()
                .order(ByteOrder.LITTLE_ENDIAN);
    }

    /** Returns the offset of the claimed bytes, or -1 if they do not fit, in which case all later claims fail too. */
    int claim(int bytes) {
        long offset = (long) CLAIMED.getAndAdd(this, (long) bytes);
        if (offset + bytes <= capacity) {
            return (int) offset;
        }
        if (offset <= capacity) {
            sealed = (int) offset;
        }
        return -1;
    }

    /** Returns the end offset of the last record, or {@link #OPEN} if the buffer is not sealed. */
    int sealed() {
        return sealed;
    }

    /** Whether a claim has overflowed the buffer but has not yet published the end offset. */
    boolean isBeingSealed() {
        return claimed > capacity && sealed == OPEN;
    }

    /** An upper bound on the bytes to write; claimed records may still be incomplete. */
    int claimedBytes() {
        int end = sealed;
        return end != OPEN ? end : (int) Math.min(claimed, capacity);
    }

    /** Returns the end of the consecutive complete records that start at {@code from} and before {@code limit}. */
    int completeEnd(int from, int limit) {
        int stop = Math.min(limit, claimedBytes());
        int end = from;
        while (end < stop) {
            int length = JournalRecordFormat.lengthAcquire(memory, end);
            if (length == 0) {
                break;
            }
            end += JournalRecordFormat.aligned(length);
        }
        return end;
    }
}
