package io.sluicemq.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.architecture.samples.exported.LeakSamples;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Checks the two Java packages that a release freezes: the embedding API and the JUnit extension. */
class ExportedApiTest {

    private static final String EMBEDDING = "io.sluicemq.server.embedded";
    private static final String EXTENSION = "io.sluicemq.junit";
    private static final String BASELINE = "test/compatibility/java-api.txt";

    private final ExportedApi embedding = read("server/runtime", EMBEDDING);
    private final ExportedApi extension = read("tools/junit", EXTENSION);

    @Test
    void shouldExportExactlyTheRecordedTypesAndMembers() throws IOException {
        Path actual = Files.write(Path.of("target/java-api.txt").toAbsolutePath(),
                Stream.concat(embedding.describe(), extension.describe()).toList());

        assertThat(actual)
                .as("A released line must stay. To record an intended addition, copy %s to %s", actual, BASELINE)
                .hasSameTextualContentAs(SourceTree.ROOT.resolve(BASELINE));
    }

    @Test
    void shouldExposeNoInternalTypeInTheEmbeddingApi() {
        assertThat(embedding.types()).extracting(Class::getPackageName).containsOnly(EMBEDDING);
        assertThat(embedding.leaks("java", "org.jspecify")).isEmpty();
    }

    @Test
    void shouldExposeNoInternalTypeInTheJUnitExtension() {
        assertThat(extension.types()).extracting(Class::getPackageName).containsOnly(EXTENSION);
        assertThat(extension.leaks("java", "org.jspecify", "org.junit.jupiter.api", EMBEDDING)).isEmpty();
    }

    @Test
    void shouldFindAnInternalTypeInEveryPartOfASignature() {
        List<String> leaking = Stream.of(LeakSamples.class.getClasses()).map(Class::getName).toList();

        assertThat(ExportedApi.of(Stream.of(LeakSamples.class)).leaks("java"))
                .isNotEmpty()
                .allMatch(leak -> leak.contains(" exposes " + LeakSamples.class.getName() + "$Internal"))
                .map(leak -> leak.substring(0, leak.indexOf(' ')))
                .containsExactlyInAnyOrderElementsOf(leaking);
    }

    @Test
    void shouldFindTheTypesOfOtherModules() {
        assertThat(ExportedApi.of(Stream.of(load("io.sluicemq.server.InternalBrokerBuilder"))).leaks("java"))
                .contains("io.sluicemq.server.InternalBrokerBuilder exposes io.sluicemq.base.option.Option");
    }

    /** Includes subpackages, so that the tests notice one. */
    private static ExportedApi read(String module, String packageName) {
        Path root = SourceTree.ROOT.resolve(module).resolve("src/main/java");
        return ExportedApi.of(SourceTree.sources(module, "src/main/java").stream()
                .map(file -> root.relativize(file).toString().replace(".java", "").replace(File.separatorChar, '.'))
                .filter(name -> ModuleDefinition.isWithin(name, packageName) && !name.endsWith("-info"))
                .map(ExportedApiTest::load));
    }

    private static Class<?> load(String name) {
        try {
            return Class.forName(name, false, ExportedApiTest.class.getClassLoader());
        } catch (ClassNotFoundException e) {
            throw new AssertionError(e);
        }
    }
}
