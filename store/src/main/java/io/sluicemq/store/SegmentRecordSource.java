package io.sluicemq.store;

import io.sluicemq.store.disk.Disk;
import io.sluicemq.store.disk.DiskFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.zip.CRC32C;

/** Reads records from segment files. It keeps no file open. */
record SegmentRecordSource(Disk disk, ActiveSegmentList segments, long journalId) implements RecordSource {

    @Override
    public ByteBuffer read(long position, int payloadBytes) throws IOException {
        JournalSegment segment = segments.find(position);
        if (segment == null) {
            long start = segments.all().length == 0 ? 0 : segments.expectedStart(position);
            throw new CorruptJournalException(disk.location(), SegmentHeader.fileName(start), 0,
                    "the segment is missing or truncated");
        }
        int length = JournalRecordFormat.HEADER_BYTES + payloadBytes;
        ByteBuffer record = ByteBuffer.allocate(length).order(ByteOrder.LITTLE_ENDIAN);
        try (DiskFile file = disk.openReadOnly(segment.fileName())) {
            if (file.read(record, position - segment.start) < length
                    || JournalRecordFormat.length(record.clear(), 0) != length
                    || JournalRecordFormat.type(record, 0) > JournalRecordFormat.MAX_USER_TYPE
                    || !JournalRecordFormat.isValid(record, 0, length, position, journalId, new CRC32C())) {
                throw new CorruptJournalException(disk.location(), segment.fileName(), position - segment.start,
                        "invalid record");
            }
        }
        return record.clear().slice(JournalRecordFormat.HEADER_BYTES, payloadBytes).order(ByteOrder.LITTLE_ENDIAN);
    }
}
