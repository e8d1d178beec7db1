package io.sluicemq.standby;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/** A tmpfs for a data directory. The test is skipped if mounting is not permitted. */
final class SmallDisk implements AutoCloseable {

    private final Path point;

    SmallDisk(Path point, int mebibytes) throws IOException {
        this.point = Files.createDirectory(point);
        String failure = command("mount", "-t", "tmpfs", "-o", "size=" + mebibytes + "m", "none", point.toString());
        assumeTrue(failure.isEmpty(),
                "Missing prerequisite: permission to mount a tmpfs (Debian package mount): " + failure);
    }

    /** Returns an empty string on success. */
    private static String command(String... words) {
        try {
            Process process = new ProcessBuilder(words).redirectErrorStream(true).start();
            String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
            return process.onExit().join().exitValue() == 0 ? "" : "failed: " + output;
        } catch (IOException e) {
            return e.toString();
        }
    }

    /** Takes all free space, as another program would. */
    void fill() throws IOException {
        try (OutputStream file =
                Files.newOutputStream(point.resolve("filler"), StandardOpenOption.CREATE, StandardOpenOption.APPEND)) {
            while (point.toFile().getUsableSpace() > 0) {
                file.write(new byte[4096]);
            }
        } catch (IOException e) {
            assertThat(e).hasMessageContaining("No space left");
        }
    }

    void clear() throws IOException {
        Files.delete(point.resolve("filler"));
    }

    @Override
    public void close() {
        assertThat(command("umount", "--lazy", point.toString())).isEmpty();
    }
}
