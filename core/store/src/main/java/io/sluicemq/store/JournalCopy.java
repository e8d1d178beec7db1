package io.sluicemq.store;

import io.sluicemq.store.disk.Disk;
import io.sluicemq.store.disk.DiskFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * A copy of another journal, which advances from one {@link JournalSnapshot} to the next. Not thread-safe.
 *
 * <p>Invariant: the files of the committed manifest are synced and verified, and their bytes before its end are never
 * written again. The owner stores that manifest atomically, so a crash at any point leaves a consistent copy. The owner
 * must also ensure that each snapshot continues the history of the earlier ones.
 */
public final class JournalCopy {

    private final Disk disk;
    private @Nullable JournalManifest committed;

    /** The bytes that this instance has fetched since the last commit, by segment start. They may be unsynced. */
    private final Map<Long, Long> fetched = new HashMap<>();

    /** The segments that are verified and synced up to their seals. */
    private final Set<Long> sealed = new HashSet<>();

    /** @param committed null if no snapshot has been copied completely */
    public JournalCopy(Disk disk, @Nullable JournalManifest committed) {
        this.disk = disk;
        adopt(committed);
    }

    private void adopt(@Nullable JournalManifest manifest) {
        committed = manifest;
        fetched.clear();
        sealed.clear();
        if (manifest != null) {
            manifest.segments().forEach(each -> sealed.add(each.start()));
            sealed.remove(manifest.segments().getLast().start());
        }
    }

    /**
     * Copies, verifies and syncs what the directory lacks. After a failure, a call with a newer snapshot resumes.
     *
     * @throws CorruptJournalException if the source has sent an invalid record
     */
    public void fetch(JournalManifest wanted, SnapshotSource source) throws IOException {
        Set<String> present = deleteExcept(wanted);
        // The newest files come first, because a journal whose consumers keep up deletes them soonest.
        if (wanted.hasCheckpoint() && (committed == null || committed.checkpoint() != wanted.checkpoint())) {
            fetchCheckpoint(wanted, source, present);
        }
        for (JournalManifest.Segment segment : wanted.segments().reversed()) {
            if (!sealed.contains(segment.start())) {
                fetchSegment(wanted, segment, source, present.contains(segment.fileName()));
            }
        }
        if (committed == null || !committed.fileNames().equals(wanted.fileNames())) {
            disk.syncDirectory();
        }
    }

    /** Deletes the files that a fetched manifest has made obsolete. The caller must have stored it durably. */
    public void commit(JournalManifest stored) throws IOException {
        adopt(stored);
        deleteExcept(stored);
    }

    /** Forgets the uncommitted data from a position on, where the source's history may have taken another course. */
    public void discardFrom(long position) throws IOException {
        adopt(committed);
        Set<String> kept = new HashSet<>(committed == null ? List.of() : committed.fileNames());
        for (Disk.Entry entry : disk.list()) {
            long start = SegmentHeader.startOf(entry.name());
            if (!kept.contains(entry.name()) && (start < 0 || start + entry.sizeBytes() > position)) {
                disk.delete(entry.name());
            }
        }
        disk.syncDirectory();
    }

    /** Returns the remaining files. */
    private Set<String> deleteExcept(JournalManifest wanted) throws IOException {
        Set<String> kept = new HashSet<>(wanted.fileNames());
        if (committed != null) {
            kept.addAll(committed.fileNames());
        }
        Set<String> present = new HashSet<>();
        for (Disk.Entry entry : disk.list()) {
            if (kept.contains(entry.name())) {
                present.add(entry.name());
            } else {
                fetched.remove(SegmentHeader.startOf(entry.name()));
                sealed.remove(SegmentHeader.startOf(entry.name()));
                disk.delete(entry.name());
            }
        }
        return present;
    }

