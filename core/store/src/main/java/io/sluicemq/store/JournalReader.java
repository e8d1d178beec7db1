package io.sluicemq.store;

import io.sluicemq.base.LogEvent;
import io.sluicemq.store.disk.Disk;
import io.sluicemq.store.disk.DiskFile;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Serves reads on a dedicated thread. The per-loop limits bound its request queue. Nearby records are fetched together
 * into {@code window}; scattered records are read individually, and their request then takes turns with the others.
 */
final class JournalReader implements JournalWorkerScheduler.Step {

    private static final int MAX_OPEN_FILES = 16;

    private static final int MIN_READ_BYTES = 4 << 10;
    /** Reading through a gap of this size costs about as much as a separate read. */
    private static final int MAX_GAP_BYTES = 16 << 10;

    private static final int SEEKS_PER_TURN = 32;

    /** A bad sector fails reads like a temporary error for this long, and is then reported as corruption. */
    static final long UNREADABLE_GRACE_NANOS = 9_000_000_000L;

    private final Journal journal;
    private final Disk disk;
    private final ActiveSegmentList segments;
    private final JournalOptions options;
    private final ConcurrentLinkedQueue<JournalReadRequest> requests = new ConcurrentLinkedQueue<>();
    private final Map<JournalSegment, DiskFile> files = new LinkedHashMap<>(16, 0.75f, true);
    private final CRC32C crc = new CRC32C();
    private final PartialRecord partial = new PartialRecord();
    private final ByteBuffer window;
    private volatile boolean closing;
    private JournalWorkerScheduler.@Nullable Worker worker;
    private @Nullable JournalSegment windowSegment;
    private long windowStart;
    private int windowBytes;
    private int readAheadBytes;

    JournalReader(Journal journal, Disk disk, ActiveSegmentList segments, JournalOptions options) {
        this.journal = journal;
        this.disk = disk;
        this.segments = segments;
        this.options = options;
        this.window = ByteBuffer.allocateDirect(options.readAheadBytes()).order(ByteOrder.LITTLE_ENDIAN);
    }

    void setWorker(JournalWorkerScheduler.Worker runner) {
        worker = runner;
    }

    /** Thread-safe. */
    void add(JournalReadRequest request) {
        requests.add(request);
        wake();
    }

    /** Wakes the reader so that it serves requests and closes deleted files. */
    void wake() {
        Objects.requireNonNull(worker).wake();
    }

    void close() {
        closing = true;
    }

    @Override
    public long run() {
        JournalReadRequest request = requests.poll();
        if (request == null) {
            closeFiles(closing);
            return closing ? JournalWorkerScheduler.TERMINATED : JournalWorkerScheduler.UNTIL_WOKEN;
        }
        if (serve(request)) {
            request.send();
        } else {
            requests.add(request);
        }
        return 0;
    }

    /** See {@link JournalClient#seekCost}. */
    static long seekCost(long[] positions, int from, int count) {
        long cost = MAX_GAP_BYTES;
        for (int i = from + 1; i < from + count; i++) {
            long gap = positions[i] - positions[i - 1];
            cost += gap < 0 ? MAX_GAP_BYTES : Math.min(gap, MAX_GAP_BYTES);
        }
        return cost;
    }

    /** Returns false if the request must continue in its next turn. */
    private boolean serve(JournalReadRequest request) {
        int seeks = 0;
        int lastNearby = -1;
        int previousBytes = 0;
        for (int i = request.records(); i < request.count; i++) {
            long position = request.positions[request.from + i];
            JournalSegment segment = segments.find(position);
            if (segment == null) {
                request.fail(segmentDeleted(position));
                return true;
            }
            segment.beginRead();
            try {
                if (segment.deleted) {
                    request.fail(segmentDeleted(position));
                    return true;
                }
                if (i > 0 && request.bytes() >= options.readBatchBytes()) {
                    return true;
                }
                if (i > lastNearby) {
                    if (++seeks > SEEKS_PER_TURN) {
                        return false;
                    }
                    lastNearby = lastNearby(request, i);
                }
                readAheadBytes = (int) (request.positions[request.from + lastNearby] - position) + MIN_READ_BYTES;
                // A large record probably resembles the previous one, so one read can cover its header and payload.
                readAheadBytes +=
                        previousBytes > MAX_GAP_BYTES && previousBytes < window.capacity() ? previousBytes : 0;
                int before = request.bytes();
                if (!readWithRetry(segment, position, request)) {
                    return true;
                }
                previousBytes = request.bytes() - before;
            } catch (IOException e) {
                journal.onReadFailed(e);
                request.fail(e);
                return true;
            } catch (RuntimeException | OutOfMemoryError e) {
                request.fail(new IOException("failed to read the journal record at position " + position, e));
                return true;
            } finally {
                segment.endRead();
            }
        }
        return true;
    }

