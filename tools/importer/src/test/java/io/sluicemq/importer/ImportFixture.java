package io.sluicemq.importer;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.server.ConfigInspector;
import io.sluicemq.server.ServeOptions;
import java.io.File;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.io.TempDir;
import org.snakeyaml.engine.v2.api.Load;
import org.snakeyaml.engine.v2.api.LoadSettings;

/** Imports files, and checks that every result passes {@code sluicemq config check}. */
abstract class ImportFixture {

    @TempDir
    Path directory;

    ConfigImporter.Result result;

    /** Takes pairs of a file name and its text. */
    final void convert(String... files) throws IOException {
        List<Path> paths = new ArrayList<>();
        for (int i = 0; i < files.length; i += 2) {
            paths.add(Files.writeString(directory.resolve(files[i]), files[i + 1]));
        }
        result = ConfigImporter.convert(paths);
        Path output = Files.writeString(directory.resolve("output.yaml"), result.yaml());
        StringWriter messages = new StringWriter();
        ConfigInspector.check(
                new ServeOptions(output, directory.resolve("data"), null, null, null, List.of(), Map.of()),
                new PrintWriter(messages), new PrintWriter(messages));
        assertThat(messages.toString()).contains("is valid");
    }

    final List<String> report() {
        return result.notes().stream().map(note -> note.toString().replace(directory + File.separator, "")).toList();
    }

    /** Asserts that the report has a line with each beginning. */
    final void assertReported(String... beginnings) {
        for (String beginning : beginnings) {
            assertThat(report()).as(beginning).anyMatch(line -> line.startsWith(beginning));
        }
    }

    final void assertFailed(String beginning) {
        assertThat(result.failed()).isTrue();
        assertThat(result.yaml()).isEmpty();
        assertReported(beginning);
    }

    /** Asserts that the output means the same as {@code expected}. */
    final void assertOutput(String expected) {
        Load yaml = new Load(LoadSettings.builder().build());
        assertThat(result.failed()).as("%s", report()).isFalse();
        assertThat(yaml.loadFromString(result.yaml())).as("%s%s", result.yaml(), report())
                .isEqualTo(yaml.loadFromString(expected));
    }
}
