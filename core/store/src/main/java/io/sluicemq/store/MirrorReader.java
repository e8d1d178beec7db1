package io.sluicemq.store;

import io.sluicemq.store.disk.Disk;
import io.sluicemq.store.disk.DiskFile;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Finds the mirrors of corrupt records. Nothing refers to a mirror, so this reads on from the original, to the end of the
 * next segment at most. Thread-safe and blocking.
 */
final class MirrorReader {

    private final Disk disk;
    private final ActiveSegmentList segments;
    private final long journalId;

    /** Where the last search for each corrupt record has ended, so that a repeated read does not repeat it. */
    private final Map<Long, Long> searchedUpTo = new ConcurrentHashMap<>();

    MirrorReader(Disk disk, ActiveSegmentList segments, long journalId) {
        this.disk = disk;
        this.segments = segments;
        this.journalId = journalId;
    }

    /** Returns the record that was written at a position, or null if it has no intact mirror. */
    @Nullable
    MirroredRecord find(long position) throws IOException {
        List<MirroredRecord> found = new ArrayList<>(1);
        searchedUpTo.put(position, search(position, searchedUpTo.getOrDefault(position, position),
                each -> each.position() == position && found.add(each)));
        return found.isEmpty() ? null : found.getFirst();
    }

    /** Returns the mirrored records of a segment, from a record boundary on, that a predicate selects. */
    List<MirroredRecord> findAll(JournalSegment segment, long from, Predicate<MirroredRecord> selected)
            throws IOException {
        List<MirroredRecord> found = new ArrayList<>();
        search(from, from, each -> {
            if (each.position() >= from && each.position() < segment.end && selected.test(each)) {
                found.add(each);
            }
            return false;
        });
        return found;
    }

    /** Returns the position of the mirror at which {@code isLast} has ended the search, or where another may resume. */
    private long search(long original, long from, Predicate<MirroredRecord> isLast) throws IOException {
        JournalSegment own = segments.find(original);
        JournalSegment next = own == null ? null : segments.find(own.end);
        long reached = from;
        for (JournalSegment segment : new @Nullable JournalSegment[] {own, next}) {
            if (segment == null || from >= segment.end) {
                continue;
            }
            segment.beginRead();
            // The heap has no budget for a large record, or for the length that a corrupt one claims.
            try (DiskFile file = segment.deleted ? null : disk.openReadOnly(segment.fileName());
                    Arena arena = Arena.ofConfined()) {
                if (file != null) {
                    SegmentScanner scanner = new SegmentScanner(file, segment, journalId, from);
                    scanner.setAllocator(bytes -> arena.allocate(bytes).asByteBuffer());
                    boolean ended = search(scanner, isLast);
                    reached = scanner.position();
                    if (ended) {
                        break;
                    }
                }
            } finally {
                segment.endRead();
            }
        }
        return reached;
    }

    private static boolean search(SegmentScanner scanner, Predicate<MirroredRecord> isLast) throws IOException {
        while (true) {
            SegmentScanner.ScanResult found = scanner.next();
            if (found == SegmentScanner.ScanResult.SEAL
                    || (found == SegmentScanner.ScanResult.NONE && !scanner.skipCorrupt())) {
                return false;
            }
            if (found == SegmentScanner.ScanResult.RECORD && scanner.type() == JournalRecordFormat.MIRROR) {
                for (ByteBuffer entries = scanner.payload(); entries.hasRemaining();) {
                    if (isLast.test(MirroredRecord.decode(entries))) {
                        return true;
                    }
                }
            }
        }
    }
}
