package io.sluicemq.store.replica;

import io.sluicemq.store.JournalFiles;
import io.sluicemq.store.disk.Disk;
import io.sluicemq.store.disk.DiskFile;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The replicated file table. Thread-safe; its monitor also guards the {@link Replica}'s applied state.
 *
 * <p>Replaying a write is harmless, but replaying a rename or deletion is not, because the journal reuses names. Those
 * therefore change only the table, and reach the disk after a marker covers them. Until then a new file has a
 * temporary name made from its ID.
 */
final class ReplicaDirectory {
    /** Only very small segments reach this between two markers. */
    private static final int MAX_UNSYNCED_FILES = 24;

    final Disk disk;

    private final Map<String, ReplicaFile> files = new TreeMap<>();
    private final List<ReplicaFile> deleted = new ArrayList<>();
    private final List<LocalSnapshot> snapshots = new ArrayList<>();
    private long nextFileId;

    /** The disk operations that one marker requires. */
    record Changes(List<DiskFile> unsynced, Map<ReplicaFile, String> renamed, List<ReplicaFile> deleted) {}

    /** Verifies all files, and only then reverts the directory to the marker. */
    ReplicaDirectory(Disk disk, ReplicaMarker marker) throws IOException {
        this.disk = disk;
        List<ReplicaFile> loaded = new ArrayList<>();
        for (ReplicaMarker.FileState state : marker.files()) {
            String pending = state.pendingName();
            loaded.add(ReplicaFile.load(disk, state, disk.exists(pending) ? pending : state.publishedName()));
        }
        reset(loaded, marker.nextFileId());
    }

    /** Replaces the table with the files of a stored marker and deletes all others. */
    synchronized void reset(List<ReplicaFile> current, long nextId) throws IOException {
        closeSnapshots();
        files.clear();
        nextFileId = nextId;
        Set<String> kept = new HashSet<>();
        for (ReplicaFile file : current) {
            files.put(file.name, file);
            store(file, file.state().publishedName());
            kept.add(file.storedName);
        }
        for (Disk.Entry entry : disk.list()) {
            if (!kept.contains(entry.name()) && JournalFiles.isJournalFile(entry.name())) {
                disk.delete(entry.name());
            }
        }
    }

    private void closeSnapshots() throws IOException {
        for (LocalSnapshot snapshot : List.copyOf(snapshots)) {
            snapshot.close();
        }
    }

    /** Frees the space of a file that the stored marker no longer lists. */
    synchronized void delete(ReplicaFile file) throws IOException {
        closeSnapshots();
        files.remove(file.name);
        file.close();
        disk.delete(file.storedName);
    }

    /** Compares the files on disk, including those of a download, with a marker. One with a hard link frees nothing. */
    synchronized long bytesFreedBy(ReplicaMarker wanted) throws IOException {
        Map<String, Long> sizes = new HashMap<>();
        disk.list().forEach(entry -> sizes.put(entry.name(), entry.sizeBytes()));
        Map<Long, String> names = new HashMap<>();
        files.values().forEach(file -> names.put(file.id, file.storedName));
        long bytes = 0;
        for (ReplicaMarker.FileState file : wanted.files()) {
            Long present = sizes.remove(names.getOrDefault(file.id(), file.pendingName()));
            bytes -= Math.max(0, file.size() - (present == null ? 0 : present));
        }
        for (Map.Entry<String, Long> obsolete : sizes.entrySet()) {
            if (JournalFiles.isJournalFile(obsolete.getKey()) && disk.isReusable(obsolete.getKey())) {
                bytes += obsolete.getValue();
            }
        }
        return bytes;
    }

    private synchronized void store(ReplicaFile file, String storedName) throws IOException {
        if (!file.storedName.equals(storedName)) {
            disk.rename(file.storedName, storedName);
            file.storedName = storedName;
            snapshots.forEach(each -> each.onRenamed(file.id, storedName));
        }
    }

    /** The marker must be the latest one, and its changes must be published. */
    synchronized LocalSnapshot openSnapshot(ReplicaMarker marker, Consumer<String> verifier) {
        snapshots.add(new LocalSnapshot(this, marker, verifier));
        return snapshots.getLast();
    }

    synchronized void onSnapshotClosed(LocalSnapshot snapshot) {
        snapshots.remove(snapshot);
    }

    private synchronized void beforeDeletion(ReplicaFile file) throws IOException {
        for (LocalSnapshot snapshot : snapshots) {
            snapshot.beforeDeletion(file.id);
        }
    }

