package io.sluicemq.store.disk;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/** File operations that are durable when they return. */
public final class DurableFiles {

    private DurableFiles() {}

    /** Syncs a file's contents or a directory's entries. */
    public static void sync(Path path) throws IOException {
        try (FileChannel channel = FileChannel.open(path, StandardOpenOption.READ)) {
            channel.force(true);
        }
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
        sync(directory.toAbsolutePath().getParent());
    }
}
