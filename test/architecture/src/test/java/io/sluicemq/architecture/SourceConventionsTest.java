package io.sluicemq.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** Rules that can be checked only in source code. */
class SourceConventionsTest {
    private static final Pattern IMPORT = Pattern.compile("(?m)^import (?:static )?[\\w.]+\\.(\\w+);$");

    @Test
    void shouldImportNothingUnused() {
        List<String> unused = new ArrayList<>();
        for (String module : ProductionCode.builtModules()) {
            for (String directory : List.of("src/main/java", "src/test/java")) {
                for (Path file : ProductionCode.sources(module, directory)) {
                    unusedImports(ProductionCode.read(file)).forEach(line -> unused.add(file + ": " + line));
                }
            }
        }
        assertThat(unused).isEmpty();
    }

    @Test
    void shouldTellUnusedImportsFromUsedOnes() {
        String source = """
                import static a.b.C.used;
                import static a.b.C.unused;
                import a.b.Other;
                import a.b.Documented;

                /** See {@link Documented}. */
                class Another { int x = used(); }
                """;
        assertThat(unusedImports(source)).containsExactly("import static a.b.C.unused;", "import a.b.Other;");
    }

    private static List<String> unusedImports(String source) {
        Set<String> words = new HashSet<>(List.of(IMPORT.matcher(source).replaceAll("").split("\\W+")));
        List<String> unused = new ArrayList<>();
        Matcher matcher = IMPORT.matcher(source);
        while (matcher.find()) {
            if (!words.contains(matcher.group(1))) {
                unused.add(matcher.group());
            }
        }
        return unused;
    }
}
