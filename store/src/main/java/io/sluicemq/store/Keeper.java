package io.sluicemq.store;

import io.sluicemq.base.LogEvent;
import io.sluicemq.store.disk.Disk;
import io.sluicemq.store.disk.DiskFile;
import io.sluicemq.store.disk.DiskFull;
import java.io.IOException;

/**
 * Preallocates the next segment, monitors disk space, deletes unused segments and drives compaction.
 *
 * <p>Invariant: while the journal is open, a spare segment exists or is being allocated. The journal is full while
 * allocation fails, free space is below the limit (checked twice per second), or another segment would exceed the
 * maximum size. In the last case a regular spare is still allocated, so that acknowledgements and deletions can always
 * be written.
 */
final class Keeper implements Workers.Step {

    private static final long SPACE_LOOK_NANOS = 500_000_000;
    private static final long DELETE_AGAIN_NANOS = 10_000_000_000L;
    /** How long a failing allocation for an oversized record keeps the journal full for smaller records. */
    private static final long UNMET_NANOS = 10_000_000_000L;
    private static final int ALLOCATE_BYTES = 4 << 20;
    private static final String NEW_SUFFIX = CheckpointFile.NEW_SUFFIX;

    private final Log log;
    private final Disk disk;
    private final Segments segments;
    private final Tail tail;
    private final LogOptions options;
    private final Workers workers;
    private final Checkpointer checkpointer;
    private final Compactor compactor;
    private final Runnable segmentDeleted;
    private volatile boolean closing;

    private Segment making;
    private DiskFile file;
    private String fileName;
    private long allocated;
    private String noSpare;
    private String belowFloor;
    private long spareNotBefore;
    private long unmetBytes;
    private long unmetSince;
    private long floorNotBefore;
    private long deleteNotBefore;

    Keeper(
            Log log,
            Disk disk,
            Segments segments,
            Tail tail,
            LogOptions options,
            Workers workers,
            Checkpointer checkpointer,
            Compactor compactor,
            Runnable segmentDeleted) {
        this.log = log;
        this.disk = disk;
        this.segments = segments;
        this.tail = tail;
        this.options = options;
        this.workers = workers;
        this.checkpointer = checkpointer;
        this.compactor = compactor;
        this.segmentDeleted = segmentDeleted;
        long now = workers.nanoTime();
        spareNotBefore = now;
        floorNotBefore = now;
        deleteNotBefore = now;
    }

    void close() {
        closing = true;
    }

    @Override
    public long run() {
        if (closing) {
            return ended();
        }
        if (log.state().isFinal()) {
            return Workers.UNTIL_WOKEN;
        }
        try {
            long now = workers.nanoTime();
            long pause = Math.min(prepareSpare(now), watchFloor(now));
            pause = Math.min(pause, tellRoom()); // before the new spare is offered, so the size limit holds
            return Math.min(Math.min(pause, deleteIdle(now)), compact(now));
        } catch (IOException | RuntimeException | Error e) {
            log.fail("journal segment maintenance failed: " + e, e);
            return Workers.UNTIL_WOKEN;
        }
    }

    private long compact(long now) throws IOException {
        if (compactor == null) {
            return Workers.UNTIL_WOKEN;
        }
        try {
            return compactor.step(now, checkpointer.oldestNeeded());
        } catch (DamagedLog e) {
            log.tell(LogEvent.SEGMENT_NOT_EMPTIED, "Failed to compact a journal segment", e);
            compactor.giveUp();
            return 0;
        }
    }

    private long prepareSpare(long now) throws IOException {
        Segment spare = tail.spare();
        long wantedBytes = Math.max(tail.wantedSegmentBytes(), unmetBytes);
        if (making == null) {
            if (spare != null && spare.sizeBytes() >= wantedBytes) {
                noSpare = null;
                unmetBytes = 0;
                return Workers.UNTIL_WOKEN;
            }
            if (now < spareNotBefore) {
                return spareNotBefore - now;
            }
        }
        // A regular segment must fit as well, or the journal would be full as soon as the oversized one exists.
        String tooMuch = making != null || wantedBytes <= options.segmentBytes()
                ? null
                : beyondLargest(wantedBytes + options.segmentBytes() - (spare == null ? 0 : spare.sizeBytes()));
        if (tooMuch != null) {
            noSpare = tooMuch;
            return waitForRoom(wantedBytes, now);
        }
        try {
            if (making == null) {
                begin(spare, Math.max(options.segmentBytes(), wantedBytes));
                return 0;
            }
            if (allocated < making.sizeBytes()) {
                int bytes = (int) Math.min(ALLOCATE_BYTES, making.sizeBytes() - allocated);
                file.allocateZeros(allocated, bytes);
                file.sync();
                allocated += bytes;
                return 0;
            }
            finish();
            noSpare = null;
            return 0;
        } catch (DiskFull e) {
            noSpare = "not enough disk space in " + disk.location() + " for the next segment of "
                    + Math.max(options.segmentBytes(), wantedBytes) + " bytes" + aboveFloor();
            drop();
            return waitForRoom(wantedBytes, now);
        }
    }

