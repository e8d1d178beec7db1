package io.sluicemq.store;

import io.sluicemq.store.disk.Disk;
import io.sluicemq.store.disk.DiskFile;
import io.sluicemq.store.disk.DiskFullException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListMap;
import org.jspecify.annotations.Nullable;

/**
 * A copy of another journal, which advances from one {@link JournalSnapshot} to the next. Not thread-safe, unless noted.
 *
 * <p>Invariant: the files of the committed manifest are synced and verified, and their bytes before its end are never
 * written again. The owner stores that manifest atomically, so a crash at any point leaves a consistent copy. The owner
 * must also ensure that each snapshot continues the history of the earlier ones.
 *
 * <p>There are two exceptions, which the next complete {@link #fetch} ends. A committed file is deleted if the source no
 * longer has it and the disk cannot hold both states, and one that has become corrupt is repaired from the source. The copy
 * has a {@link #defect} meanwhile. The files show that by themselves, so no crash can hide it.
 */
public final class JournalCopy {

    private static final String MISSING = "is missing";

    private final Disk disk;
    private @Nullable JournalManifest committed;

    /** The bytes that this instance has fetched since the last commit, by segment start. They may be unsynced. */
    private final Map<Long, Long> fetched = new HashMap<>();

    /** The segments that are verified and synced up to their seals. */
    private final Set<Long> sealed = new HashSet<>();

    /** Why each of these committed files is unusable. */
    private final NavigableMap<String, String> defects = new ConcurrentSkipListMap<>();

    private final NavigableMap<Long, Long> damage = new ConcurrentSkipListMap<>();

    /** The positions between two intact records. */
    private record Hole(long from, long to) {}

    /** @param committed null if no snapshot has been copied completely */
    public JournalCopy(Disk disk, @Nullable JournalManifest committed) throws IOException {
        this(disk, committed, Map.of());
    }

    /** @param damage an earlier result of {@link #damage} */
    public JournalCopy(Disk disk, @Nullable JournalManifest committed, Map<Long, Long> damage) throws IOException {
        this.disk = disk;
        this.damage.putAll(damage);
        adopt(committed);
        for (String name : committedNames()) {
            if (!disk.exists(name)) {
                addDefect(name, MISSING);
            }
        }
    }

    private List<String> committedNames() {
        return committed == null ? List.of() : committed.fileNames();
    }

    private void adopt(@Nullable JournalManifest manifest) {
        committed = manifest;
        fetched.clear();
        sealed.clear();
        defects.keySet().retainAll(new HashSet<>(committedNames()));
        damage.keySet().removeIf(at -> manifest == null
                || manifest.segments().stream()
                        .noneMatch(each -> at >= each.start() && at < each.start() + each.usedBytes()));
        if (manifest != null) {
            manifest.segments().forEach(each -> sealed.add(each.start()));
            sealed.remove(manifest.segments().getLast().start());
            defects.keySet().forEach(name -> sealed.remove(SegmentHeader.startOf(name)));
        }
    }

    private void addDefect(String name, String reason) {
        defects.put(name, reason);
        sealed.remove(SegmentHeader.startOf(name));
    }

    /** Describes a committed file that is missing, or was found to be corrupt although the source's is not. Thread-safe. */
    public Optional<String> defect() {
        return Optional.ofNullable(defects.firstEntry()).map(each -> each.getKey() + " " + each.getValue());
    }

    /** Returns the ranges that are corrupt at the source too, as a view from start to end position. Thread-safe. */
    public Map<Long, Long> damage() {
        return Collections.unmodifiableMap(damage);
    }

    /**
     * Copies, verifies and syncs what the directory lacks. After a failure, a call with a newer snapshot resumes.
     *
     * @param reservedBytes the disk space that it leaves free
     * @return false if it has stopped at the first {@link #defect}, so that the caller can report that and call again
     * @throws CorruptJournalException if the source has sent an invalid checkpoint
     * @throws DiskFullException if the source's files alone do not fit
     */
    public boolean fetch(JournalManifest wanted, SnapshotSource source, long reservedBytes) throws IOException {
        Map<String, Long> present = deleteExcept(wanted);
        committedNames().stream().filter(name -> !present.containsKey(name)).forEach(name -> addDefect(name, MISSING));
        // The newest files come first, because a journal whose consumers keep up deletes them soonest.
        if (wanted.hasCheckpoint() && (committed == null || committed.checkpoint() != wanted.checkpoint()
                || defects.containsKey(CheckpointFile.fileName(wanted.checkpoint())))) {
            if (!makeRoom(wanted, wanted.checkpointBytes(), reservedBytes)) {
                return false;
            }
            fetchCheckpoint(wanted, source, present.keySet());
        }
        for (JournalManifest.Segment segment : wanted.segments().reversed()) {
            if (!sealed.contains(segment.start())) {
                long sizeBytes = present.getOrDefault(segment.fileName(), -1L);
                if (!makeRoom(wanted, missingBytes(segment, sizeBytes), reservedBytes)) {
                    return false;
                }
                fetchSegment(wanted, segment, source, sizeBytes);
            }
        }
        if (committed == null || !committed.fileNames().equals(wanted.fileNames())) {
            disk.syncDirectory();
        }
        return true;
    }

