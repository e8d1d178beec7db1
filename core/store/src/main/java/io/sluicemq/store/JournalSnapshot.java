package io.sluicemq.store;

import io.sluicemq.store.disk.Disk;
import io.sluicemq.store.disk.DiskFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The synced part of a running journal, which a {@link JournalCopy} reads. It equals what a crash could have left.
 *
 * <p>As in a {@link JournalBackup}, the files are chosen before the end, so the end follows everything that the
 * checkpoint reflects and every removal that has freed a missing segment. The snapshot delays the deletion of at most
 * {@value #MAX_PINNED_SEGMENTS} segments, and of none while the journal is short of space. One thread reads at a time.
 */
public final class JournalSnapshot implements SnapshotSource {

    static final int MAX_PINNED_SEGMENTS = 4;

    private final Journal journal;
    private final Disk disk;
    private final ActiveSegmentList segments;
    private final CheckpointWriter checkpoints;
    private final long copiedEnd;
    private final SegmentPin pin;
    private final @Nullable DiskFile checkpoint;
    private final JournalManifest manifest;

    /** The starts of the segments that only this snapshot keeps. Housekeeping thread only. */
    private final Set<Long> pinned = new HashSet<>();

    /** The recipient reads the segments in descending order, and needs none that starts after this position. */
    private volatile long lastNeeded = Long.MAX_VALUE;

    JournalSnapshot(Journal journal, Disk disk, ActiveSegmentList segments, CheckpointWriter checkpoints,
            long copiedEnd) throws IOException {
        this.journal = journal;
        this.disk = disk;
        this.segments = segments;
        this.checkpoints = checkpoints;
        this.copiedEnd = copiedEnd;
        this.pin = journal.pin(this::covers);
        DiskFile opened = null;
        try {
            String name = checkpoints.latest();
            opened = name == null ? null : disk.openReadOnly(name);
            JournalSegment[] older = segments.all();
            long end = journal.synced();
            List<JournalManifest.Segment> files = list(older, end);
            // Segments are deleted on the strength of a later checkpoint only after it has become the latest.
            if (!Objects.equals(name, checkpoints.latest()) || files.isEmpty()) {
                throw new NoSuchFileException(name, null, "the checkpoint has just been replaced");
            }
            this.checkpoint = opened;
            this.manifest = new JournalManifest(journal.id(), end,
                    name == null ? JournalManifest.NO_CHECKPOINT : CheckpointFile.positionOf(name),
                    opened == null ? 0 : opened.sizeBytes(), files);
            lastNeeded = files.getLast().start();
        } catch (IOException | RuntimeException e) {
            pin.close();
            if (opened != null) {
                opened.close();
            }
            throw e;
        }
    }

    /** Adds the segments that were begun between the listing and the choice of the end. */
    private List<JournalManifest.Segment> list(JournalSegment[] older, long end) {
        List<JournalSegment> all = new ArrayList<>(List.of(older));
        for (JournalSegment each : segments.all()) {
            if (each.start > all.getLast().start) {
                all.add(each);
            }
        }
        return all.stream().filter(each -> each.start < end).map(each -> {
            long sealed = each.sealedBytes == 0 ? each.sizeBytes() : each.sealedBytes;
            return new JournalManifest.Segment(each.start, each.sizeBytes(),
                    end <= each.end ? end - each.start : sealed);
        }).toList();
    }

    /** The journal asks only about segments that it would otherwise delete. */
    private boolean covers(long start, long end) {
        long last = lastNeeded;
        pinned.removeIf(each -> each > last);
        if (end <= copiedEnd || start > last || journal.isShortOfSpace()) {
            return false;
        }
        if (pinned.size() < MAX_PINNED_SEGMENTS) {
            pinned.add(start);
        }
        return pinned.contains(start);
    }

    public JournalManifest manifest() {
        return manifest;
    }

    @Override
    public byte[] marker() throws IOException {
        return manifest.encode();
    }

    @Override
    public byte[] read(long fileId, long offset, int length) throws IOException {
        if (length < 0 || length > MAX_READ_BYTES) {
            throw invalid(fileId, offset, length);
        }
        return read(fileId, offset, new byte[length]);
    }

    /** Like {@link #read(long, long, int)}, but fills and returns the caller's array. */
    public byte[] read(long fileId, long offset, byte[] target) throws IOException {
        if (offset < 0) {
            throw invalid(fileId, offset, target.length);
        }
        if (checkpoint != null && journal.isShortOfSpace()
                && !disk.exists(CheckpointFile.fileName(manifest.checkpoint()))) {
            checkpoint.close(); // an open file keeps its space after its deletion
        }
        ByteBuffer bytes = ByteBuffer.wrap(target);
        if (fileId == JournalManifest.CHECKPOINT_FILE && checkpoint != null) {
            checkpoint.read(bytes, offset);
        } else {
            readSegment(fileId, offset, bytes);
        }
        if (bytes.hasRemaining()) {
            throw invalid(fileId, offset, target.length);
        }
        return target;
    }

    private void readSegment(long start, long offset, ByteBuffer bytes) throws IOException {
        if (start < 0 || start >= manifest.end() || offset > manifest.end() - start - bytes.remaining()) {
            throw invalid(start, offset, bytes.remaining());
        }
        lastNeeded = Math.min(lastNeeded, start);
        JournalSegment segment = segments.find(start);
        if (segment != null && segment.start == start && !segment.deleted) {
            try (DiskFile file = disk.openReadOnly(segment.fileName())) {
                file.read(bytes, offset);
            }
            if (!segment.deleted) { // otherwise the file may have been recycled during the read
                return;
            }
        }
        throw new NoSuchFileException(SegmentHeader.fileName(start), null, "deleted before it was copied");
    }

    /** Returns about how many bytes {@link #verify} reads. */
    public long verifiedBytes(long fileId) {
        return fileId == JournalManifest.CHECKPOINT_FILE
                ? CheckpointWriter.MAX_RETAINED * manifest.checkpointBytes()
                : segments.find(fileId) instanceof JournalSegment segment ? segment.sizeBytes() : 0;
    }

    @Override
    public void verify(long fileId) throws IOException {
        if (fileId == JournalManifest.CHECKPOINT_FILE) {
            journal.scrubber().verifyCheckpoints();
        } else if (segments.find(fileId) instanceof JournalSegment segment) {
            journal.scrubber().verifyNow(segment, checkpoints.replayStart());
        }
    }

    private static IOException invalid(long fileId, long offset, int length) {
        return new IOException("invalid snapshot read: file " + fileId + ", " + length + " bytes at " + offset);
    }

    @Override
    public void close() throws IOException {
        pin.close();
        if (checkpoint != null) {
            checkpoint.close();
        }
    }
}