    /** See {@link Journal#peekRecovered}. */
    ByteBuffer peek(long position) throws IOException {
        JournalSegment segment = segments.find(position);
        if (segment == null) {
            throw segmentDeleted(position);
        }
        readAheadBytes = MAX_GAP_BYTES;
        int length = JournalRecordFormat.length(window, load(segment, position, JournalRecordFormat.HEADER_BYTES));
        if (length < JournalRecordFormat.HEADER_BYTES || length > segment.end - position) {
            throw corrupt(segment, position);
        }
        int prefix = Math.min(length, window.capacity());
        int offset = load(segment, position, prefix);
        if (prefix == length
                && !JournalRecordFormat.isValid(window, offset, length, position, journal.journalId(), crc)) {
            throw corrupt(segment, position);
        }
        ByteBuffer payload =
                window.slice(offset + JournalRecordFormat.HEADER_BYTES, prefix - JournalRecordFormat.HEADER_BYTES)
                        .order(ByteOrder.LITTLE_ENDIAN);
        return JournalRecordFormat.type(window, offset) == JournalRecordFormat.MOVED
                ? RelocatedRecord.decode(payload).payload()
                : payload;
    }

    /** Returns the index of the last requested record that one read can cover together with this one. */
    private int lastNearby(JournalReadRequest request, int index) {
        long start = request.positions[request.from + index];
        long end = start;
        for (int i = index + 1; i < request.count; i++) {
            long next = request.positions[request.from + i];
            if (next < end || next - end > MAX_GAP_BYTES || next - start > window.capacity() - MIN_READ_BYTES) {
                return i - 1;
            }
            end = next;
        }
        return request.count - 1;
    }

    private static IOException segmentDeleted(long position) {
        return new IOException("cannot read journal position " + position + ": its segment was deleted");
    }

    /** The caller removes a corrupt message, so one faulty read, which the window may have cached, is not proof. */
    private boolean readWithRetry(JournalSegment segment, long position, JournalReadRequest request)
            throws IOException {
        try {
            return read(segment, position, request);
        } catch (CorruptJournalException e) {
            windowSegment = null;
        }
        try {
            return read(segment, position, request);
        } catch (CorruptJournalException e) {
            windowSegment = null;
            if (request.mirrored && journal.mirrors().find(position) instanceof MirroredRecord mirrored) {
                journal.onReadFailed(e);
                journal.onRestored(mirrored);
                request.add(mirrored.type(), mirrored.payload());
                return true;
            }
            if (mayBecomeReadable(segment, position)) {
                throw new IOException(
                        segment.fileName() + " has an unreadable sector at or after offset " + e.offset());
            }
            throw e;
        }
    }

    private boolean mayBecomeReadable(JournalSegment segment, long position) throws IOException {
        if (!file(segment).isUnreadable(position - segment.start, segment.end - position)) {
            return false;
        }
        long since = Objects.requireNonNullElse(segment.unreadableSinceNanos, journal.nanoTime());
        segment.unreadableSinceNanos = since;
        return journal.nanoTime() - since < UNREADABLE_GRACE_NANOS;
    }

    private boolean read(JournalSegment segment, long position, JournalReadRequest request) throws IOException {
        if (position >= journal.written() && readFromMemory(position, request)) {
            return true;
        }
        if (position >= journal.written()) {
            throw new IOException("no complete record at journal position " + position);
        }
        int offset = load(segment, position, JournalRecordFormat.HEADER_BYTES);
        int length = JournalRecordFormat.length(window, offset);
        if (length < JournalRecordFormat.HEADER_BYTES || length > segment.end - position) {
            throw corrupt(segment, position);
        }
        if (request.bytes() > 0 && request.bytes() + (long) length > options.readBatchBytes()) {
            return false;
        }
        if (mayOmitRange(length, request) && tryReadPartially(segment, position, length, request)) {
            return true;
        }
        if (length <= window.capacity()) {
            verifyAndDeliver(segment, window, load(segment, position, length), length, position, request);
            return true;
        }
        // Unlike a direct buffer, an arena is freed without a garbage collection.
        try (Arena arena = Arena.ofConfined()) {
            ByteBuffer in = arena.allocate(length, Long.BYTES).asByteBuffer().order(ByteOrder.LITTLE_ENDIAN);
            if (file(segment).read(in, position - segment.start) < length) {
                throw corrupt(segment, position);
            }
            verifyAndDeliver(segment, in, 0, length, position, request);
        }
        return true;
    }

    private boolean mayOmitRange(int length, JournalReadRequest request) {
        return request.omitted != null && length > MAX_GAP_BYTES && window.capacity() >= PartialRecord.PREFIX_BYTES;
    }

