package io.sluicemq.store.replica;

import io.sluicemq.store.disk.Disk;
import io.sluicemq.store.disk.DiskFile;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.Map;

/** A stored marker with its files held open. They may receive later writes, which the recipient's replay repeats. */
final class LocalSnapshot implements SnapshotSource {
    static final int MAX_READ_BYTES = 1 << 20;

    private final ReplicaMarker marker;
    private final Map<Long, DiskFile> files = new HashMap<>();

    LocalSnapshot(Disk disk, ReplicaMarker marker) throws IOException {
        this.marker = marker;
        try {
            for (ReplicaMarker.FileState file : marker.files()) {
                files.put(file.id(), disk.openReadOnly(file.publishedName()));
            }
        } catch (IOException e) {
            close();
            throw e;
        }
    }

    @Override
    public byte[] marker() throws IOException {
        return marker.encode();
    }

    @Override
    public byte[] read(long fileId, long offset, int length) throws IOException {
        DiskFile file = files.get(fileId);
        if (file == null || offset < 0 || length < 0 || length > MAX_READ_BYTES) {
            throw new IOException("invalid snapshot read: file " + fileId + ", " + length + " bytes at " + offset);
        }
        byte[] bytes = new byte[length];
        if (file.read(ByteBuffer.wrap(bytes), offset) < length) {
            throw new EOFException(file.name() + " is truncated");
        }
        return bytes;
    }

    @Override
    public void close() throws IOException {
        for (DiskFile file : files.values()) {
            file.close();
        }
    }
}
