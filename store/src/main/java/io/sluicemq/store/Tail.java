package io.sluicemq.store;

import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;

/**
 * The in-memory end of the journal, where all threads claim space concurrently.
 *
 * <p>A claim is one atomic add on the current buffer. The claim that overflows the buffer seals it, and the first
 * thread to acquire {@code rotating} installs the next one. No thread blocks on that flag: after a short spin the claim
 * fails, and {@code onCapacity} signals when to retry.
 *
 * <p>Invariants: positions are unique and contiguous within a segment; a segment's last {@link RecordFormat#SEAL_BYTES}
 * are never claimed; at most {@code maxBuffers} buffers plus one oversized buffer are in use.
 */
final class Tail {

    private static final int SPINS = 64;

    private final int bufferBytes;
    private final int maxBuffers;
    private final Segments segments;
    private final ConcurrentLinkedQueue<AppendBuffer> free = new ConcurrentLinkedQueue<>();
    private final AtomicBoolean turning = new AtomicBoolean();
    private final AtomicBoolean longRecordInUse = new AtomicBoolean();
    private final AtomicReference<Segment> spare = new AtomicReference<>();
    private volatile AppendBuffer current;
    private int allocated; // guarded by `rotating`
    private volatile boolean turnedAway;
    private volatile long wantedSegmentBytes;
    private Runnable onRoom;
    private Runnable onSpareWanted;

    /** @param end position of the next record, in the last segment */
    Tail(LogOptions options, Segments segments, Segment last, long end) {
        this.bufferBytes = options.bufferBytes();
        this.maxBuffers = options.buffers();
        this.segments = segments;
        int capacity = (int) Math.min(bufferBytes, last.end - RecordFormat.SEAL_BYTES - end);
        this.current = new AppendBuffer(0, AppendBuffer.allocate(bufferBytes), last, end, capacity, 0);
        this.allocated = 1;
    }

    /**
     * @param onRoom called on any thread when a failed claim may succeed
     * @param onSpareWanted called when the spare segment is missing or too small
     */
    void tell(Runnable onRoom, Runnable onSpareWanted) {
        this.onRoom = onRoom;
        this.onSpareWanted = onSpareWanted;
    }

    AppendBuffer current() {
        return current;
    }

    /** Claims an aligned size, including the header. Returns the position or {@link LogPort#NO_ROOM}. */
    long claim(int bytes, Claim claim) {
        for (int spins = 0; spins < SPINS; spins++) {
            AppendBuffer buffer = current;
            int offset = buffer.claim(bytes);
            if (offset >= 0) {
                claim.set(buffer, offset);
                return buffer.base + offset;
            }
            if (current != buffer) {
                continue;
            }
            if (spins == SPINS - 1) {
                turnedAway = true; // the rotating thread checks this after releasing the flag
            }
            if (turning.compareAndSet(false, true)) {
                AppendBuffer turned;
                try {
                    turned = current != buffer ? null : turn(buffer, bytes);
                } finally {
                    turning.set(false);
                }
                if (turnedAway) {
                    turnedAway = false;
                    onRoom.run();
                }
                if (turned != null) {
                    claim.set(turned, 0);
                    return turned.base;
                }
                if (current == buffer && buffer.sealed() != AppendBuffer.OPEN) {
                    return LogPort.NO_ROOM;
                }
            }
            Thread.onSpinWait();
        }
        return LogPort.NO_ROOM;
    }

    /** Installs the next buffer with the caller's record claimed at offset 0; returns null if none is available. */
    private AppendBuffer turn(AppendBuffer buffer, int bytes) {
        int sealed = buffer.sealed();
        if (sealed == AppendBuffer.OPEN) {
            return null; // the overflowing claim has not published the end offset yet
        }
        long end = buffer.base + sealed;
        Segment segment = buffer.segment;
        long room = segment.end - RecordFormat.SEAL_BYTES - end;
        boolean newSegment = room < bytes;
        if (newSegment) {
            segment = spare.get();
            room = segment == null ? 0 : segment.end - RecordFormat.SEAL_BYTES - segment.firstRecord();
            if (room < bytes) {
                wantedSegmentBytes = Math.max(wantedSegmentBytes, segmentBytesFor(bytes));
                onSpareWanted.run();
                return null;
            }
            end = segment.firstRecord();
        }
        AppendBuffer next = take(segment, end, room, bytes);
        if (next == null) {
            return null;
        }
        if (newSegment) {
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

    private AppendBuffer take(Segment segment, long base, long room, int bytes) {
        if (bytes > bufferBytes) {
            if (!longRecordInUse.compareAndSet(false, true)) {
                return null;
            }
            boolean done = false;
            try {
                AppendBuffer own = new AppendBuffer(-1, AppendBuffer.allocate(bytes), segment, base, bytes, bytes);
                done = true;
                return own;
            } finally {
                if (!done) {
                    longRecordInUse.set(false); // allocation failed; a later attempt may succeed
                }
            }
        }
        int capacity = (int) Math.min(bufferBytes, room);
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
    void giveBack(AppendBuffer buffer) {
        if (buffer.slot >= 0) {
            free.add(buffer);
        }
        onRoom.run();
    }

    void longRecordWritten() {
        longRecordInUse.set(false);
        onRoom.run();
    }

    static long segmentBytesFor(int recordBytes) {
        long bytes = SegmentHeader.BYTES + (long) recordBytes + RecordFormat.SEAL_BYTES;
        return (bytes + SegmentHeader.BYTES - 1) / SegmentHeader.BYTES * SegmentHeader.BYTES;
    }

    /** The spare segment size required by a failed claim, or 0. */
    long wantedSegmentBytes() {
        return wantedSegmentBytes;
    }

    /** The preallocated next segment, or null. */
    Segment spare() {
        return spare.get();
    }

    /** Replaces the spare; returns false if {@code old} is already in use. Housekeeping thread only. */
    boolean offerSpare(Segment old, Segment fresh) {
        boolean offered = spare.compareAndSet(old, fresh);
        onRoom.run();
        return offered;
    }

    Segment lastSegment() {
        return current.segment;
    }

    /** Called when allocation fails. A retried claim requests the size again. */
    void forgetWanted() {
        wantedSegmentBytes = 0;
    }

    long claimedEnd() {
        AppendBuffer buffer = current;
        while (buffer.isBeingSealed()) {
            Thread.onSpinWait(); // the sealing thread is one store away from publishing the end
        }
        return buffer.base + buffer.claimedBytes();
    }
}
