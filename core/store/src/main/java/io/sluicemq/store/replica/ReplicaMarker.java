package io.sluicemq.store.replica;

import io.sluicemq.base.ImmutableCopy;
import io.sluicemq.store.JournalFiles;
import io.sluicemq.store.UnsupportedJournalFormatException;
import io.sluicemq.store.disk.Disk;
import io.sluicemq.store.disk.DiskFile;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * A replica's state at one log position; identical on all nodes. The files are synced up to that position and may
 * contain later writes, which replay repeats. The encoding is big-endian and ends with a CRC-32C.
 *
 * @param complete false if a catch-up has deleted files of this state. Such a marker is never sent to another node.
 */
record ReplicaMarker(
        LogPosition position, EpochFence fence, long nextFileId, List<FileState> files, Map<String, byte[]> documents,
        boolean complete) {
    private static final String NAME = "marker";
    private static final String TEMP_NAME = "marker.new";
    private static final int FORMAT = 1;

    /** Has the same fields. Release 0.1.0 refuses it, and would otherwise take the remaining files for a journal. */
    private static final int INCOMPLETE_FORMAT = 0x101;

    /**
     * One file.
     *
     * @param id never reused, unlike the name
     * @param written the file contains only zeros from this offset
     * @param immutable the length of the prefix that can no longer change
     * @param checksum the CRC-32C of that prefix
     */
    record FileState(long id, String name, long size, long written, long immutable, int checksum) {
        String pendingName() {
            return JournalFiles.temporaryName(id);
        }

        /** The name on disk once a marker contains this state. */
        String publishedName() {
            return JournalFiles.isTemporary(name) ? pendingName() : name;
        }
    }

    ReplicaMarker without(long fileId) {
        return new ReplicaMarker(position, fence, nextFileId,
                files.stream().filter(file -> file.id != fileId).toList(), documents, false);
    }

    byte[] encode() throws IOException {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        DataOutputStream out = new DataOutputStream(bytes);
        out.writeInt(complete ? FORMAT : INCOMPLETE_FORMAT);
        out.writeLong(position.term());
        out.writeLong(position.index());
        out.writeLong(fence.epoch());
        out.writeLong(fence.term());
        out.writeLong(fence.sequence());
        out.writeLong(nextFileId);
        out.writeInt(files.size());
        for (FileState file : files) {
            out.writeLong(file.id);
            out.writeUTF(file.name);
            out.writeLong(file.size);
            out.writeLong(file.written);
            out.writeLong(file.immutable);
            out.writeInt(file.checksum);
        }
        out.writeInt(documents.size());
        for (Map.Entry<String, byte[]> document : new TreeMap<>(documents).entrySet()) {
            out.writeUTF(document.getKey());
            out.writeInt(document.getValue().length);
            out.write(document.getValue());
        }
        out.writeInt(checksum(bytes.toByteArray(), bytes.size()));
        return bytes.toByteArray();
    }

    /** Returns null if the bytes are corrupt. */
    static @Nullable ReplicaMarker decode(byte[] bytes, String directory) throws IOException {
        int length = bytes.length - Integer.BYTES;
        if (length <= 0 || ByteBuffer.wrap(bytes).getInt(length) != checksum(bytes, length)) {
            return null;
        }
        DataInputStream in = new DataInputStream(new ByteArrayInputStream(bytes));
        int format = in.readInt();
        if (format != FORMAT && format != INCOMPLETE_FORMAT) {
            throw new UnsupportedJournalFormatException(
                    directory, "the replica marker has format " + format + "; upgrade this node");
        }
        LogPosition position = new LogPosition(in.readLong(), in.readLong());
        EpochFence fence = new EpochFence(in.readLong(), in.readLong(), in.readLong());
        long nextFileId = in.readLong();
        List<FileState> files = new ArrayList<>();
        for (int i = in.readInt(); i > 0; i--) {
            files.add(new FileState(
                    in.readLong(), in.readUTF(), in.readLong(), in.readLong(), in.readLong(), in.readInt()));
        }
        Map<String, byte[]> documents = new HashMap<>();
        for (int i = in.readInt(); i > 0; i--) {
            documents.put(in.readUTF(), in.readNBytes(in.readInt()));
        }
        return new ReplicaMarker(position, fence, nextFileId, files, ImmutableCopy.ofMap(documents), format == FORMAT);
    }

    private static int checksum(byte[] bytes, int length) {
        CRC32C crc = new CRC32C();
        crc.update(bytes, 0, length);
        return (int) crc.getValue();
    }

    static ReplicaMarker read(Disk meta) throws IOException {
        if (!meta.exists(NAME)) {
            throw new CorruptReplicaException("the replica marker in " + meta.location() + " is missing");
        }
        try (DiskFile file = meta.openReadOnly(NAME)) {
            ByteBuffer bytes = ByteBuffer.allocate(Math.toIntExact(file.sizeBytes()));
            file.read(bytes, 0);
            ReplicaMarker marker = decode(bytes.array(), meta.location());
            if (marker == null) {
                throw new CorruptReplicaException("the replica marker in " + meta.location() + " is corrupt");
            }
            return marker;
        }
    }

    /** Replaces the stored marker atomically and durably. */
    void write(Disk meta) throws IOException {
        if (meta.exists(TEMP_NAME)) {
            meta.delete(TEMP_NAME);
        }
        try (DiskFile file = meta.create(TEMP_NAME)) {
            file.write(ByteBuffer.wrap(encode()), 0);
            file.sync();
        }
        meta.rename(TEMP_NAME, NAME);
        meta.syncDirectory();
    }
}
