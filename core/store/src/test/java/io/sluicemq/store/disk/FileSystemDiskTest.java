package io.sluicemq.store.disk;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class FileSystemDiskTest {

    @TempDir
    private Path directory;

    @Test
    void shouldReadAReservedRangeAsZeros() throws IOException {
        try (DiskFile file = new FileSystemDisk(directory).create("segment")) {
            file.write(ByteBuffer.wrap(new byte[] {7}), 0);
            file.reserve(1, 99_999);
            assertThat(file.sizeBytes()).isEqualTo(100_000);
        }
        byte[] expected = new byte[100_000];
        expected[0] = 7;
        assertThat(directory.resolve("segment")).hasBinaryContent(expected);
    }

    @Test
    @EnabledOnOs(OS.LINUX)
    void shouldAllocateNativelyOrReportFailure() throws IOException {
        Path file = directory.resolve("segment");
        assertThat(LinuxFileCalls.tryAllocate(file, 0, 4096)).as("missing file").isFalse();
        Files.createFile(file);
        assertThat(LinuxFileCalls.tryAllocate(file, -1, 4096)).as("invalid range").isFalse();
        assertThat(LinuxFileCalls.tryAllocate(file, 0, 4096)).isTrue();
        assertThat(file).hasSize(4096);
        assertThat(LinuxFileCalls.tryStartWriteback(file, -1, 4096)).as("invalid range").isFalse();
        assertThat(LinuxFileCalls.tryStartWriteback(file, 0, 4096)).isTrue();
    }

    @ParameterizedTest
    @CsvSource({"0, 0, 0", "4096, 16, 0", "5000, 100, 7", "8, 4500000, 20000", "100, 4000000, 999901"})
    void shouldRewriteARangeWithoutChangingItsSurroundings(int offset, int kept, int erased) throws IOException {
        byte[] bytes = new byte[5_000_001];
        new Random(1).nextBytes(bytes);
        try (DiskFile file = new FileSystemDisk(directory).create("segment")) {
            file.write(ByteBuffer.wrap(bytes), 0);
            file.rewrite(offset, kept, erased);
        }
        Arrays.fill(bytes, offset + kept, offset + kept + erased, (byte) 0);
        assertThat(Arrays.mismatch(Files.readAllBytes(directory.resolve("segment")), bytes)).isEqualTo(-1);
    }

    @ParameterizedTest
    @CsvSource({"0, 4096", "1, 1", "4095, 2", "77, 2500000", "2999000, 5000", "3000001, 10", "4000000, 10"})
    void shouldReadAnyRangeWithoutTheCache(int offset, int length) throws IOException {
        byte[] bytes = new byte[3_000_001];
        new Random(1).nextBytes(bytes);
        Files.write(directory.resolve("segment"), bytes);
        int expected = Math.clamp(bytes.length - offset, 0, length);
        ByteBuffer actual = ByteBuffer.allocate(length);

        try (DiskFile file = new FileSystemDisk(directory).openUncached("segment")) {
            assertThat(file.read(actual, offset)).isEqualTo(expected);
        }

        assertThat(actual.flip().mismatch(ByteBuffer.wrap(bytes, Math.min(offset, bytes.length), expected)))
                .isNegative();
    }

    @Test
    void shouldWriteAllPartsOfLargeBatch() throws IOException {
        byte[] bytes = new byte[3_000_001];
        new Random(1).nextBytes(bytes);
        ByteBuffer source = ByteBuffer.wrap(bytes, 5, bytes.length - 12);
        ByteBuffer expected = source.slice();
        ByteBuffer actual = ByteBuffer.allocate(bytes.length);

        try (DiskFile file = new FileSystemDisk(directory).create("segment")) {
            file.writeBeforeSync(source, 4104);
            file.read(actual, 4104);
        }

        assertThat(source.hasRemaining()).isFalse();
        assertThat(actual.flip().mismatch(expected)).isEqualTo(-1);
    }
}