    /** A file that cannot be resumed is either reused or replaced, so its present size needs no further space. */
    private long missingBytes(JournalManifest.Segment segment, long sizeBytes) {
        long resumed = fetched.getOrDefault(segment.start(), committedBytes(segment, sizeBytes));
        return Math.max(resumed == 0 ? 0 : segment.usedBytes() - resumed, segment.sizeBytes() - Math.max(0, sizeBytes));
    }

    /**
     * Deletes the oldest files that the source no longer has until the bytes fit, but none if its files never will.
     *
     * @return false if that has caused the first defect
     */
    private boolean makeRoom(JournalManifest wanted, long bytes, long reservedBytes) throws IOException {
        long free = disk.usableBytes() - reservedBytes;
        if (free >= bytes) {
            return true;
        }
        Set<String> names = new HashSet<>(wanted.fileNames());
        long missing =
                wanted.checkpointBytes()
                        + wanted.segments().stream().mapToLong(JournalManifest.Segment::sizeBytes).sum();
        List<String> obsolete = new ArrayList<>();
        for (Disk.Entry entry : disk.list()) {
            if (names.contains(entry.name())) {
                missing -= entry.sizeBytes();
            } else if (disk.isReusable(entry.name())) { // a file with a hard link frees nothing
                obsolete.add(entry.name());
                free += entry.sizeBytes();
            }
        }
        long lacking = Math.max(missing, bytes) - free;
        if (lacking > 0) {
            throw new DiskFullException("no space left in " + disk.location() + ": the source's journal needs "
                    + Math.ceilDiv(lacking, 1 << 20) + " MiB more", null);
        }
        boolean wasIntact = defects.isEmpty();
        for (String name : obsolete) {
            if (disk.usableBytes() - reservedBytes < bytes) {
                addDefect(name, MISSING);
                disk.delete(name);
            }
        }
        return !wasIntact || defects.isEmpty();
    }

    /** Deletes the files that a fetched manifest has made obsolete. The caller must have stored it durably. */
    public void commit(JournalManifest stored) throws IOException {
        adopt(stored);
        deleteExcept(stored);
    }

    /** Forgets the uncommitted data from a position on, where the source's history may have taken another course. */
    public void discardFrom(long position) throws IOException {
        adopt(committed);
        Set<String> kept = new HashSet<>(committedNames());
        for (Disk.Entry entry : disk.list()) {
            long start = SegmentHeader.startOf(entry.name());
            if (!kept.contains(entry.name()) && (start < 0 || start + entry.sizeBytes() > position)) {
                disk.delete(entry.name());
            }
        }
        disk.syncDirectory();
    }

