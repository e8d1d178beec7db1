package io.sluicemq.store;

import io.sluicemq.store.disk.DiskFile;
import java.io.IOException;

/** The facts about journal file names and contents that replication relies on. */
public final class JournalFiles {
    private JournalFiles() {}

    public static boolean isSegment(String name) {
        return SegmentHeader.startOf(name) >= 0;
    }

    /** Whether the file is still being created. The journal renames only such files. */
    public static boolean isTemporary(String name) {
        return name.endsWith(CheckpointFile.TEMP_SUFFIX);
    }

    public static boolean isJournalFile(String name) {
        return isSegment(name) || CheckpointFile.isName(name) || isTemporary(name);
    }

    /** Returns a name that recovery, backup and verification treat as a temporary file. */
    public static String temporaryName(long number) {
        return SegmentHeader.fileName(number) + CheckpointFile.TEMP_SUFFIX;
    }

    /** Makes a prefix durable that the journal will never overwrite, a segment's intact records, and returns its length. */
    public static long syncImmutablePrefix(DiskFile file, String directory) throws IOException {
        SegmentHeader header = isSegment(file.name()) ? SegmentHeader.readIfIntact(file, directory) : null;
        if (header == null) {
            file.sync();
            return file.sizeBytes();
        }
        JournalSegment segment = new JournalSegment(header.start(), header.start() + file.sizeBytes());
        SegmentScanner scanner = new SegmentScanner(file, segment, SegmentHeader.maskOf(header.journalId()), 0);
        while (scanner.next() == SegmentScanner.ScanResult.RECORD) {}
        UnprovenRange.of(segment, scanner).makeDurable(file, SegmentHeader.maskOf(header.journalId()), 0);
        return Math.min(scanner.endPosition(), segment.end) - segment.start;
    }
}
