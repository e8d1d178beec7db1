package io.sluicemq.report;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BuildReportTest {

    private static final String MISSING_PIKA = """
            <skipped>org.opentest4j.TestAbortedException: Assumption failed: Missing prerequisite: python3-pika
                at a.PikaTest.setUp(PikaTest.java:1)</skipped>""";

    @TempDir
    Path project;

    private final ByteArrayOutputStream output = new ByteArrayOutputStream();

    @Test
    void shouldListSkippedTestsWithTheirPrerequisite() throws IOException {
        assertThat(report(MISSING_PIKA, Instant.EPOCH, false)).isZero();
        assertThat(output.toString().lines()).containsExactly(
                "Tests run by module:", "       1    test/interop",
                "Test time by module:", "     1.5 s  test/interop",
                "Slowest test classes:", "     1.5 s  a.PikaTest",
                "Skipped tests, by reason:", "  Missing prerequisite: python3-pika", "      a.PikaTest (1)",
                "Tests run in the full tier: 1");
    }

    @Test
    void shouldFailOnAMissingPrerequisiteInStrictMode() throws IOException {
        assertThat(report(MISSING_PIKA, Instant.EPOCH, true)).isOne();
    }

    @Test
    void shouldAllowOtherReasonsInStrictMode() throws IOException {
        assertThat(report("<skipped message='Linux only'/>", Instant.EPOCH, true)).isZero();
        assertThat(output.toString()).contains("Linux only");
    }

    @Test
    void shouldIgnoreResultsOfEarlierBuilds() throws IOException {
        assertThat(report(MISSING_PIKA, Instant.MAX, true)).isZero();
        assertThat(output.toString()).contains("No tests were skipped.");
    }

    @Test
    void shouldFailIfTheBuildHasIgnoredAFailure() throws IOException {
        assertThat(report("<failure/>", Instant.EPOCH, false)).isOne();
        assertThat(output.toString()).contains("Classes with failed tests: [a.PikaTest]");
    }

    private int report(String skipped, Instant buildStart, boolean strict) throws IOException {
        Path reports = Files.createDirectories(project.resolve("test/interop/target/failsafe-reports"));
        Files.writeString(reports.resolve("TEST-a.PikaTest.xml"),
                "<testsuite name='a.PikaTest' time='1.5'><testcase classname='a.PikaTest'>" + skipped
                        + "</testcase><testcase classname='a.PikaTest'/></testsuite>");
        return BuildReport.print(project, buildStart, strict, "full", new PrintStream(output));
    }
}
