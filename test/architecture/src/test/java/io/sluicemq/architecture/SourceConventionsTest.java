package io.sluicemq.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** Rules that can be checked only in source code. */
class SourceConventionsTest {
    private static final Pattern IMPORT = Pattern.compile("(?m)^import (?:static )?[\\w.]+\\.(\\w+);$");

    @Test
    void shouldImportNothingUnused() {
        List<String> unused = new ArrayList<>();
        for (String module : SourceTree.builtModules()) {
            for (String directory : List.of("src/main/java", "src/test/java")) {
                for (Path file : SourceTree.sources(module, directory)) {
                    unusedImports(SourceTree.read(file)).forEach(line -> unused.add(file + ": " + line));
                }
            }
        }
        assertThat(unused).isEmpty();
    }

    /** A pool of its own would have no holder and no metric. The two exceptions report theirs as resources. */
    @Test
    void shouldTakeEverySlotOfManagementFromAShare() {
        Pattern pool = Pattern
                .compile("new (Semaphore|ResourceLedger|ThreadPoolExecutor|\\w*BlockingQueue)\\b|newFixedThreadPool");
        assertThat(SourceTree.sources("admin/http", "src/main/java"))
                .filteredOn(file -> pool.matcher(SourceTree.read(file)).find())
                .extracting(file -> file.getFileName().toString())
                .containsExactlyInAnyOrder("ManagementShares.java", "HttpConnectionLimiter.java");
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
        int body = source.indexOf('\n', source.lastIndexOf("\nimport ") + 1) + 1;
        String code =
                " " + source.substring(0, Math.max(0, source.indexOf("\nimport "))) + " " + source.substring(body);
        return IMPORT.matcher(source).region(0, body).results()
                .filter(line -> !containsWord(code, line.group(1)))
                .map(MatchResult::group)
                .toList();
    }

    private static boolean containsWord(String source, String word) {
        for (int at = source.indexOf(word); at >= 0; at = source.indexOf(word, at + 1)) {
            if (!Character.isJavaIdentifierPart(source.charAt(at - 1))
                    && !Character.isJavaIdentifierPart(source.charAt(at + word.length()))) {
                return true;
            }
        }
        return false;
    }
}
