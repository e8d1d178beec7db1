package io.sluicemq.benchmark;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
class MachineInfoTest {

    @TempDir
    private Path directory;

    @Test
    void shouldDescribeDiskAndCleanUp() throws Exception {
        assertThat(MachineInfo.disk(directory))
                .matches("disk: .+ on .+; 64 KiB written and synced in \\d+\\.\\d\\d ms.*");
        assertThat(directory).isEmptyDirectory();
    }

    @Test
    @EnabledOnOs(OS.LINUX)
    void shouldDetectInMemoryFileSystem() throws Exception {
        assertThat(MachineInfo.isMemory(Path.of("/dev/shm"))).isTrue();
        assertThat(MachineInfo.isMemory(Path.of("/proc"))).isFalse();
    }
}
