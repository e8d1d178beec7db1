package io.sluicemq.report;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CoverageCheckTest {

    private static final String HEADER = "GROUP,PACKAGE,CLASS,LINE_MISSED,LINE_COVERED\n";
    private static final String STORE = "g,io.sluicemq.store.disk,A,30,20\ng,io.sluicemq.store.disk,B,10,40\n";

    @TempDir
    Path project;

    private final ByteArrayOutputStream output = new ByteArrayOutputStream();

    @Test
    void shouldApplyTheFloorOfTheNearestEnclosingPackage() throws IOException {
        assertThat(check("io.sluicemq 90\nio.sluicemq.store 60", STORE, "")).isZero();
        assertThat(check("io.sluicemq 10\nio.sluicemq.store.disk 61", STORE, "")).isOne();
        assertThat(output.toString()).contains("60.0 % of 100 lines, floor 61: TOO LOW");
    }

    @Test
    void shouldPrintFloorsThatPass() throws IOException {
        assertThat(check("io.sluicemq 90", STORE, "")).isOne();
        assertThat(check(output.toString(), STORE, "")).isZero();
    }

    @Test
    void shouldCountOnlyTheTestsOfTheBrokerForAFeatureWhateverItsFloor() throws IOException {
        String feature = "g,io.sluicemq.broker.feature.link,A,";
        assertThat(check("io.sluicemq 0", feature + "0,100", feature + "21,79")).isOne();
        assertThat(check("io.sluicemq 0", feature + "0,100", "")).isOne();
        assertThat(check("io.sluicemq 0", feature + "0,100", feature + "20,80")).isZero();
    }

    @Test
    void shouldFailWithoutAReport() throws IOException {
        assertThat(CoverageCheck.check(project, new PrintStream(output))).isEqualTo(2);
    }

    private int check(String floors, String allTests, String brokerTests) throws IOException {
        write(CoverageCheck.FLOORS, floors);
        write(CoverageCheck.ALL_TESTS, HEADER + allTests);
        write(CoverageCheck.BROKER_TESTS, HEADER + brokerTests);
        return CoverageCheck.check(project, new PrintStream(output));
    }

    private void write(String file, String content) throws IOException {
        Files.createDirectories(project.resolve(file).getParent());
        Files.writeString(project.resolve(file), content);
    }
}