    private void fetchCheckpoint(JournalManifest wanted, SnapshotSource source, Set<String> present)
            throws IOException {
        String name = CheckpointFile.fileName(wanted.checkpoint());
        if (present.contains(name)) {
            disk.delete(name);
        }
        try (DiskFile file = disk.create(name)) {
            for (long at = 0; at < wanted.checkpointBytes();) {
                at += transfer(source, JournalManifest.CHECKPOINT_FILE, file, at, wanted.checkpointBytes());
            }
            file.sync();
        }
        verifyCheckpoint(wanted);
    }

    private void fetchSegment(JournalManifest wanted, JournalManifest.Segment segment, SnapshotSource source,
            boolean exists) throws IOException {
        long start = segment.start();
        boolean last = segment.equals(wanted.segments().getLast());
        long verified = committed != null && committed.segments().getLast().start() == start
                ? committed.end() - start
                : 0;
        if (last && verified == segment.usedBytes()) {
            return;
        }
        boolean resumes = verified > 0 || exists && fetched.containsKey(start);
        if (exists && !resumes) {
            if (!last && reuse(wanted, segment)) {
                return;
            }
            disk.delete(segment.fileName()); // it may be a hard link, which must not be written
        }
        try (DiskFile file = resumes ? disk.open(segment.fileName()) : disk.create(segment.fileName())) {
            for (long at = resumes ? fetched.getOrDefault(start, verified) : 0; at < segment.usedBytes();) {
                at += transfer(source, start, file, at, segment.usedBytes());
                fetched.put(start, at);
            }
            Long length = fetched.remove(start); // after a failed sync or check, the bytes must be written again
            if (segment.usedBytes() < segment.sizeBytes() && file.sizeBytes() < segment.sizeBytes()) {
                file.allocateZeros(segment.sizeBytes() - 1, 1);
            }
            sync(file, verified == 0);
            verify(wanted, segment, file, start + verified);
            if (!last) {
                sealed.add(start);
            } else if (length != null) {
                fetched.put(start, length);
            }
        }
    }

    /** A file whose sync has failed still reads as intact, so it must not be left for {@link #reuse}. */
    private void sync(DiskFile file, boolean uncommitted) throws IOException {
        try {
            file.sync();
        } catch (IOException e) {
            if (uncommitted) {
                disk.delete(file.name());
            }
            throw e;
        }
    }

    /** Accepts a complete segment that an earlier process has left. */
    private boolean reuse(JournalManifest wanted, JournalManifest.Segment segment) throws IOException {
        try (DiskFile file = disk.open(segment.fileName())) {
            verify(wanted, segment, file, 0);
            sync(file, true);
            return sealed.add(segment.start());
        } catch (CorruptJournalException | UnsupportedJournalFormatException e) {
            return false;
        }
    }

    private static int transfer(SnapshotSource source, long fileId, DiskFile target, long offset, long end)
            throws IOException {
        int length = (int) Math.min(SnapshotSource.MAX_READ_BYTES, end - offset);
        target.write(ByteBuffer.wrap(source.read(fileId, offset, length)), offset);
        return length;
    }

    private void verifyCheckpoint(JournalManifest manifest) throws IOException {
        String name = CheckpointFile.fileName(manifest.checkpoint());
        if (!(CheckpointFile.read(disk, name, _ -> {}) instanceof CheckpointFile found)
                || !found.journalId().equals(manifest.journalId())) {
            throw new CorruptJournalException(disk.location(), name, 0, "invalid checkpoint");
        }
    }

    /** Requires intact records up to the manifest's end, or in any earlier segment up to the seal. */
    private void verify(JournalManifest manifest, JournalManifest.Segment segment, DiskFile file, long from)
            throws IOException {
        String name = segment.fileName();
        if (file.sizeBytes() != segment.sizeBytes()
                || !SegmentHeader.read(file, disk.location(), name).journalId().equals(manifest.journalId())) {
            throw new CorruptJournalException(disk.location(), name, 0, "wrong size or journal ID");
        }
        boolean last = segment.equals(manifest.segments().getLast());
        long limit = last ? manifest.end() : segment.start() + segment.sizeBytes();
        SegmentScanner scanner = new SegmentScanner(
                file, new JournalSegment(segment.start(), limit), SegmentHeader.maskOf(manifest.journalId()), from);
        SegmentScanner.ScanResult found;
        do {
            found = scanner.next();
        } while (found == SegmentScanner.ScanResult.RECORD);
        if (last ? scanner.endPosition() != limit : found != SegmentScanner.ScanResult.SEAL) {
            throw new CorruptJournalException(
                    disk.location(), name, scanner.position() - segment.start(), "invalid record");
        }
    }

