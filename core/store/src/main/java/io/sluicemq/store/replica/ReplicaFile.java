package io.sluicemq.store.replica;

import io.sluicemq.store.JournalFiles;
import io.sluicemq.store.disk.Disk;
import io.sluicemq.store.disk.DiskFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/** One replicated file and the running checksum of its immutable prefix. Guarded by its {@link ReplicaDirectory}. */
final class ReplicaFile {
    private static final int READ_BYTES = 256 << 10;

    final long id;
    /** The name that the journal sees. */
    String name;
    /** The name on disk. */
    String storedName;

    private final Disk disk;
    private final CRC32C crc = new CRC32C();
    private long size;
    private long written;
    private long immutable;
    /** Open while the file has changes that no marker covers. */
    private @Nullable DiskFile unsynced;

    private ReplicaFile(Disk disk, long id, String name, String storedName) {
        this.disk = disk;
        this.id = id;
        this.name = name;
        this.storedName = storedName;
    }

    static ReplicaFile create(Disk disk, long id, String name) throws IOException {
        ReplicaFile file = new ReplicaFile(disk, id, name, JournalFiles.temporaryName(id));
        file.unsynced = disk.create(file.storedName);
        return file;
    }

    /** Syncs and describes a file that a single broker wrote. */
    static ReplicaMarker.FileState adopt(Disk disk, long id, String name) throws IOException {
        try (DiskFile file = disk.open(name)) {
            long immutable = JournalFiles.syncImmutablePrefix(file, disk.location());
            CRC32C crc = new CRC32C();
            update(crc, file, 0, immutable);
            long size = file.sizeBytes();
            return new ReplicaMarker.FileState(id, name, size, size, immutable, (int) crc.getValue());
        }
    }

    /** Reads the file; throws {@link CorruptReplicaException} unless it matches the state. */
    static ReplicaFile load(Disk disk, ReplicaMarker.FileState state, String storedName) throws IOException {
        ReplicaFile loaded = new ReplicaFile(disk, state.id(), state.name(), storedName);
        try (DiskFile file = loaded.openReadOnly()) {
            update(loaded.crc, file, 0, state.immutable());
            check(disk, state, file, loaded.crc);
        }
        loaded.size = state.size();
        loaded.written = state.written();
        loaded.immutable = state.immutable();
        return loaded;
    }

    static void check(Disk disk, ReplicaMarker.FileState state, DiskFile file, CRC32C crc) throws IOException {
        boolean truncated = file.sizeBytes() < state.size();
        if (truncated || (int) crc.getValue() != state.checksum()) {
            throw new CorruptReplicaException(
                    file.name() + " in " + disk.location() + (truncated ? " is truncated" : " is corrupt"));
        }
    }

    /** Adds a range of the file, as far as it exists, to the checksum. */
    static void update(CRC32C crc, DiskFile file, long from, long to) throws IOException {
        long end = Math.min(to, file.sizeBytes());
        ByteBuffer buffer = ByteBuffer.allocate(Math.clamp(end - from, 0, READ_BYTES));
        for (long at = from; at < end; at += buffer.capacity()) {
            file.read(buffer.clear().limit((int) Math.min(buffer.capacity(), end - at)), at);
            crc.update(buffer.flip());
        }
    }

    /**
     * Extends a file sparsely. Preallocation would write every byte once more, and no confirm awaits these syncs. The
     * file's apparent size is ignored, because after a failed sync the device may have a smaller one.
     */
    static void extend(DiskFile file, long knownSize, long size) throws IOException {
        if (knownSize < size) {
            file.allocateZeros(size - 1, 1);
        }
    }

    DiskFile openReadOnly() throws IOException {
        requireExists();
        return disk.openReadOnly(storedName);
    }

    private void requireExists() throws IOException {
        if (!disk.exists(storedName)) {
            throw new CorruptReplicaException(storedName + " in " + disk.location() + " is missing");
        }
    }

    private DiskFile writable() throws IOException {
        if (unsynced == null) {
            requireExists();
            unsynced = disk.open(storedName);
        }
        return unsynced;
    }

    boolean isWritableAt(long offset) {
        return offset >= immutable;
    }

    void write(ByteBuffer bytes, long offset, boolean complete) throws IOException {
        long end = offset + bytes.remaining();
        writable().write(bytes.duplicate(), offset);
        written = Math.max(written, end);
        size = Math.max(size, end);
        if (complete) {
            if (offset > immutable) {
                update(crc, writable(), immutable, offset); // partial writes, which recovery can no longer truncate
            }
            crc.update(bytes.duplicate());
            immutable = end;
        }
    }

    void zero(long offset, long length) throws IOException {
        if (offset < size) {
            writable().allocateZeros(offset, Math.min(length, size - offset));
        }
        extend(writable(), size, offset + length);
        size = Math.max(size, offset + length);
    }

    boolean isOpen() {
        return unsynced != null;
    }

    /** Returns the handle that the caller must sync and close, or null if nothing has changed. */
    @Nullable
    DiskFile takeUnsynced() {
        DiskFile file = unsynced;
        unsynced = null;
        return file;
    }

    void close() throws IOException {
        DiskFile file = takeUnsynced();
        if (file != null) {
            file.close();
        }
    }

    ReplicaMarker.FileState state() {
        return new ReplicaMarker.FileState(id, name, size, written, immutable, (int) crc.getValue());
    }
}
