package io.sluicemq.store;

import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * The in-memory end of the journal, where all threads claim space concurrently.
 *
 * <p>A claim is one atomic add on the current buffer. The claim that overflows the buffer seals it, and the first
 * thread to acquire {@code rotating} installs the next one. No thread blocks on that flag: after a short spin the claim
 * fails, and {@code onCapacity} signals when to retry.
 *
 * <p>Invariants: positions are unique and contiguous within a segment; a segment's last {@link JournalRecordFormat#SEAL_BYTES}
 * are never claimed; at most {@code maxBuffers} buffers plus one oversized buffer are in use; only the holder of
 * {@code rotating} removes the spare.
 */
final class JournalTail {

    private static final int MAX_SPINS = 64;

    private final int bufferBytes;
    private final int maxBuffers;
    private final ActiveSegmentList segments;
    private final ConcurrentLinkedQueue<AppendBuffer> free = new ConcurrentLinkedQueue<>();
    private final AtomicBoolean rotating = new AtomicBoolean();
    private final AtomicBoolean oversizedInUse = new AtomicBoolean();
    private final AtomicReference<@Nullable JournalSegment> spare = new AtomicReference<>();
    private volatile AppendBuffer current;
    private int allocated; // guarded by `rotating`
    private volatile boolean contended;
    private volatile long wantedSegmentBytes;
    private volatile boolean reserveWanted;
    private Runnable onCapacity = () -> {};
    private Runnable onSpareWanted = () -> {};

    /** @param end position of the next record, in the last segment */
    JournalTail(JournalOptions options, ActiveSegmentList segments, JournalSegment last, long end) {
        this.bufferBytes = options.bufferBytes();
        this.maxBuffers = options.buffers();
        this.segments = segments;
        int capacity = (int) Math.min(bufferBytes, last.end - JournalRecordFormat.SEAL_BYTES - end);
        this.current = new AppendBuffer(0, AppendBuffer.allocate(bufferBytes), last, end, capacity, 0);
        this.allocated = 1;
    }

    /**
     * @param onCapacity called on any thread when a failed claim may succeed
     * @param onSpareWanted called when the spare segment is missing or too small
     */
    void setListeners(Runnable onCapacity, Runnable onSpareWanted) {
        this.onCapacity = onCapacity;
        this.onSpareWanted = onSpareWanted;
    }

    AppendBuffer current() {
        return current;
    }

    /** Claims an aligned size, including the header. Returns the position or {@link JournalClient#NO_CAPACITY}. */
    long claim(int bytes, RecordReservation claim) {
        for (int spins = 0; spins < MAX_SPINS; spins++) {
            AppendBuffer buffer = current;
            int offset = buffer.claim(bytes);
            if (offset >= 0) {
                claim.set(buffer, offset);
                return buffer.base + offset;
            }
            if (current != buffer) {
                continue;
            }
            if (spins == MAX_SPINS - 1) {
                contended = true; // the rotating thread checks this after releasing the flag
            }
            if (rotating.compareAndSet(false, true)) {
                AppendBuffer rotated;
                try {
                    rotated = current != buffer ? null : rotate(buffer, bytes);
                } finally {
                    rotating.set(false);
                }
                if (contended) {
                    contended = false;
                    onCapacity.run();
                }
                if (rotated != null) {
                    claim.set(rotated, 0);
                    return rotated.base;
                }
                if (current == buffer && buffer.sealed() != AppendBuffer.OPEN) {
                    return JournalClient.NO_CAPACITY;
                }
            }
            Thread.onSpinWait();
        }
        return JournalClient.NO_CAPACITY;
    }