    private long waitForRoom(long wantedBytes, long now) {
        tail.forgetWanted();
        rememberUnmet(wantedBytes, now);
        spareNotBefore = now + SPACE_LOOK_NANOS;
        return SPACE_LOOK_NANOS;
    }

    /** Returns the reason if adding {@code bytes} would exceed the maximum journal size, otherwise null. */
    private String beyondLargest(long bytes) {
        if (options.maxBytes() == 0) {
            return null;
        }
        Segment spare = tail.spare(); // read first: a spare is added to the index before it is cleared
        long total = making == null ? 0 : making.sizeBytes();
        boolean spareInUse = spare == null;
        for (Segment segment : segments.all()) {
            total += segment.sizeBytes();
            spareInUse |= segment == spare;
        }
        total += spareInUse ? 0 : spare.sizeBytes();
        return total + bytes <= options.maxBytes()
                ? null
                : "the journal in " + disk.location() + " uses " + total + " bytes; another " + bytes
                        + " would exceed storage.max-size " + options.maxBytes();
    }

    /** A spare too small for a waiting record must not count as capacity, or the full state would flap. */
    private void rememberUnmet(long wantedBytes, long now) {
        if (tail.spare() == null || unmetBytes > 0 && now - unmetSince >= UNMET_NANOS) {
            unmetBytes = 0;
            return;
        }
        if (unmetBytes == 0) {
            unmetSince = now;
        }
        unmetBytes = wantedBytes;
    }

    private String aboveFloor() {
        return options.freeSpaceFloorBytes() == 0 ? "" : " above the disk-free-limit of " + options.freeSpaceFloorBytes();
    }

    /** Starts allocating a spare segment, replacing the existing one if it is too small. */
    private void begin(Segment spare, long bytes) throws IOException {
        long freedBytes = spare == null ? 0 : spare.sizeBytes();
        if (disk.usableBytes() + freedBytes - bytes < options.freeSpaceFloorBytes()) {
            throw new DiskFull("the next segment would reduce free space below disk-free-limit", null);
        }
        long start;
        if (spare == null) {
            start = tail.lastSegment().end;
        } else if (tail.offerSpare(spare, null)) {
            start = spare.start;
            disk.delete(spare.fileName());
        } else {
            return; // the spare was just taken; the next step allocates a new one
        }
        Segment next = new Segment(start, start + bytes);
        fileName = next.fileName() + NEW_SUFFIX;
        file = disk.create(fileName);
        making = next;
        allocated = 0;
    }

    private void finish() throws IOException {
        file.write(new SegmentHeader(making.start, log.id()).encode(), 0);
        file.sync();
        file.close();
        file = null;
        disk.rename(fileName, making.fileName());
        disk.syncDirectory();
        Segment ready = making;
        making = null;
        tail.offerSpare(null, ready);
    }

    private void drop() throws IOException {
        if (file != null) {
            file.close();
            file = null;
            disk.delete(fileName);
        }
        making = null;
    }

    private long watchFloor(long now) throws IOException {
        if (options.freeSpaceFloorBytes() == 0) {
            return Workers.UNTIL_WOKEN;
        }
        if (now >= floorNotBefore) {
            long usable = disk.usableBytes();
            belowFloor = usable >= options.freeSpaceFloorBytes()
                    ? null
                    : "the disk of " + disk.location() + " has " + usable + " bytes free, below the disk-free-limit of "
                            + options.freeSpaceFloorBytes();
            floorNotBefore = now + SPACE_LOOK_NANOS;
        }
        return floorNotBefore - now;
    }

    private long tellRoom() {
        String reason = belowFloor != null ? belowFloor : noSpare;
        boolean again = log.full(reason != null ? reason : beyondLargest(options.segmentBytes()));
        return again ? SPACE_LOOK_NANOS : Workers.UNTIL_WOKEN;
    }

    private long deleteIdle(long now) {
        if (now < deleteNotBefore) {
            return deleteNotBefore - now;
        }
        long oldestNeeded = checkpointer.oldestNeeded();
        boolean any = false;
        for (Segment segment : segments.all()) {
            if (segment.end > oldestNeeded) {
                break;
            }
            if (!segment.isIdle() || compactor != null && compactor.isAt(segment)) {
                continue;
            }
            segment.deleted = true;
            if (!segment.isIdle()) {
                segment.deleted = false; // a read started before it could see the flag
                continue;
            }
            try {
                disk.delete(segment.fileName());
            } catch (IOException e) {
                log.tell(LogEvent.FILE_NOT_DELETED, "Failed to delete an unused journal segment", e);
                deleteNotBefore = now + DELETE_AGAIN_NANOS;
                segment.deleted = false;
                return DELETE_AGAIN_NANOS;
            }
            segments.remove(segment);
            any = true;
        }
        if (any) {
            spareNotBefore = now;
            segmentDeleted.run();
            return 0; // disk space may be available now
        }
        return Workers.UNTIL_WOKEN;
    }

    private long ended() {
        try {
            drop();
            if (compactor != null) {
                compactor.close();
            }
        } catch (IOException e) {
            log.tell(LogEvent.FILE_NOT_DELETED, "Failed to delete a partially allocated journal segment", e);
        }
        return Workers.ENDED;
    }
}
