package io.sluicemq.store;

import io.sluicemq.store.disk.DiskFile;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/** Reads single records of one segment, and at most a page of the dead bytes after each. Not thread-safe. */
final class LiveRecordReader implements AutoCloseable {

    /** The result of {@link #payloadBytes} for a header that cannot be right. */
    static final int INVALID = -1;

    private static final int PAGE_BYTES = 4096;

    private final DiskFile file;
    private final JournalSegment segment;
    private final long journalId;
    private final CRC32C crc = new CRC32C();
    /** Owns the buffer of a large record, for which the heap has no budget. */
    private @Nullable Arena arena;
    private ByteBuffer buffer = ByteBuffer.allocate(0);
    private long loadedFrom;
    private int loadedBytes;

    LiveRecordReader(DiskFile file, JournalSegment segment, long journalId) {
        this.file = file;
        this.segment = segment;
        this.journalId = journalId;
    }

    /** Returns the size of a record's original payload without verifying the record, or {@link #INVALID}. */
    int payloadBytes(long position) throws IOException {
        if (!load(position, JournalRecordFormat.HEADER_BYTES)) {
            return INVALID;
        }
        int length = JournalRecordFormat.length(buffer, offsetOf(position));
        int prefix = JournalRecordFormat.HEADER_BYTES + (isCopy(position) ? JournalRecordFormat.MOVED_PREFIX_BYTES : 0);
        return length < prefix || length > segment.end - position ? INVALID : length - prefix;
    }

    /** Returns a record as its copy will describe it, or null if it is corrupt. The payload is valid until the next call. */
    @Nullable
    RelocatedRecord read(long position) throws IOException {
        int payloadBytes = payloadBytes(position);
        if (payloadBytes == INVALID) {
            return null;
        }
        int length = JournalRecordFormat.length(buffer, offsetOf(position));
        if (!load(position, length)
                || !JournalRecordFormat.isValid(buffer, offsetOf(position), length, position, journalId, crc)) {
            return null;
        }
        int offset = offsetOf(position);
        int type = isCopy(position)
                ? RelocatedRecord.decode(slice(offset + JournalRecordFormat.HEADER_BYTES, offset + length)).type()
                : JournalRecordFormat.type(buffer, offset);
        return new RelocatedRecord(position, type, slice(offset + length - payloadBytes, offset + length));
    }

    /** Returns the position at which a record was first written. Call before {@link #read}, which verifies it. */
    long origin(long position) throws IOException {
        if (payloadBytes(position) == INVALID || !isCopy(position)) {
            return position;
        }
        load(position, JournalRecordFormat.HEADER_BYTES + Long.BYTES);
        long from = buffer.getLong(offsetOf(position) + JournalRecordFormat.HEADER_BYTES);
        long next = endOf(position);
        int length = descriptionLength(next);
        return length > 0 && load(next, length)
                && JournalRecordFormat.isValid(buffer, offsetOf(next), length, next, journalId, crc)
                        ? buffer.getLong(offsetOf(next) + JournalRecordFormat.HEADER_BYTES)
                        : from;
    }

    /** Estimates the space for the description of a record's copy. Call after {@link #payloadBytes}. */
    int descriptionBytes(long position) throws IOException {
        return isCopy(position)
                ? Math.max(JournalRecordFormat.recordBytes(Long.BYTES),
                        JournalRecordFormat.aligned(descriptionLength(endOf(position))))
                : 0;
    }

    private long endOf(long position) {
        return position + JournalRecordFormat.aligned(JournalRecordFormat.length(buffer, offsetOf(position)));
    }

    /** Returns the unverified length of the description at a position, or 0 if there is none. */
    private int descriptionLength(long position) throws IOException {
        if (!load(position, JournalRecordFormat.HEADER_BYTES)
                || JournalRecordFormat.type(buffer, offsetOf(position)) != JournalRecordFormat.DESCRIPTION) {
            return 0;
        }
        int length = JournalRecordFormat.length(buffer, offsetOf(position));
        return length < JournalRecordFormat.HEADER_BYTES + Long.BYTES || length > segment.end - position ? 0 : length;
    }

    private ByteBuffer slice(int from, int to) {
        return buffer.slice(from, to - from).order(ByteOrder.LITTLE_ENDIAN);
    }

    private boolean isCopy(long position) {
        return JournalRecordFormat.type(buffer, offsetOf(position)) == JournalRecordFormat.MOVED;
    }

    private int offsetOf(long position) {
        return (int) (position - loadedFrom);
    }

    /** Returns false if the file ends before the range does. */
    @SuppressWarnings("MustBeClosedChecker") // the arena is closed by the next allocation or with the reader
    private boolean load(long position, int bytes) throws IOException {
        if (position >= loadedFrom && position + bytes <= loadedFrom + loadedBytes) {
            return true;
        }
        int size = Math.max(bytes, PAGE_BYTES);
        if (size > buffer.capacity()) {
            free();
            if (size <= SegmentScanner.WINDOW_BYTES) {
                buffer = ByteBuffer.allocate(Math.min(2 * size, SegmentScanner.WINDOW_BYTES));
            } else {
                arena = Arena.ofShared();
                buffer = arena.allocate(size).asByteBuffer();
            }
            buffer.order(ByteOrder.LITTLE_ENDIAN);
        }
        loadedFrom = position;
        loadedBytes = 0;
        loadedBytes = file.read(buffer.slice(0, (int) Math.min(size, segment.end - position)),
                position - segment.start);
        return loadedBytes >= bytes;
    }

    private void free() {
        if (arena != null) {
            arena.close();
            arena = null;
        }
    }

    @Override
    public void close() throws IOException {
        free();
        file.close();
    }
}
