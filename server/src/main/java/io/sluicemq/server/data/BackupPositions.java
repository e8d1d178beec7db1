package io.sluicemq.server.data;

import io.sluicemq.base.FileErrorFormatter;
import io.sluicemq.shard.partition.PartitionBackup;
import io.sluicemq.store.JournalBackup;
import io.sluicemq.store.disk.DurableFiles;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The journal position that a shard with partitions keeps for its next backup. {@code backup-sets/SET} has hard links to
 * the journal's files, and {@code backup-sets/next} names the set and its position. Thread-safe; the methods block.
 */
public final class BackupPositions implements PartitionBackup.Positions {

    /** The route of the admin socket that prepares a position, and below which one is released. */
    public static final String PATH = "/api/internal/backup-sets";

    /** Long enough to back up the shards in turn, and too short for one day's position to serve the next day's backup. */
    private static final Duration LIFETIME = Duration.ofHours(6);

    /** The file that names the set of a backup. */
    static final String SET_FILE = "backup-set.txt";

    private static final String DIRECTORY = "backup-sets";
    private static final String NEXT = "next";

    /** A committed position. */
    record Position(String set, long end, Path files) {}

    private final Path data;
    private final Path directory;
    private final Executor executor;
    private @Nullable Position pinned;
    private volatile String restoredSet;

    /** @param executor runs the deletion of expired positions, unless the shard has stopped */
    public BackupPositions(Path data, Executor executor) {
        this.data = data;
        this.directory = data.resolve(DIRECTORY);
        this.executor = executor;
        try {
            restoredSet = Files.exists(data.resolve(SET_FILE)) ? Files.readString(data.resolve(SET_FILE)).strip() : "";
        } catch (IOException e) {
            throw failure(e);
        }
        if (Files.exists(directory)) {
            scheduleExpiry();
        }
    }

    /** Returns the position of a data directory's next backup, or null. Any process may call it. */
    static @Nullable Position next(Path data) throws IOException {
        Path file = data.resolve(DIRECTORY).resolve(NEXT);
        if (Files.notExists(file) || isExpired(file)) {
            return null;
        }
        List<String> lines = Files.readAllLines(file);
        return new Position(lines.getFirst(), Long.parseLong(lines.getLast()), file.resolveSibling(lines.getFirst()));
    }

    /** Returns the time since the position of the next backup was fixed. */
    static Duration age(Path data) throws IOException {
        return Duration.between(
                Files.getLastModifiedTime(data.resolve(DIRECTORY).resolve(NEXT)).toInstant(), Instant.now());
    }

    /** Returns the set from which the directory was restored, or an empty string. Does not block. */
    public String restoredSet() {
        return restoredSet;
    }

    /** Call before the shard serves, after which its directory no longer belongs to the set. */
    public void forgetRestoredSet() {
        try {
            if (Files.deleteIfExists(data.resolve(SET_FILE))) {
                DurableFiles.sync(data);
            }
            restoredSet = "";
        } catch (IOException e) {
            throw failure(e);
        }
    }

    private static boolean isExpired(Path path) throws IOException {
        return Files.getLastModifiedTime(path).toInstant().plus(LIFETIME).isBefore(Instant.now());
    }

    @Override
    public String newSetName() {
        return Instant.now().truncatedTo(ChronoUnit.MILLIS).toString().replace(":", "");
    }

    @Override
    public synchronized void pin(String set) {
        if (!set.matches("\\d[-\\dT.]*Z")) {
            throw new IllegalArgumentException("invalid name of a backup set");
        }
        try {
            if (pinned != null) {
                delete(pinned.files); // its set has failed
            }
            Path files = Files.createDirectories(directory.resolve(set));
            Path journal = data.resolve(DataDirectory.JOURNAL_DIRECTORY);
            if (files.getFileSystem().supportedFileAttributeViews().contains("posix")) {
                Files.setPosixFilePermissions(files, Files.getPosixFilePermissions(journal));
            }
            scheduleExpiry();
            pinned = new Position(set, JournalBackup.pin(journal, files), files);
        } catch (IOException e) {
            throw failure(e);
        }
    }

    @Override
    public synchronized void commit(String set) {
        if (!(pinned instanceof Position position && position.set.equals(set))) {
            throw new IllegalStateException("backup set " + set + " has no position here");
        }
        try {
            for (Path file : list(position.files)) {
                DurableFiles.sync(file); // after a power failure, other records could precede the position
            }
            DurableFiles.sync(position.files);
            DurableFiles.replace(directory.resolve(NEXT), (set + "\n" + position.end).getBytes(StandardCharsets.UTF_8));
            pinned = null;
            for (Path other : list(directory)) {
                if (!other.equals(position.files) && !other.endsWith(NEXT)) {
                    delete(other);
                }
            }
        } catch (IOException e) {
            throw failure(e);
        }
    }

    @Override
    public synchronized boolean isPending() {
        try {
            return next(data) != null;
        } catch (IOException e) {
            throw failure(e);
        }
    }

    /** Discards the position of a set after its backup. */
    public synchronized void release(String set) {
        try {
            if (next(data) instanceof Position position && position.set.equals(set)) {
                delete(directory.resolve(NEXT));
                delete(position.files);
            }
        } catch (IOException e) {
            throw failure(e);
        }
    }

    private void scheduleExpiry() {
        CompletableFuture.delayedExecutor(LIFETIME.toMinutes() + 1, TimeUnit.MINUTES, executor)
                .execute(this::deleteExpired);
    }

    private synchronized void deleteExpired() {
        try {
            Position next = next(data);
            for (Path each : list(directory)) {
                if (isExpired(each) && (next == null || !each.equals(next.files))) {
                    delete(each);
                }
            }
        } catch (IOException e) {
            throw failure(e);
        }
    }

    private static void delete(Path path) throws IOException {
        for (Path file : list(path)) {
            Files.delete(file);
        }
        Files.deleteIfExists(path);
    }

    private static List<Path> list(Path path) throws IOException {
        return Files.isDirectory(path) ? DataDirectoryBackup.list(path) : List.of();
    }

    private static UncheckedIOException failure(IOException cause) {
        return new UncheckedIOException("cannot update " + DIRECTORY + ": " + FileErrorFormatter.describe(cause),
                cause);
    }
}
