package io.sluicemq.store;

import io.sluicemq.store.disk.DiskFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.zip.CRC32C;

/** Iterates over the records of one segment file. Read-only; not thread-safe. */
final class RecordScanner {

    private static final int WINDOW_BYTES = 1 << 20;

    /** Longer candidate records are verified through {@link RangeSums}. */
    private static final int SHORT_BYTES = 4096;

    enum Found {
        RECORD,
        SEAL,
        /** No intact record: the end of the data, or corruption. */
        NOTHING
    }

    private final DiskFile file;
    private final Segment segment;
    private final long logId;
    private final CRC32C crc = new CRC32C();
    private ByteBuffer window = buffer(0);
    private long windowStart;
    private long next;
    private long position;
    private int length;
    /** Created lazily. */
    private RangeSums sums;

    RecordScanner(DiskFile file, Segment segment, long logId, long from) {
        this.file = file;
        this.segment = segment;
        this.logId = logId;
        this.next = Math.max(from, segment.firstRecord());
        this.windowStart = next;
    }

    private static ByteBuffer buffer(int bytes) {
        return ByteBuffer.allocate(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    Found next() throws IOException {
        position = next;
        if (!isRecordAt(position)) {
            return Found.NOTHING;
        }
        next = position + RecordFormat.aligned(length);
        return type() == RecordFormat.SEAL ? Found.SEAL : Found.RECORD;
    }

    private boolean isRecordAt(long at) throws IOException {
        if (at + RecordFormat.HEADER_BYTES > segment.end || !load(at, RecordFormat.HEADER_BYTES)) {
            return false;
        }
        length = RecordFormat.length(window, (int) (at - windowStart));
        return length >= RecordFormat.HEADER_BYTES
                && length <= segment.end - at
                && load(at, length)
                && RecordFormat.isValid(window, (int) (at - windowStart), length, at, logId, crc);
    }

    /** Whether the segment is an unused spare. Checks only the first MiB for zeros, to keep startup fast. */
    boolean isUnused() throws IOException {
        long at = segment.firstRecord();
        int bytes = (int) Math.min(WINDOW_BYTES, segment.end - at);
        load(at, bytes);
        for (int i = 0; i < window.limit(); i++) {
            if (window.get(i) != 0) {
                return false;
            }
        }
        return true;
    }

    /** Loads the range into the window; returns false if the file is too short. */
    private boolean load(long at, int bytes) throws IOException {
        if (at >= windowStart && at + bytes <= windowStart + window.limit()) {
            return true;
        }
        int size = Math.max(bytes, (int) Math.min(WINDOW_BYTES, segment.end - at));
        if (window.capacity() != size) {
            window = buffer(size);
        }
        window.clear();
        int count = file.read(window, at - segment.start);
        windowStart = at;
        if (count < size) {
            ByteBuffer shorter = buffer(count);
            shorter.put(0, window, 0, count);
            window = shorter;
        }
        window.clear();
        return count >= bytes;
    }

    long position() {
        return position;
    }

    long endPosition() {
        return next;
    }

    int type() {
        return RecordFormat.type(window, offset());
    }

    /** The raw payload, including any relocation prefix. Valid until {@link #next()}. */
    ByteBuffer payload() {
        return window.slice(offset() + RecordFormat.HEADER_BYTES, length - RecordFormat.HEADER_BYTES)
                .order(ByteOrder.LITTLE_ENDIAN);
    }

    int payloadBytes() {
        return length - RecordFormat.HEADER_BYTES;
    }

    /** Returns the synced position at the time the record was written, or -1 if unknown. */
    long syncedBefore() {
        return RecordFormat.syncedBefore(window, offset(), position);
    }

    private int offset() {
        return (int) (position - windowStart);
    }

    /**
     * The data after the last intact record.
     *
     * @param bytes its length up to the last non-zero byte
     * @param provenBy the position of a record proving that the gap was synced, or -1
     */
    record Leftover(long bytes, long provenBy) {}

    /** Examines the rest of the segment. The scan cannot continue afterwards. */
    Leftover leftover() throws IOException {
        long hole = position;
        long lastByte = -1;
        long provenBy = -1;
        for (long at = hole; at < segment.end; at += RecordFormat.ALIGNMENT) {
            if (!load(at, (int) Math.min(RecordFormat.ALIGNMENT, segment.end - at))) {
                break; // the file was truncated
            }
            long word = wordAt(at);
            if (word == 0) {
                continue;
            }
            lastByte = at + (63 - Long.numberOfLeadingZeros(word)) / 8;
            if (provenBy < 0 && at > hole && isEvidence(at, hole)) {
                provenBy = at;
            }
        }
        return new Leftover(lastByte < 0 ? 0 : lastByte + 1 - hole, provenBy);
    }

    private long wordAt(long at) {
        int offset = (int) (at - windowStart);
        if (segment.end - at >= RecordFormat.ALIGNMENT) {
            return window.getLong(offset);
        }
        long word = 0; // partial word at the end of a truncated file
        for (int i = 0; i < segment.end - at; i++) {
            word |= (window.get(offset + i) & 0xFFL) << 8 * i;
        }
        return word;
    }

    /**
     * Whether an intact record at {@code at} shows that the hole was synced. The bytes may be client-controlled, so
     * cheap checks come first and the cost is independent of the claimed length.
     */
    private boolean isEvidence(long at, long hole) throws IOException {
        if (at + RecordFormat.HEADER_BYTES > segment.end || !load(at, RecordFormat.HEADER_BYTES)) {
            return false;
        }
        int offset = (int) (at - windowStart);
        int claimed = RecordFormat.length(window, offset);
        if (claimed < RecordFormat.HEADER_BYTES
                || claimed > segment.end - at
                || RecordFormat.type(window, offset) == 0
                || RecordFormat.syncedBefore(window, offset, at) <= hole) {
            return false;
        }
        if (claimed <= SHORT_BYTES) {
            return isRecordAt(at);
        }
        if (sums == null) {
            sums = new RangeSums(file, hole - segment.start, segment.end - segment.start);
        }
        long from = at + RecordFormat.SUMMED_FROM - segment.start;
        long to = at + claimed - segment.start;
        return sums.covers(from, to)
                && RecordFormat.isValid(window, offset, claimed, at, logId, sums.of(from, to));
    }
}
