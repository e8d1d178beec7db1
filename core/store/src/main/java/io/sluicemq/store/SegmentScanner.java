package io.sluicemq.store;

import io.sluicemq.store.disk.DiskFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.UUID;
import java.util.function.IntFunction;
import java.util.function.IntPredicate;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Iterates over the records of one segment file. Read-only; not thread-safe.
 *
 * <p>A <em>stale</em> record in a recycled file is intact at its position in the file's previous segment. Its checksum
 * shows that nothing has been written over it, so searches skip it like zeros and never interpret its payload.
 */
final class SegmentScanner {

    static final int WINDOW_BYTES = 1 << 20;

    /** Longer candidate records are verified through {@link RangeChecksums}. */
    private static final int MAX_DIRECT_CHECK_BYTES = 4096;

    private static final ByteBuffer ZEROS = ByteBuffer.allocate(16 << 10);

    enum ScanResult {
        RECORD,
        SEAL,
        /** No intact record: the end of the data, or corruption. */
        NONE
    }

    private final DiskFile file;
    private final JournalSegment segment;
    private final long journalId;
    private final CRC32C crc = new CRC32C();
    private ByteBuffer window = buffer(0);
    private IntFunction<ByteBuffer> allocator = SegmentScanner::buffer;
    private long windowStart;
    private long next;
    private long position;
    private int length;

    /** The result of {@link #position} before the last call of {@link #next}. */
    private long previous;

    private long provenSynced;
    /** Created lazily. */
    private @Nullable RangeChecksums sums;
    /** Read lazily. */
    private @Nullable SegmentHeader header;

    SegmentScanner(DiskFile file, JournalSegment segment, long journalId, long from) {
        this.file = file;
        this.segment = segment;
        this.journalId = journalId;
        this.next = Math.max(from, segment.firstRecord());
        this.windowStart = next;
        this.position = next;
        this.provenSynced = next;
    }

