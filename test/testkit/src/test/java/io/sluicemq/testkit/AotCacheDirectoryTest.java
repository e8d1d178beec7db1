package io.sluicemq.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class AotCacheDirectoryTest {

    @TempDir
    Path directory;

    private Path jar;
    private int trainings;

    @BeforeEach
    void createJar() throws IOException {
        jar = Files.writeString(directory.resolve("broker.jar"), "classes");
    }

    private Path find(String option) throws IOException, InterruptedException {
        return AotCacheDirectory.find(directory, List.of(option), List.of(jar),
                file -> Files.writeString(file, "training " + ++trainings));
    }

    @Test
    void shouldTrainAgainOnlyAfterAJarOrAnOptionChanges() throws Exception {
        Path first = find("-Da");
        assertThat(find("-Da")).isEqualTo(first).hasContent("training 1");

        Files.setLastModifiedTime(jar, FileTime.from(Files.getLastModifiedTime(first).toInstant().plusSeconds(10)));
        assertThat(find("-Da")).hasContent("training 2");
        assertThat(find("-Db")).hasContent("training 3");
        assertThat(first).doesNotExist();
    }

    @Test
    void shouldNotUseTheOutputOfAFailedTraining() throws Exception {
        assertThatThrownBy(() -> AotCacheDirectory.find(directory, List.of("-Da"), List.of(jar), file -> {
            Files.writeString(file, "partial");
            throw new IOException("failed");
        })).hasMessage("failed");

        assertThat(find("-Da")).hasContent("training 1");
    }
}