    /** Returns the sizes of the remaining files. */
    private Map<String, Long> deleteExcept(JournalManifest wanted) throws IOException {
        Set<String> kept = new HashSet<>(wanted.fileNames());
        kept.addAll(committedNames());
        Map<String, Long> present = new HashMap<>();
        for (Disk.Entry entry : disk.list()) {
            if (kept.contains(entry.name())) {
                present.put(entry.name(), entry.sizeBytes());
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
        try {
            verifyCheckpoint(wanted);
        } catch (CorruptJournalException e) {
            source.verify(JournalManifest.CHECKPOINT_FILE);
            throw e;
        }
        onRepaired(name);
    }

    private void onRepaired(String name) throws IOException {
        if (defects.containsKey(name)) {
            disk.syncDirectory();
            defects.remove(name);
        }
    }

    /** Returns the prefix of a segment that an earlier commit has covered, unless its file is missing or truncated. */
    private long committedBytes(JournalManifest.Segment segment, long sizeBytes) {
        if (committed == null || sizeBytes != segment.sizeBytes()) {
            return 0;
        }
        if (committed.segments().getLast().start() == segment.start()) {
            return committed.end() - segment.start();
        }
        return defects.containsKey(segment.fileName()) ? segment.usedBytes() : 0;
    }

    /** @param sizeBytes the size of the local file, or -1 if there is none */
    private void fetchSegment(JournalManifest wanted, JournalManifest.Segment segment, SnapshotSource source,
            long sizeBytes) throws IOException {
        long start = segment.start();
        boolean last = segment.equals(wanted.segments().getLast());
        boolean exists = sizeBytes >= 0;
        boolean defective = defects.containsKey(segment.fileName());
        long verified = committedBytes(segment, sizeBytes);
        if (last && verified == segment.usedBytes() && !defective) {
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
            Map<Long, Long> found = repair(wanted, segment, file, defective ? start : start + verified, source);
            sync(file, verified == 0);
            damage.putAll(found);
            onRepaired(segment.fileName());
            if (!last) {
                sealed.add(start);
            } else if (length != null) {
                fetched.put(start, length);
            }
        }
    }

    /** Transfers each corrupt range again, and returns those that stay corrupt, because they are so at the source. */
    private Map<Long, Long> repair(JournalManifest wanted, JournalManifest.Segment segment, DiskFile file, long from,
            SnapshotSource source) throws IOException {
        Map<Long, Long> known = new HashMap<>(damage);
        boolean corruptAtSource = false;
        long repeatedUpTo = segment.start();
        for (long at = from; findHole(wanted, segment, file, at, known) instanceof Hole hole;) {
            at = Math.max(at, hole.from);
            if (hole.from < repeatedUpTo) {
                known.put(hole.from, hole.to);
                corruptAtSource = true;
                continue;
            }
            repeatedUpTo = hole.to;
            long end = Math.min(hole.to - segment.start(), segment.usedBytes());
            for (long offset = hole.from - segment.start(); offset < end;) {
                offset += transfer(source, segment.start(), file, offset, end);
            }
        }
        if (corruptAtSource) {
            source.verify(segment.start()); // a cluster's leader fails here, and its successor has intact bytes
        }
        return known;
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
            verify(wanted, segment, file);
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

    /** Requires a whole file whose only corrupt ranges are those of the source. */
    private void verify(JournalManifest manifest, JournalManifest.Segment segment, DiskFile file) throws IOException {
        if (file.sizeBytes() != segment.sizeBytes()) {
            throw new CorruptJournalException(disk.location(), segment.fileName(), 0, "wrong size");
        }
        if (findHole(manifest, segment, file, 0, damage) instanceof Hole hole) {
            throw new CorruptJournalException(
                    disk.location(), segment.fileName(), hole.from - segment.start(), "invalid record");
        }
    }

    /**
     * Returns the first corrupt range that is not known: the header, or one from a position on. Records must be intact up
     * to the manifest's end, or in any earlier segment up to the seal.
     */
    private @Nullable Hole findHole(JournalManifest manifest, JournalManifest.Segment segment, DiskFile file, long from,
            Map<Long, Long> known) throws IOException {
        if (!known.containsKey(segment.start())
                && !(SegmentHeader.readIfIntact(file, disk.location(),
                        segment.fileName()) instanceof SegmentHeader header
                        && header.journalId().equals(manifest.journalId()))) {
            return new Hole(segment.start(), segment.start() + SegmentHeader.BYTES);
        }
        boolean last = segment.equals(manifest.segments().getLast());
        long limit = last ? manifest.end() : segment.start() + segment.sizeBytes();
        SegmentScanner scanner = new SegmentScanner(
                file, new JournalSegment(segment.start(), limit), SegmentHeader.maskOf(manifest.journalId()), from);
        while (!last || scanner.endPosition() < limit) {
            SegmentScanner.ScanResult found = scanner.next();
            if (found == SegmentScanner.ScanResult.SEAL && !last) {
                return null;
            }
            if (found == SegmentScanner.ScanResult.NONE) {
                long at = scanner.position();
                long to = scanner.skipCorrupt() ? scanner.endPosition() : limit;
                if (known.getOrDefault(at, -1L) < to) {
                    return new Hole(at, to);
                }
                if (to == limit) {
                    return null;
                }
            }
        }
        return null;
    }

    /** The number of committed files. */
    public int files() {
        return committed == null ? 0 : committed.segments().size() + (committed.hasCheckpoint() ? 1 : 0);
    }

    /**
     * Reads one of the committed {@link #files}, and changes none.
     *
     * @throws CorruptJournalException if it is missing or corrupt, which is a {@link #defect} from then on
     */
    public void verify(int index) throws IOException {
        try {
            verifyFile(index);
        } catch (CorruptJournalException e) {
            addDefect(e.file(), disk.exists(e.file()) ? "is corrupt at offset " + e.offset() : MISSING);
            throw e;
        }
    }

    private void verifyFile(int index) throws IOException {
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
            verify(manifest, manifest.segments().get(index), file);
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

    /**
     * The positions of a record, which are equal unless compaction has copied it.
     *
     * @param previous that of the record from which it was copied
     * @param origin where it was first written
     */
    public record Positions(long current, long previous, long origin) {}

    /** Receives a record whose payload is valid during the call. */
    public interface RecordVisitor {
        void visit(Positions positions, int type, ByteBuffer payload) throws IOException;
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
                var origins = new LiveRecordReader(file, segment, SegmentHeader.maskOf(header.journalId()));
                while (scanner.next() == SegmentScanner.ScanResult.RECORD) {
                    long at = scanner.position();
                    if (scanner.type() == JournalRecordFormat.MOVED) {
                        RelocatedRecord moved = RelocatedRecord.decode(scanner.payload());
                        visitor.visit(new Positions(at, moved.from(), origins.origin(at)), moved.type(),
                                moved.payload());
                    } else {
                        visitor.visit(new Positions(at, at, at), scanner.type(), scanner.payload());
                    }
                }
                complete &= segment.start <= expected;
                expected = Math.max(expected, segment.end);
            }
        }
        return complete;
    }
}
