package io.sluicemq.benchmark;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
class DiskUsageProbeTest {

    @TempDir
    private Path directory;

    @Test
    void shouldCountFilesAndBytesAtAnyDepth() throws Exception {
        Path below = Files.createDirectories(directory.resolve("a/b"));
        Files.write(below.resolve("segment"), new byte[3 * 1024 * 1024]);
        Files.write(directory.resolve("lock"), new byte[1]);

        assertThat(DiskUsageProbe.files(directory)).isEqualTo(2);
        assertThat(DiskUsageProbe.bytes(directory)).isBetween(3L * 1024 * 1024, 4L * 1024 * 1024);
        assertThat(DiskUsageProbe.mebibytes(DiskUsageProbe.bytes(directory))).isEqualTo(3);
    }

    @Test
    void shouldFailOnMissingDirectory() {
        assertThatThrownBy(() -> DiskUsageProbe.bytes(directory.resolve("none")))
                .isInstanceOf(BenchmarkTargetException.class);
    }
}
