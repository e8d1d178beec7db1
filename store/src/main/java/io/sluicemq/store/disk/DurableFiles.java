package io.sluicemq.store.disk;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileAttribute;
import java.util.Objects;

/** File operations that are durable when they return. */
public final class DurableFiles {

    public static final String TEMP_SUFFIX = ".new";

    private DurableFiles() {}

    /** Syncs a file's contents or a directory's entries. */
    public static void sync(Path path) throws IOException {
        try (FileChannel channel = FileChannel.open(path, StandardOpenOption.READ)) {
            channel.force(true);
        }
    }

    /**
     * Replaces or creates a file atomically. A crash can leave the new content in a file with the same name and
     * {@link #TEMP_SUFFIX}, which the next call deletes.
     *
     * @param attributes of the new file, such as its permissions
     */
    public static void replace(Path file, byte[] content, FileAttribute<?>... attributes) throws IOException {
        Path temp = file.resolveSibling(file.getFileName() + TEMP_SUFFIX);
        Files.deleteIfExists(temp);
        try {
            sync(Files.write(Files.createFile(temp, attributes), content));
            Files.move(temp, file, StandardCopyOption.ATOMIC_MOVE);
        } finally {
            Files.deleteIfExists(temp);
        }
        sync(file.resolveSibling(".")); // makes the rename durable
    }

    /**
     * Keeps a file under the same name in another directory, which is created if necessary. Uses a hard link, which
     * needs no space, where the file system allows it.
     */
    public static void preserve(Path file, Path directory) throws IOException {
        Path target = Files.createDirectories(directory).resolve(file.getFileName());
        try {
            Files.createLink(target, file);
        } catch (FileSystemException | UnsupportedOperationException e) {
            Files.copy(file, target);
            sync(target);
        }
        sync(directory);
        sync(Objects.requireNonNull(directory.toAbsolutePath().getParent()));
    }
}