    private boolean tryReadPartially(JournalSegment segment, long position, int length, JournalReadRequest request)
            throws IOException {
        if (!partial.begin(window, load(segment, position, PartialRecord.PREFIX_BYTES), request)) {
            return false;
        }
        int tailBytes = length - partial.tailAt();
        if (tailBytes > window.capacity()) {
            return false;
        }
        ByteBuffer tail = window.slice(load(segment, position + partial.tailAt(), tailBytes), tailBytes);
        return partial.tryDeliver(tail, position, journal.journalId(), request);
    }

    private void verifyAndDeliver(
            JournalSegment segment, ByteBuffer in, int offset, int length, long position, JournalReadRequest request)
            throws IOException {
        if (!JournalRecordFormat.isValid(in, offset, length, position, journal.journalId(), crc)) {
            throw corrupt(segment, position);
        }
        if (mayOmitRange(length, request) && partial.begin(in, offset, request)) {
            partial.remember(in, offset);
        }
        deliver(in, offset, length, position, request);
    }

    private void deliver(ByteBuffer in, int offset, int length, long position, JournalReadRequest request)
            throws IOException {
        int type = JournalRecordFormat.type(in, offset);
        ByteBuffer payload =
                in.slice(offset + JournalRecordFormat.HEADER_BYTES, length - JournalRecordFormat.HEADER_BYTES)
                        .order(ByteOrder.LITTLE_ENDIAN);
        if (type == JournalRecordFormat.MOVED) {
            RelocatedRecord moved = RelocatedRecord.decode(payload);
            request.add(moved.type(), moved.payload());
        } else if (type <= JournalRecordFormat.MAX_USER_TYPE) {
            request.add(type, payload);
        } else {
            // A retry would find the same internal record.
            throw corrupt(Objects.requireNonNull(segments.find(position)), position);
        }
    }

    private CorruptJournalException corrupt(JournalSegment segment, long position) {
        return new CorruptJournalException(disk.location(), segment.fileName(), position - segment.start,
                "invalid record");
    }

    /** Ensures that the range is in the window and returns its offset there. */
    private int load(JournalSegment segment, long position, int bytes) throws IOException {
        if (segment != windowSegment || position < windowStart || position + bytes > windowStart + windowBytes) {
            long available = Math.min(journal.written(), segment.end) - position;
            int length = Math.min(window.capacity(), Math.max(bytes, readAheadBytes));
            window.clear().limit((int) Math.min(length, available));
            windowSegment = null;
            windowBytes = file(segment).read(window, position - segment.start);
            window.clear();
            windowSegment = segment;
            windowStart = position;
            if (windowBytes < bytes) {
                throw corrupt(segment, position);
            }
        }
        return (int) (position - windowStart);
    }

    /** Reads a record from the append buffers; returns false if it has been written out in the meantime. */
    private boolean readFromMemory(long position, JournalReadRequest request) throws IOException {
        AppendBuffer buffer = journal.bufferAt(position);
        if (buffer == null || !buffer.tryRetain()) {
            return false;
        }
        int offset = (int) (position - buffer.base);
        try (Arena arena = Arena.ofConfined()) {
            int length = JournalRecordFormat.lengthAcquire(buffer.memory, offset);
            if (length < JournalRecordFormat.HEADER_BYTES || length > buffer.capacity - offset) {
                return false;
            }
            ByteBuffer copy = arena.allocate(length, Long.BYTES).asByteBuffer().order(ByteOrder.LITTLE_ENDIAN);
            copy.put(0, buffer.memory, offset, length);
            VarHandle.acquireFence();
            if (buffer.reused
                    || !JournalRecordFormat.isValid(copy, 0, length, position, journal.journalId(), crc)) {
                return false;
            }
            deliver(copy, 0, length, position, request);
            return true;
        } finally {
            buffer.release();
        }
    }

    private DiskFile file(JournalSegment segment) throws IOException {
        DiskFile file = files.get(segment);
        if (file == null) {
            if (files.size() == MAX_OPEN_FILES) {
                Iterator<DiskFile> eldest = files.values().iterator();
                close(eldest.next());
                eldest.remove();
            }
            file = disk.openReadOnly(segment.fileName());
            files.put(segment, file);
        }
        return file;
    }

    private void closeFiles(boolean all) {
        files.entrySet().removeIf(each -> {
            if (all || each.getKey().deleted) {
                close(each.getValue());
                return true;
            }
            return false;
        });
        if (windowSegment != null && windowSegment.deleted) {
            windowSegment = null;
        }
    }

    private void close(DiskFile file) {
        try {
            file.close();
        } catch (IOException e) {
            journal.warn(LogEvent.FILE_NOT_CLOSED, "Failed to close a journal segment after reading", e);
        }
    }
}