    /** The number of committed files. */
    public int files() {
        return committed == null ? 0 : committed.segments().size() + (committed.hasCheckpoint() ? 1 : 0);
    }

    /**
     * Reads one of the committed {@link #files}, and changes nothing.
     *
     * @throws CorruptJournalException if it is missing or corrupt
     */
    public void verify(int index) throws IOException {
        if (!(committed instanceof JournalManifest manifest)) {
            return;
        }
        String name = index < manifest.segments().size()
                ? manifest.segments().get(index).fileName()
                : CheckpointFile.fileName(manifest.checkpoint());
        if (!disk.exists(name)) {
            throw new CorruptJournalException(disk.location(), name, 0, "the file is missing");
        }
        if (index >= manifest.segments().size()) {
            verifyCheckpoint(manifest);
            return;
        }
        try (DiskFile file = disk.openReadOnly(name)) {
            verify(manifest, manifest.segments().get(index), file, 0);
        } catch (UnsupportedJournalFormatException e) {
            throw new CorruptJournalException(disk.location(), name, 0, "invalid segment header");
        }
    }

    /** Removes all uncommitted data, so that the directory is an ordinary journal. It can be repeated or fetched into. */
    public void finish() throws IOException {
        if (!(committed instanceof JournalManifest manifest)) {
            throw new IllegalStateException("no snapshot has been copied");
        }
        commit(manifest);
        JournalManifest.Segment last = manifest.segments().getLast();
        if (disk.exists(last.fileName())) {
            try (DiskFile file = disk.open(last.fileName())) {
                JournalBackup.endAt(
                        file, last.usedBytes(), last.sizeBytes(), manifest.end(),
                        SegmentHeader.maskOf(manifest.journalId()));
            }
        }
        disk.syncDirectory();
    }

    /** Whether a file is a segment that ends before the position, so that a copy of a later state can reuse it. */
    public static boolean isSegmentBefore(Disk.Entry file, long position) {
        return JournalFiles.isSegment(file.name()) && SegmentHeader.startOf(file.name()) + file.sizeBytes() < position;
    }

    /** Receives a record whose payload is valid during the call. */
    public interface RecordVisitor {
        void visit(long position, int type, ByteBuffer payload) throws IOException;
    }

    /**
     * Passes the intact records of a stopped journal to the visitor, including the copies that compaction has made.
     *
     * @return whether no record from the position {@code since} on is missing
     */
    public static boolean scan(Disk disk, long since, RecordVisitor visitor) throws IOException {
        long expected = since;
        boolean complete = true;
        for (Disk.Entry entry : disk.list()) {
            if (!JournalFiles.isSegment(entry.name())) {
                continue;
            }
            try (DiskFile file = disk.openReadOnly(entry.name())) {
                SegmentHeader header = SegmentHeader.read(file, disk.location(), entry.name());
                JournalSegment segment = new JournalSegment(header.start(), header.start() + entry.sizeBytes());
                var scanner = new SegmentScanner(file, segment, SegmentHeader.maskOf(header.journalId()), 0);
                while (scanner.next() == SegmentScanner.ScanResult.RECORD) {
                    if (scanner.type() == JournalRecordFormat.MOVED) {
                        RelocatedRecord moved = RelocatedRecord.decode(scanner.payload());
                        visitor.visit(scanner.position(), moved.type(), moved.payload());
                    } else {
                        visitor.visit(scanner.position(), scanner.type(), scanner.payload());
                    }
                }
                complete &= segment.start <= expected;
                expected = Math.max(expected, segment.end);
            }
        }
        return complete;
    }
}
