package io.sluicemq.store;

import io.sluicemq.store.disk.Disk;
import io.sluicemq.store.disk.DiskFile;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.function.Consumer;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Reads records from segment files, or else from their mirrors. It keeps no file open.
 *
 * @param onRestored receives each record whose original is corrupt
 */
record SegmentRecordSource(Disk disk, ActiveSegmentList segments, long journalId, Consumer<MirroredRecord> onRestored)
        implements RecordSource {

    @Override
    public ByteBuffer read(long position, int payloadBytes) throws IOException {
        JournalSegment segment = segments.find(position);
        if (segment == null) {
            long start = segments.all().length == 0 ? 0 : segments.expectedStart(position);
            throw new CorruptJournalException(disk.location(), SegmentHeader.fileName(start), 0,
                    "the segment is missing or truncated");
        }
        try (DiskFile file = disk.openReadOnly(segment.fileName())) {
            if (readIfIntact(file, segment, journalId, position, payloadBytes) instanceof ByteBuffer payload) {
                return payload;
            }
        }
        if (new MirrorReader(disk, segments, journalId).find(position) instanceof MirroredRecord mirrored) {
            onRestored.accept(mirrored);
            return mirrored.payload();
        }
        throw new CorruptJournalException(disk.location(), segment.fileName(), position - segment.start,
                "invalid record");
    }

    @Override
    public boolean contains(long position) {
        return segments.find(position) != null;
    }

    @Override
    public void scan(long from, long to, JournalReplayVisitor visitor) throws IOException {
        for (JournalSegment segment : segments.all()) {
            if (segment.end <= from || segment.start >= to) {
                continue;
            }
            segment.beginRead();
            // The heap has no budget for a large record, or for the length that a corrupt one claims.
            try (DiskFile file = segment.deleted ? null : disk.openReadOnly(segment.fileName());
                    Arena arena = Arena.ofConfined()) {
                if (file != null) {
                    SegmentScanner scanner = new SegmentScanner(file, segment, journalId, 0);
                    scanner.setAllocator(bytes -> arena.allocate(bytes).asByteBuffer());
                    scan(scanner, Math.min(to, segment.end), visitor);
                }
            } finally {
                segment.endRead();
            }
            visitor.progress(Math.min(to, segment.end) - from, to - from);
        }
    }

    private static void scan(SegmentScanner scanner, long to, JournalReplayVisitor visitor) throws IOException {
        for (SegmentScanner.ScanResult found;
                scanner.endPosition() < to && (found = scanner.next()) != SegmentScanner.ScanResult.SEAL;) {
            if (found == SegmentScanner.ScanResult.RECORD) {
                scanner.replay(visitor, 0);
            } else if (!scanner.skipCorrupt()) {
                visitor.corrupt(scanner.position(), to);
                return;
            } else if (!scanner.hasSkippedOnly(visitor::isDispensable)) {
                visitor.corrupt(scanner.position(), scanner.endPosition());
            }
        }
    }

    /** Returns the payload, or null if no intact record of this size is at the position. */
    static @Nullable ByteBuffer readIfIntact(DiskFile file, JournalSegment segment, long journalId, long position,
            int payloadBytes) throws IOException {
        int length = JournalRecordFormat.HEADER_BYTES + payloadBytes;
        ByteBuffer record = ByteBuffer.allocate(length).order(ByteOrder.LITTLE_ENDIAN);
        if (file.read(record, position - segment.start) < length
                || JournalRecordFormat.length(record.clear(), 0) != length
                || JournalRecordFormat.type(record, 0) > JournalRecordFormat.MAX_USER_TYPE
                || !JournalRecordFormat.isValid(record, 0, length, position, journalId, new CRC32C())) {
            return null;
        }
        return record.clear().slice(JournalRecordFormat.HEADER_BYTES, payloadBytes).order(ByteOrder.LITTLE_ENDIAN);
    }
}
