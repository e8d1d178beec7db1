package io.sluicemq.store;

import io.sluicemq.store.disk.Disk;
import io.sluicemq.store.disk.DiskFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.HashSet;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import java.util.function.Consumer;

/** The intact and corrupt parts of one segment file, as found by a full scan. */
final class SalvagedSegment {

    static final long UNSEALED = -1;

    private static final int MAX_PAD_BYTES = 1 << 20;

    final JournalSegment segment;
    /** Corrupt ranges that an intact record follows, from start to end position. */
    final NavigableMap<Long, Long> holes = new TreeMap<>();

    /** The records in the holes that have an intact mirror, by position. */
    final NavigableMap<Long, MirroredRecord> restored = new TreeMap<>();

    /** The starts of the holes that consist of the journal's own metadata. Recovery skips these too. */
    private final Set<Long> corruptMetadata = new HashSet<>();

    private final UUID journalId;
    boolean headerIntact;
    /** The position of the seal, or else the position after the last intact record. */
    long dataEnd;
    /** The start of the next segment according to the seal. */
    long next = UNSEALED;

    /** Whether an unreadable sector follows the last intact record. */
    boolean endsUnreadable;

    private long provenSynced;

    private SalvagedSegment(JournalSegment segment, UUID journalId) {
        this.segment = segment;
        this.journalId = journalId;
    }

    static SalvagedSegment scan(Disk disk, JournalSegment segment, UUID journalId) throws IOException {
        SalvagedSegment result = new SalvagedSegment(segment, journalId);
        try (DiskFile file = disk.openReadOnly(segment.fileName())) {
            result.headerIntact = file.sizeBytes() == segment.sizeBytes()
                    && SegmentHeader.readIfIntact(file, disk.location()) instanceof SegmentHeader header
                    && header.journalId().equals(journalId);
            result.scan(new SegmentScanner(file, segment, SegmentHeader.maskOf(journalId), 0));
        }
        return result;
    }

    private void scan(SegmentScanner scanner) throws IOException {
        while (true) {
            SegmentScanner.ScanResult found = scanner.next();
            dataEnd = scanner.position();
            provenSynced = scanner.provenSynced();
            if (found == SegmentScanner.ScanResult.SEAL) {
                next = scanner.payload().getLong();
                return;
            }
            if (found == SegmentScanner.ScanResult.NONE) {
                boolean unreadable = scanner.isUnreadable();
                if (!scanner.skipCorrupt()) {
                    endsUnreadable = unreadable;
                    return;
                }
                if (scanner.hasSkippedOnly(_ -> false)) {
                    corruptMetadata.add(dataEnd);
                }
                holes.put(dataEnd, scanner.endPosition());
            }
        }
    }

    void restoreFrom(MirrorReader mirrors) throws IOException {
        if (!holes.isEmpty()) {
            mirrors.findAll(segment, holes.firstKey(), each -> firstIntact(each.position()) >= each.end())
                    .forEach(each -> restored.put(each.position(), each));
        }
    }

    boolean isCorruptMetadata(long holeStart) {
        return corruptMetadata.contains(holeStart);
    }

    /** Returns the bytes of a hole that no mirror restores. */
    long lostBytes(long from, long to) {
        return to - from
                - restored.subMap(from, to).values().stream().mapToLong(each -> each.end() - each.position()).sum();
    }

    boolean isEmpty() {
        return next == UNSEALED && dataEnd == segment.firstRecord();
    }

    /** Returns the first intact record at or after a record boundary, or {@link #dataEnd} if there is none. */
    long firstIntact(long position) {
        long from = Math.max(position, segment.firstRecord());
        Map.Entry<Long, Long> hole = holes.floorEntry(from);
        return Math.min(dataEnd, hole == null ? from : Math.max(from, hole.getValue()));
    }

    void forEachIntact(Disk disk, long from, Consumer<SegmentScanner> action) throws IOException {
        try (DiskFile file = disk.openReadOnly(segment.fileName())) {
            var scanner = new SegmentScanner(file, segment, SegmentHeader.maskOf(journalId), firstIntact(from));
            while (scanner.endPosition() < dataEnd) {
                if (scanner.next() == SegmentScanner.ScanResult.RECORD) {
                    action.accept(scanner);
                } else if (!holes.containsKey(scanner.position()) || !scanner.skipCorrupt()) {
                    throw new IOException(segment.fileName() + " changed between two reads; check the disk");
                }
            }
        }
    }

    /** Makes sure that the device has a sealed segment without holes, which the repaired journal keeps as it is. */
    void makeDurable(Disk disk) throws IOException {
        try (DiskFile file = disk.open(segment.fileName())) {
            new UnprovenRange(segment, provenSynced, dataEnd + JournalRecordFormat.SEAL_BYTES)
                    .makeDurable(file, SegmentHeader.maskOf(journalId), 0);
        }
    }

    /** Writes a sealed copy in which restored records and padding replace the holes, so that every record keeps its position. */
    void writeRepaired(DiskFile original, DiskFile copy, long nextSegment) throws IOException {
        long mask = SegmentHeader.maskOf(journalId);
        long used = dataEnd - segment.start;
        long blocks = Math.ceilDiv(
                Math.max(segment.sizeBytes(), used + JournalRecordFormat.SEAL_BYTES), SegmentHeader.BYTES);
        original.copyTo(copy, used);
        copy.allocateZeros(used, blocks * SegmentHeader.BYTES - used);
        copy.write(new SegmentHeader(segment.start, journalId).encode(), 0);
        for (Map.Entry<Long, Long> hole : holes.entrySet()) {
            long at = hole.getKey();
            while (at < hole.getValue()) {
                if (restored.get(at) instanceof MirroredRecord record) {
                    copy.write(JournalRecordFormat.encodeSynced(record.type(), record.payload(), at, mask),
                            at - segment.start);
                    at = record.end();
                    continue;
                }
                long left =
                        Math.min(hole.getValue(), Objects.requireNonNullElse(restored.higherKey(at), Long.MAX_VALUE))
                                - at;
                int bytes = left > MAX_PAD_BYTES ? MAX_PAD_BYTES / 2 : (int) left; // the rest must fit a header
                ByteBuffer zeros = ByteBuffer.allocate(bytes - JournalRecordFormat.HEADER_BYTES);
                copy.write(
                        JournalRecordFormat.encodeSynced(JournalRecordFormat.PAD, zeros, at, mask), at - segment.start);
                at += bytes;
            }
        }
        ByteBuffer seal = ByteBuffer.allocate(Long.BYTES).order(ByteOrder.LITTLE_ENDIAN).putLong(0, nextSegment);
        copy.write(JournalRecordFormat.encodeSynced(JournalRecordFormat.SEAL, seal, dataEnd, mask), used);
    }
}