    private static ByteBuffer buffer(int bytes) {
        return ByteBuffer.allocate(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    /** Sets the source of read buffers. The scanner uses only the latest one, which holds at least a whole record. */
    void setAllocator(IntFunction<ByteBuffer> source) {
        allocator = source;
    }

    ScanResult next() throws IOException {
        previous = position;
        position = next;
        if (!isRecordAt(position, position, journalId)) {
            return ScanResult.NONE;
        }
        next = position + JournalRecordFormat.aligned(length);
        provenSynced = Math.max(provenSynced, syncedBefore());
        return type() == JournalRecordFormat.SEAL ? ScanResult.SEAL : ScanResult.RECORD;
    }

    /**
     * Searches for the next intact record after {@link ScanResult#NONE}. The checksum depends on the position and the
     * journal ID, so bytes inside a message cannot pass for a record.
     *
     * @return whether there is one; {@link #next()} then returns it
     */
    boolean skipCorrupt() throws IOException {
        for (long at = skipUnwritten(position, segment.end); at < segment.end; at = nextWord(at, segment.end)) {
            if (at > position && isIntactCandidate(at)) {
                next = at;
                return true;
            }
        }
        return false;
    }

    /**
     * After {@link #skipCorrupt}, returns whether the skipped range consists of records that no message depends on: the
     * journal's own metadata, and the caller's types that the predicate accepts. Their lengths must add up to the range.
     */
    boolean hasSkippedOnly(IntPredicate dispensable) throws IOException {
        if (next - position > WINDOW_BYTES || !load(position, (int) (next - position))) {
            return false;
        }
        ByteBuffer rest = buffer((int) (next - position)).put(0, window, offset(), (int) (next - position));
        while (rest.capacity() >= JournalRecordFormat.HEADER_BYTES) {
            correctHeader(rest, next - rest.capacity());
            int claimed = JournalRecordFormat.length(rest, 0);
            int type = JournalRecordFormat.type(rest, 0);
            if (claimed < JournalRecordFormat.HEADER_BYTES || claimed > rest.capacity()
                    || !(JournalRecordFormat.isMetadata(type) || dispensable.test(type))) {
                return false;
            }
            int bytes = JournalRecordFormat.aligned(claimed);
            rest = rest.slice(bytes, rest.capacity() - bytes).order(ByteOrder.LITTLE_ENDIAN);
        }
        return rest.capacity() == 0;
    }

    /**
     * The checksum reveals the original header of the first record if only its type has changed, or only its length and
     * the record fills the buffer. A message with a corrupt type therefore does not pass for metadata.
     */
    private void correctHeader(ByteBuffer record, long at) {
        int claimed = JournalRecordFormat.length(record, 0);
        byte type = record.get(JournalRecordFormat.CHECKSUM_START);
        for (int other = 1; other <= 0xFF; other++) {
            record.put(JournalRecordFormat.CHECKSUM_START, (byte) other);
            if (JournalRecordFormat.isValid(record, 0, claimed, at, journalId, crc)) {
                return;
            }
        }
        record.put(JournalRecordFormat.CHECKSUM_START, type);
        for (int other = record.capacity(); other > record.capacity() - JournalRecordFormat.ALIGNMENT; other--) {
            if (JournalRecordFormat.isValid(record, 0, other, at, journalId, crc)) {
                record.putInt(0, other);
            }
        }
    }

    /** Passes the record to the visitor unless it is internal or the checkpoint covers it; returns whether it did. */
    boolean replay(JournalReplayVisitor visitor, long checkpoint) {
        int type = type();
        if (type == JournalRecordFormat.MOVED) {
            RelocatedRecord moved = RelocatedRecord.decode(payload());
            visitor.moved(moved.from(), position, moved.type(), moved.payload());
            return true;
        }
        if (type == JournalRecordFormat.DESCRIPTION) {
            ByteBuffer payload = payload();
            visitor.described(previous, payload.getLong(), payload);
        }
        if (type > JournalRecordFormat.MAX_USER_TYPE || position < checkpoint) {
            return false;
        }
        visitor.record(position, type, payload());
        return true;
    }

    /** @param writtenAt the position with which the checksum is masked */
    private boolean isRecordAt(long at, long writtenAt, long id) throws IOException {
        if (at + JournalRecordFormat.HEADER_BYTES > segment.end || !load(at, JournalRecordFormat.HEADER_BYTES)) {
            return false;
        }
        length = JournalRecordFormat.length(window, (int) (at - windowStart));
        return length >= JournalRecordFormat.HEADER_BYTES
                && length <= segment.end - at
                // A length from stale bytes must not decide the size of a buffer.
                && (length <= WINDOW_BYTES || !header().isRecycled() || hasValidChecksum(at, writtenAt, id))
                && load(at, length)
                && JournalRecordFormat.isValid(window, (int) (at - windowStart), length, writtenAt, id, crc);
    }

    /** Whether the segment is an unused spare. Checks only the first MiB, to keep startup fast. */
    boolean isUnused() throws IOException {
        long at = segment.firstRecord();
        long limit = Math.min(at + WINDOW_BYTES, segment.end);
        at = skipUnwritten(skipStaleRecords(at, limit), limit);
        // A stale record may be corrupt, so only an intact record of this segment shows that a recycled file is in use.
        // The ID comes from the header, because a backup does not know the journal's yet.
        long id = SegmentHeader.maskOf(header().journalId());
        while (at < limit && header().isRecycled() && !(hasPlausibleHeader(at) && hasValidChecksum(at, at, id))) {
            at = skipUnwritten(at + JournalRecordFormat.ALIGNMENT, limit);
        }
        return at >= limit;
    }

    /** A file with a corrupt header is searched like a new one. Reporting the header is up to the caller. */
    private SegmentHeader header() throws IOException {
        if (header == null) {
            SegmentHeader intact = SegmentHeader.readIfIntact(file, "the journal", segment.fileName());
            header = intact != null ? intact : new SegmentHeader(segment.start, new UUID(0, 0));
        }
        return header;
    }

    /** Returns the first position from {@code from} that is neither zero nor in a stale record, or {@code limit}. */
    private long skipUnwritten(long from, long limit) throws IOException {
        long at = skipZeros(from, limit);
        while (at < limit && header().isRecycled() && hasPlausibleHeader(at)) {
            int claimed = JournalRecordFormat.length(window, (int) (at - windowStart));
            if (!hasValidChecksum(at, previousPosition(at), SegmentHeader.maskOf(header().journalId()))) {
                break;
            }
            at = skipZeros(at + JournalRecordFormat.aligned(claimed), limit);
        }
        return at;
    }

    /** From a known record boundary, this avoids the pass over the whole file that long candidates require. */
    private long skipStaleRecords(long from, long limit) throws IOException {
        long at = from;
        while (at < limit
                && header().isRecycled()
                && isRecordAt(at, previousPosition(at), SegmentHeader.maskOf(header().journalId()))) {
            at += JournalRecordFormat.aligned(length);
        }
        return at;
    }

    private long previousPosition(long at) throws IOException {
        return at - segment.start + header().previousStart();
    }

    /** Returns the first aligned position from {@code from} whose word is not zero, or {@code limit}. */
    private long skipZeros(long from, long limit) throws IOException {
        long at = from;
        while (at < limit && load(at, 1)) {
            int offset = (int) (at - windowStart);
            if (window.get(offset) != 0) {
                return at & -JournalRecordFormat.ALIGNMENT;
            }
            int bytes = (int) Math.min(limit - at, Math.min(window.limit() - offset, ZEROS.capacity()));
            int zeros = window.slice(offset, bytes).mismatch(ZEROS.slice(0, bytes));
            at += zeros < 0 ? bytes : zeros;
        }
        return limit;
    }

    /** Loads the range into the window; returns false if the file is too short. */
    private boolean load(long at, int bytes) throws IOException {
        if (at >= windowStart && at + bytes <= windowStart + window.limit()) {
            return true;
        }
        int size = Math.max(bytes, (int) Math.min(WINDOW_BYTES, segment.end - at));
        if (window.capacity() != size) {
            window = buffer(0); // two large windows may not fit into memory
            window = allocator.apply(size).order(ByteOrder.LITTLE_ENDIAN);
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
        return JournalRecordFormat.type(window, offset());
    }

    /** The raw payload, including any relocation prefix. Valid until {@link #next()}. */
    ByteBuffer payload() {
        return window.slice(offset() + JournalRecordFormat.HEADER_BYTES, length - JournalRecordFormat.HEADER_BYTES)
                .order(ByteOrder.LITTLE_ENDIAN);
    }

    int payloadBytes() {
        return length - JournalRecordFormat.HEADER_BYTES;
    }

    /** Returns the synced position at the time the record was written, or -1 if unknown. */
    long syncedBefore() {
        return JournalRecordFormat.syncedBefore(window, offset(), position);
    }

    /** The record boundary up to which the records so far prove a successful sync; at least the start of the scan. */
    long provenSynced() {
        return provenSynced;
    }

    private int offset() {
        return (int) (position - windowStart);
    }

    /**
     * After {@link ScanResult#NONE}, whether the invalid record overlaps an unreadable sector. It may then have been
     * confirmed, although the sector has also taken the proof of that, so it must not pass for a torn tail.
     */
    boolean isUnreadable() throws IOException {
        int bytes = hasPlausibleHeader(position)
                ? JournalRecordFormat.length(window, offset())
                : JournalRecordFormat.HEADER_BYTES;
        return file.isUnreadable(position - segment.start, bytes);
    }

    /**
     * The data after the last intact record.
     *
     * @param bytes its length up to the last byte that is neither zero nor in a stale record
     * @param tornBytes the same, or 0 if these bytes are only an end marker and the rest of an overwritten record
     * @param provenBy the position of a record proving that the gap was synced, or -1
     */
    record TrailingData(long bytes, long tornBytes, long provenBy) {}

    /** Examines the rest of the segment. The scan cannot continue afterwards. */
    TrailingData trailingData() throws IOException {
        return trailingData(Long.MAX_VALUE);
    }

    /** Like {@link #trailingData()}, for a file of which at most the first {@code writtenBytes} were ever written. */
    TrailingData trailingData(long writtenBytes) throws IOException {
        long limit = segment.start + Math.min(writtenBytes, segment.sizeBytes());
        long hole = position;
        long lastByte = -1;
        long provenBy = -1;
        boolean clean = false;
        for (long at = skipUnwritten(hole, limit); at < limit; at = nextWord(at, limit)) {
            if (!load(at, (int) Math.min(JournalRecordFormat.ALIGNMENT, segment.end - at))) {
                break; // the file was truncated
            }
            long word = wordAt(at);
            if (word == 0) {
                continue;
            }
            lastByte = at + (63 - Long.numberOfLeadingZeros(word)) / 8;
            clean = at == hole
                    ? word == JournalRecordFormat.endMarker(journalId, hole)
                    : clean && !isIntactCandidate(at);
            if (provenBy < 0 && at > hole && provesSynced(at, hole)) {
                provenBy = at;
            }
        }
        long bytes = lastByte < 0 ? 0 : lastByte + 1 - hole;
        return new TrailingData(bytes, clean ? 0 : bytes, provenBy);
    }

    private long nextWord(long at, long limit) throws IOException {
        return skipUnwritten(at + JournalRecordFormat.ALIGNMENT, limit);
    }

    private long wordAt(long at) {
        int offset = (int) (at - windowStart);
        if (segment.end - at >= JournalRecordFormat.ALIGNMENT) {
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
    private boolean provesSynced(long at, long hole) throws IOException {
        return hasPlausibleHeader(at)
                && JournalRecordFormat.syncedBefore(window, (int) (at - windowStart), at) > hole
                && hasValidChecksum(at, at, journalId);
    }

    private boolean isIntactCandidate(long at) throws IOException {
        return hasPlausibleHeader(at) && hasValidChecksum(at, at, journalId);
    }

    private boolean hasPlausibleHeader(long at) throws IOException {
        if (at + JournalRecordFormat.HEADER_BYTES > segment.end || !load(at, JournalRecordFormat.HEADER_BYTES)) {
            return false;
        }
        int offset = (int) (at - windowStart);
        int claimed = JournalRecordFormat.length(window, offset);
        return claimed >= JournalRecordFormat.HEADER_BYTES
                && claimed <= segment.end - at
                && JournalRecordFormat.type(window, offset) != 0;
    }

    private boolean hasValidChecksum(long at, long writtenAt, long id) throws IOException {
        int offset = (int) (at - windowStart);
        int claimed = JournalRecordFormat.length(window, offset);
        if (claimed <= MAX_DIRECT_CHECK_BYTES) {
            return isRecordAt(at, writtenAt, id);
        }
        if (sums == null) {
            sums = new RangeChecksums(file, position - segment.start, segment.end - segment.start);
        }
        long from = at + JournalRecordFormat.CHECKSUM_START - segment.start;
        long to = at + claimed - segment.start;
        return sums.covers(from, to)
                && JournalRecordFormat.isValid(window, offset, claimed, writtenAt, id, sums.of(from, to));
    }
}
