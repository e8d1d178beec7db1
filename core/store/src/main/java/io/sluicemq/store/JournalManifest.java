package io.sluicemq.store;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;

/**
 * The files from which recovery reaches the state of a journal at a position. It has no checksums of files, because each
 * record has one that depends on its position and on the journal's ID.
 *
 * @param end the position after the last record, which is in the last segment
 * @param checkpoint the position of the latest checkpoint, or {@link #NO_CHECKPOINT}
 * @param segments ordered by position
 */
public record JournalManifest(UUID journalId, long end, long checkpoint, long checkpointBytes, List<Segment> segments) {

    public static final long NO_CHECKPOINT = -1;

    /** The file ID of the checkpoint in a {@link SnapshotSource}. That of a segment is its start. */
    static final long CHECKPOINT_FILE = -1;

    /** @param usedBytes the length of a prefix that contains the header and all records */
    public record Segment(long start, long sizeBytes, long usedBytes) {
        String fileName() {
            return SegmentHeader.fileName(start);
        }
    }

    public byte[] encode() throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        DataOutputStream out = new DataOutputStream(bytes);
        out.writeLong(journalId.getMostSignificantBits());
        out.writeLong(journalId.getLeastSignificantBits());
        out.writeLong(end);
        out.writeLong(checkpoint);
        out.writeLong(checkpointBytes);
        for (Segment segment : segments) {
            out.writeLong(segment.start);
            out.writeLong(segment.sizeBytes);
            out.writeLong(segment.usedBytes);
        }
        return bytes.toByteArray();
    }

    /** @throws IOException if the bytes do not describe a journal */
    public static JournalManifest decode(byte[] bytes) throws IOException {
        DataInputStream in = new DataInputStream(new ByteArrayInputStream(bytes));
        UUID id = new UUID(in.readLong(), in.readLong());
        long end = in.readLong();
        long checkpoint = in.readLong();
        long checkpointBytes = in.readLong();
        List<Segment> segments = new ArrayList<>();
        boolean valid = checkpoint >= NO_CHECKPOINT && checkpoint <= end;
        for (long next = 0; in.available() > 0;) {
            Segment segment = new Segment(in.readLong(), in.readLong(), in.readLong());
            valid &= segment.start >= next && segment.usedBytes >= SegmentHeader.BYTES
                    && segment.usedBytes <= segment.sizeBytes;
            next = segment.start + segment.sizeBytes;
            segments.add(segment);
        }
        if (!valid || segments.isEmpty() || segments.getLast().start + segments.getLast().usedBytes != end) {
            throw new IOException("the list of journal files is invalid");
        }
        return new JournalManifest(id, end, checkpoint, checkpointBytes, List.copyOf(segments));
    }

    boolean hasCheckpoint() {
        return checkpoint != NO_CHECKPOINT;
    }

    List<String> fileNames() {
        List<String> names = new ArrayList<>(segments.stream().map(Segment::fileName).toList());
        if (hasCheckpoint()) {
            names.add(CheckpointFile.fileName(checkpoint));
        }
        return names;
    }
}
