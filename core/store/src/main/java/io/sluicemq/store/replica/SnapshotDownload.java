package io.sluicemq.store.replica;

import io.sluicemq.store.SnapshotSource;
import io.sluicemq.store.disk.Disk;
import io.sluicemq.store.disk.DiskFile;
import io.sluicemq.store.disk.DiskFullException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Copies what a replica lacks from snapshots, resuming after failures. It only adds temporary files and committed bytes
 * after the immutable prefixes, so the replica's own marker stays valid throughout, unless the disk cannot hold both states.
 */
final class SnapshotDownload {
    private final ReplicaDirectory directory;
    private final Disk disk;
    private final Map<Long, ReplicaFile> existing = new HashMap<>();
    /** By file ID, the immutable bytes present so far. */
    private final Map<Long, Long> progress = new HashMap<>();
    /** Guarded by the directory, as is the next field. */
    private final Set<String> created = new HashSet<>();

    private boolean cancelled;

    /** The directory must match its stored marker. */
    SnapshotDownload(ReplicaDirectory directory) {
        this.directory = directory;
        this.disk = directory.disk;
        directory.files().forEach(file -> existing.put(file.id, file));
    }

    /** Removes a file from the replica's marker and from the disk. */
    interface Deleter {
        void delete(ReplicaFile obsolete) throws IOException;
    }

    /** Returns the marker's files, verified and synced. */
    List<ReplicaFile> fetch(ReplicaMarker marker, SnapshotSource source, Replica.FreeSpace space, Deleter deleter)
            throws IOException {
        deleteExcept(marker.files());
        List<ReplicaFile> files = new ArrayList<>();
        for (ReplicaMarker.FileState wanted : marker.files()) {
            ReplicaFile local = existing.get(wanted.id());
            boolean current = local != null && local.state().equals(wanted) && wanted.written() == wanted.immutable();
            if (!current) {
                makeRoom(marker, missingBytes(wanted, local), space, deleter);
            }
            files.add(current ? Objects.requireNonNull(local) : fetch(wanted, local, source));
        }
        disk.syncDirectory();
        return files;
    }

    /** Whether the unwritten rest of a file takes space depends on the file system, so it counts until it exists. */
    private long missingBytes(ReplicaMarker.FileState wanted, @Nullable ReplicaFile local) throws IOException {
        String name = local == null ? wanted.pendingName() : local.storedName;
        if (!disk.exists(name)) {
            return wanted.size();
        }
        try (DiskFile file = disk.openReadOnly(name)) {
            long present = progress.getOrDefault(wanted.id(), local == null ? 0 : local.state().immutable());
            return Math.max(wanted.size() - file.sizeBytes(), wanted.written() - present);
        }
    }

    /** Deletes the oldest files that the marker lacks until the bytes fit, but none if the marker's files never will. */
    private void makeRoom(ReplicaMarker marker, long bytes, Replica.FreeSpace space, Deleter deleter)
            throws IOException {
        if (bytes <= 0 || space.bytes() >= bytes) {
            return;
        }
        long lacking = -space.bytes() - directory.bytesFreedBy(marker);
        if (lacking > 0) {
            throw new DiskFullException("no space left in " + disk.location() + ": the source's journal needs "
                    + Math.ceilDiv(lacking, 1 << 20) + " MiB more", null);
        }
        Set<Long> wanted = new HashSet<>();
        marker.files().forEach(file -> wanted.add(file.id()));
        for (ReplicaFile file : directory.files()) {
            if (!wanted.contains(file.id) && space.bytes() < bytes && disk.isReusable(file.storedName)) {
                deleter.delete(file);
                existing.remove(file.id);
                progress.remove(file.id);
            }
        }
    }

    private ReplicaFile fetch(ReplicaMarker.FileState wanted, @Nullable ReplicaFile local, SnapshotSource source)
            throws IOException {
        String name = local == null ? wanted.pendingName() : local.storedName;
        long at = progress.getOrDefault(wanted.id(), local == null ? 0 : local.state().immutable());
        try (DiskFile file = open(name, wanted.id(), local == null)) {
            at = Math.min(at, file.sizeBytes());
            while (at < wanted.written()) {
                int length = (int) Math.min(SnapshotSource.MAX_READ_BYTES, wanted.written() - at);
                byte[] bytes = source.read(wanted.id(), at, length);
                synchronized (directory) {
                    requireActive();
                    file.write(ByteBuffer.wrap(bytes), at);
                }
                at += length;
                progress.put(wanted.id(), Math.min(at, wanted.immutable()));
            }
            synchronized (directory) {
                requireActive();
                ReplicaFile.extend(file, wanted.written(), wanted.size());
            }
            progress.remove(wanted.id()); // after a failed sync or checksum, the next attempt must write the bytes again
            file.sync();
            ReplicaFile copy = ReplicaFile.load(disk, wanted, name);
            progress.put(wanted.id(), wanted.immutable());
            return copy;
        } catch (CorruptReplicaException e) {
            source.verify(wanted.id());
            throw new IOException("the copy of " + wanted.name() + " does not match its checksum", e);
        }
    }

    private DiskFile open(String name, long id, boolean isNew) throws IOException {
        synchronized (directory) {
            requireActive();
            if (!isNew || created.contains(name)) {
                return disk.open(name);
            }
            DiskFile file = disk.create(name);
            created.add(name);
            progress.remove(id);
            return file;
        }
    }

    /** The caller holds the directory's monitor. */
    void requireActive() throws IOException {
        if (cancelled) {
            throw new IOException("the snapshot download was cancelled because the replica advanced or closed");
        }
    }

    /** Call before applying an entry, which could overwrite copied bytes. The caller holds the directory's monitor. */
    void cancel() throws IOException {
        cancelled = true;
        deleteExcept(List.of());
    }

    private void deleteExcept(List<ReplicaMarker.FileState> kept) throws IOException {
        synchronized (directory) {
            Set<String> obsolete = new HashSet<>(created);
            kept.forEach(file -> obsolete.remove(file.pendingName()));
            for (String name : obsolete) {
                disk.delete(name);
                created.remove(name);
            }
        }
    }
}
