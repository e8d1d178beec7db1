package io.sluicemq.crash;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/** A tmpfs of a few megabytes that a test can fill. The test is skipped if mounting is not permitted. */
public final class TmpfsDisk implements AutoCloseable {

    private static final int PIECE_BYTES = 4096;

    private final Path point;

    private TmpfsDisk(Path point) {
        this.point = point;
    }

    /** Creates the mount point and mounts the file system. */
    public static TmpfsDisk mount(Path point, int mebibytes) throws IOException, InterruptedException {
        Files.createDirectory(point);
        String failure;
        try {
            failure = command("mount", "-t", "tmpfs", "-o", "size=" + mebibytes + "m", "none", point.toString());
        } catch (IOException e) {
            failure = e.getMessage();
        }
        assumeTrue(failure.isEmpty(),
                "Missing prerequisite: permission to mount a tmpfs (Debian package mount): " + failure);
        return new TmpfsDisk(point);
    }

    /** Runs a command; returns an empty string on success, otherwise its exit code and output. */
    static String command(String... words) throws IOException, InterruptedException {
        Process process = new ProcessBuilder(words).redirectErrorStream(true).start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        return process.waitFor() == 0 ? "" : "exit code " + process.exitValue() + ": " + output.strip();
    }

    public Path path() {
        return point;
    }

    /** Occupies the given number of bytes; {@link Long#MAX_VALUE} fills the disk. */
    public void fill(long bytes) throws IOException {
        ByteBuffer piece = ByteBuffer.allocate(PIECE_BYTES);
        try (FileChannel channel =
                FileChannel.open(ballast(), StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
            for (long at = 0; at < bytes; at += PIECE_BYTES) {
                channel.write(piece.clear(), at);
            }
        } catch (IOException e) {
            assertThat(bytes).as("bytes requested when the disk filled").isEqualTo(Long.MAX_VALUE);
        }
    }

    /** Frees the space occupied by {@link #fill}. */
    public void clear() throws IOException {
        Files.delete(ballast());
    }

    private Path ballast() {
        return point.resolve("ballast");
    }

    @Override
    public void close() throws IOException {
        try {
            assertThat(command("umount", point.toString())).as("umount error").isEmpty();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted while the small disk was unmounted", e);
        }
    }
}
