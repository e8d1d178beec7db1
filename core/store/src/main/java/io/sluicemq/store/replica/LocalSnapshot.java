package io.sluicemq.store.replica;

import io.sluicemq.store.SnapshotSource;
import io.sluicemq.store.disk.DiskFile;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;

/**
 * A stored marker and its files. They may receive later writes, which the recipient's replay repeats.
 *
 * <p>A journal can have more segments than the process has file descriptors, so a file is opened only when it is read or
 * about to be deleted. If too many are deleted before they are read, the read fails, and the recipient continues with a
 * newer snapshot. The directory's monitor guards the state.
 */
final class LocalSnapshot implements SnapshotSource {
    static final int MAX_OPEN_FILES = 16;

    private final ReplicaDirectory directory;
    private final ReplicaMarker marker;
    private final Consumer<String> verifier;
    /** The names on disk of the files that still exist, by ID. */
    private final Map<Long, String> names = new HashMap<>();
    private final Map<Long, DiskFile> files = new HashMap<>();
    private final Set<Long> visited = new HashSet<>();
    private long currentId = -1;

    LocalSnapshot(ReplicaDirectory directory, ReplicaMarker marker, Consumer<String> verifier) {
        this.verifier = verifier;
        this.directory = directory;
        this.marker = marker;
        marker.files().forEach(file -> names.put(file.id(), file.publishedName()));
    }

    void onRenamed(long fileId, String storedName) {
        names.replace(fileId, storedName);
    }

    void beforeDeletion(long fileId) throws IOException {
        if (names.remove(fileId) instanceof String name && !visited.contains(fileId) && files.size() < MAX_OPEN_FILES
                && directory.disk.exists(name)) {
            files.put(fileId, directory.disk.openReadOnly(name));
        }
    }

    private DiskFile switchTo(long fileId) throws IOException {
        synchronized (directory) {
            if (fileId != currentId && files.remove(currentId) instanceof DiskFile previous) {
                previous.close();
            }
            currentId = fileId;
            DiskFile file = files.get(fileId);
            if (file == null) {
                String name = names.get(fileId);
                if (name == null) {
                    throw new IOException("file " + fileId + " is not in the snapshot, or has been deleted since");
                }
                file = directory.disk.openReadOnly(name);
                files.put(fileId, file);
                visited.add(fileId);
            }
            return file;
        }
    }

    @Override
    public byte[] marker() throws IOException {
        return marker.encode();
    }

    @Override
    public byte[] read(long fileId, long offset, int length) throws IOException {
        if (offset < 0 || length < 0 || length > MAX_READ_BYTES) {
            throw new IOException("invalid snapshot read: file " + fileId + ", " + length + " bytes at " + offset);
        }
        DiskFile file = switchTo(fileId);
        byte[] bytes = new byte[length];
        if (file.read(ByteBuffer.wrap(bytes), offset) < length) {
            throw new EOFException(file.name() + " is truncated");
        }
        return bytes;
    }

    @Override
    public void verify(long fileId) {
        marker.files().stream().filter(file -> file.id() == fileId).forEach(file -> verifier.accept(file.name()));
    }

    @Override
    public void close() throws IOException {
        synchronized (directory) {
            directory.onSnapshotClosed(this);
            names.clear();
            for (DiskFile file : files.values()) {
                file.close();
            }
            files.clear();
        }
    }
}