    /** Installs the next buffer with the caller's record claimed at offset 0; returns null if none is available. */
    private @Nullable AppendBuffer rotate(AppendBuffer buffer, int bytes) {
        int sealed = buffer.sealed();
        if (sealed == AppendBuffer.OPEN) {
            return null; // the overflowing claim has not published the end offset yet
        }
        long end = buffer.base + sealed;
        JournalSegment segment = buffer.segment;
        long available = segment.end - JournalRecordFormat.SEAL_BYTES - end;
        boolean newSegment = available < bytes;
        if (newSegment) {
            segment = spare.get();
            available = segment == null ? 0 : segment.end - JournalRecordFormat.SEAL_BYTES - segment.firstRecord();
            if (segment == null || available < bytes) {
                wantedSegmentBytes = Math.max(wantedSegmentBytes, segmentBytesFor(bytes));
                onSpareWanted.run();
                return null;
            }
            end = segment.firstRecord();
        }
        AppendBuffer next = take(segment, end, available, bytes);
        if (next == null) {
            return null;
        }
        if (newSegment) {
            buffer.segment.unusedEndBytes = buffer.segment.end - buffer.base - sealed;
            segments.add(segment);
            wantedSegmentBytes = 0;
        }
        buffer.next = next;
        current = next;
        if (newSegment) {
            spare.set(null); // after `current`, which the housekeeper reads when it finds no spare
            onSpareWanted.run();
        }
        return next;
    }

    private @Nullable AppendBuffer take(JournalSegment segment, long base, long available, int bytes) {
        if (bytes > bufferBytes) {
            if (!oversizedInUse.compareAndSet(false, true)) {
                return null;
            }
            boolean done = false;
            try {
                AppendBuffer own = AppendBuffer.oversized(segment, base, bytes);
                done = true;
                return own;
            } finally {
                if (!done) {
                    oversizedInUse.set(false); // allocation failed; a later attempt may succeed
                }
            }
        }
        int capacity = (int) Math.min(bufferBytes, available);
        AppendBuffer old = free.poll();
        if (old != null) {
            return new AppendBuffer(old.slot, old.memory, segment, base, capacity, bytes);
        }
        if (allocated == maxBuffers) {
            return null;
        }
        AppendBuffer fresh = new AppendBuffer(
                allocated, AppendBuffer.allocate(bufferBytes), segment, base, capacity, bytes);
        allocated++;
        return fresh;
    }

    /** Returns a buffer to the pool. The writer must have zeroed it. */
    void recycle(AppendBuffer buffer) {
        if (buffer.slot >= 0) {
            free.add(buffer);
        }
        onCapacity.run();
    }

    void onOversizedWritten() {
        oversizedInUse.set(false);
        onCapacity.run();
    }

    static long segmentBytesFor(int recordBytes) {
        long bytes = SegmentHeader.BYTES + (long) recordBytes + JournalRecordFormat.SEAL_BYTES;
        return (bytes + SegmentHeader.BYTES - 1) / SegmentHeader.BYTES * SegmentHeader.BYTES;
    }

    /** The spare segment size required by a failed claim, or 0. */
    long wantedSegmentBytes() {
        return wantedSegmentBytes;
    }

    /** Asks for a spare even if only a small one fits on the disk. */
    void requestReserve() {
        if (!reserveWanted) {
            reserveWanted = true;
            onSpareWanted.run();
        }
    }

    boolean isReserveWanted() {
        return reserveWanted;
    }

    /** The preallocated next segment, or null. */
    @Nullable
    JournalSegment spare() {
        return spare.get();
    }

    /** Installs the spare, of which there must be none. Housekeeping thread only. */
    void offerSpare(JournalSegment fresh) {
        spare.set(fresh);
        reserveWanted = false;
        onCapacity.run();
    }

    /**
     * Removes the spare so that its file can be deleted. Housekeeping thread only.
     *
     * @return false if the segment is in use, or a rotation is in progress and may be about to use it
     */
    boolean withdrawSpare(JournalSegment expected) {
        if (!rotating.compareAndSet(false, true)) {
            return false;
        }
        boolean withdrawn = spare.compareAndSet(expected, null);
        rotating.set(false);
        onCapacity.run(); // a claim may have failed while the flag was held
        return withdrawn;
    }

    JournalSegment lastSegment() {
        return current.segment;
    }

    /** Called when allocation fails. A retried claim requests the size again. */
    void clearWantedSize() {
        wantedSegmentBytes = 0;
    }

    /** Returns the bytes of the last segment that follow all claims. */
    long unclaimedBytes() {
        AppendBuffer buffer = current;
        return buffer.segment.end - JournalRecordFormat.SEAL_BYTES - claimedEnd(buffer);
    }

    long claimedEnd() {
        return claimedEnd(current);
    }

    private static long claimedEnd(AppendBuffer buffer) {
        while (buffer.isBeingSealed()) {
            Thread.onSpinWait(); // the sealing thread is one store away from publishing the end
        }
        return buffer.base + buffer.claimedBytes();
    }
}