    private void limitOpenFiles() throws IOException {
        List<ReplicaFile> open = files.values().stream().filter(ReplicaFile::isOpen).toList();
        for (int i = 0; i <= open.size() - MAX_UNSYNCED_FILES; i++) {
            try (DiskFile file = Objects.requireNonNull(open.get(i).takeUnsynced())) {
                file.sync();
            }
        }
    }

    /** Returns false for an invalid operation. Throwing would stop every node, again at each restart. */
    synchronized boolean apply(ReplicaEntry entry) throws IOException {
        ReplicaFile file = files.get(entry.name());
        if (!isValid(entry, file)) {
            return false;
        }
        if (file == null) { // only CREATE is valid without a file
            limitOpenFiles();
            files.put(entry.name(), ReplicaFile.create(disk, nextFileId++, entry.name()));
            return true;
        }
        switch (entry.kind()) {
            case PARTIAL_WRITE -> file.write(entry.payload(), entry.offset(), false);
            case WRITE -> file.write(entry.payload(), entry.offset(), true);
            case ZERO -> file.zero(entry.offset(), entry.payload().getLong(0));
            case RENAME -> {
                files.remove(file.name);
                file.name = new String(entry.payloadBytes(), StandardCharsets.UTF_8);
                discard(files.put(file.name, file));
            }
            case DELETE -> discard(files.remove(file.name));
            case CREATE, BEGIN, DOCUMENT ->
                throw new IllegalArgumentException(entry.kind() + " is not an operation on an existing file");
        }
        return true;
    }

    private static boolean isValid(ReplicaEntry entry, @Nullable ReplicaFile file) {
        return switch (entry.kind()) {
            case CREATE -> file == null && JournalFiles.isTemporary(entry.name());
            case RENAME -> file != null
                    && JournalFiles.isTemporary(entry.name())
                    && JournalFiles.isJournalFile(new String(entry.payloadBytes(), StandardCharsets.UTF_8));
            case DELETE -> file != null;
            default -> file != null && file.isWritableAt(entry.offset());
        };
    }

    private void discard(@Nullable ReplicaFile file) throws IOException {
        if (file != null) {
            file.close();
            deleted.add(file);
        }
    }

    synchronized Changes takeChanges() {
        Changes changes = new Changes(new ArrayList<>(), new LinkedHashMap<>(), List.copyOf(deleted));
        deleted.clear();
        for (ReplicaFile file : files.values()) {
            if (file.takeUnsynced() instanceof DiskFile unsynced) {
                changes.unsynced.add(unsynced);
            }
            if (!JournalFiles.isTemporary(file.name) && !file.name.equals(file.storedName)) {
                changes.renamed.put(file, file.name);
            }
        }
        return changes;
    }

    /** Call before writing the marker. Entries are applied meanwhile. */
    void sync(Changes changes) throws IOException {
        try {
            for (DiskFile file : changes.unsynced) {
                file.sync();
            }
            disk.syncDirectory();
        } finally {
            for (DiskFile file : changes.unsynced) {
                file.close();
            }
        }
    }

    /** Call after writing the marker. Renames come first, so that a concurrent backup finds a complete journal. */
    void publish(Changes changes) throws IOException {
        for (ReplicaFile file : changes.deleted) {
            beforeDeletion(file);
        }
        for (Map.Entry<ReplicaFile, String> rename : changes.renamed.entrySet()) {
            store(rename.getKey(), rename.getValue());
        }
        for (ReplicaFile file : changes.deleted) {
            if (!changes.renamed.containsValue(file.storedName) && disk.exists(file.storedName)) {
                disk.delete(file.storedName);
            }
        }
    }

    synchronized long nextFileId() {
        return nextFileId;
    }

    /** Sorted by name. */
    synchronized List<ReplicaMarker.FileState> states() {
        return files.values().stream().map(ReplicaFile::state).toList();
    }

    synchronized List<ReplicaFile> files() {
        return List.copyOf(files.values());
    }

    synchronized boolean isImmutable(String name, long offset) {
        return files.get(name) instanceof ReplicaFile file && !file.isWritableAt(offset);
    }

    synchronized boolean contains(String name) {
        return files.containsKey(name);
    }

    synchronized ReplicaMarker.FileState state(String name) throws NoSuchFileException {
        return file(name).state();
    }

    synchronized DiskFile openReadOnly(String name) throws IOException {
        return file(name).openReadOnly();
    }

    private ReplicaFile file(String name) throws NoSuchFileException {
        ReplicaFile file = files.get(name);
        if (file == null) {
            throw new NoSuchFileException(name);
        }
        return file;
    }

    synchronized void close() throws IOException {
        for (ReplicaFile file : files.values()) {
            file.close();
        }
    }
}
