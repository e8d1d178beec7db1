package io.sluicemq.shard;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.util.Arrays;

/**
 * Recognizes a data directory that was copied file by file. The file {@value #FILE} contains its own inode number and
 * creation time, which a copy does not preserve. A snapshot of a volume preserves them, so its operator empties the file.
 */
public record ShardOrigin(Path directory) {

    public static final String FILE = "shard.origin";

    public boolean isCopy() throws IOException {
        Path file = directory.resolve(FILE);
        return Files.exists(file) && !Arrays.equals(Files.readAllBytes(file), identity(file));
    }

    /** Marks the directory as the original. A crash can leave it marked as a copy, which is safe. */
    public void record() throws IOException {
        Path file = directory.resolve(FILE);
        if (Files.notExists(file) || isCopy()) {
            FileTime modified = Files.getLastModifiedTime(Files.write(file, new byte[0]));
            Files.write(file, identity(file), StandardOpenOption.WRITE, StandardOpenOption.SYNC);
            Files.setLastModifiedTime(file, modified); // stands in for the creation time on some file systems
        }
    }

    /** Omits the device number, which can change whenever a volume is attached. */
    private static byte[] identity(Path file) throws IOException {
        boolean unix = file.getFileSystem().supportedFileAttributeViews().contains("unix");
        return ((unix ? Files.getAttribute(file, "unix:ino") : "") + " " + Files.getAttribute(file, "creationTime")
                + "\n").getBytes(UTF_8);
    }
}
