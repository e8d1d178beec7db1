package io.sluicemq.benchmark;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import java.nio.file.Path;
import java.util.List;
import java.util.stream.DoubleStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("full")
class JournalBenchmarkTest {

    @TempDir
    Path directory;

    @Test
    void shouldMeasureJournalAndRawWritesAndCleanUp() throws Exception {
        List<DiskWorkload> loads = List.of(new RawWriteWorkload(64 << 10), new JournalWriteWorkload(1 << 10, 100));

        long start = System.nanoTime();
        JournalBenchmarkReport report = JournalBenchmark.measure(directory, loads, 2, 100_000_000);
        double elapsedSeconds = (System.nanoTime() - start) / 1e9;

        assertThat(report.labels())
                .containsExactly("raw writes, 64 KiB per sync", "journal, 1 KiB records, 200 KiB in flight");
        assertThat(report.bytesPerSecond()).hasDimensions(2, 2);
        for (double[] rates : report.bytesPerSecond()) {
            // Each load writes at least 1 KiB, however slow the machine is.
            assertThat(DoubleStream.of(rates).min().orElseThrow()).isGreaterThan(1024 / elapsedSeconds);
        }
        assertThat(directory).isEmptyDirectory();
    }

    @Test
    void shouldCompareRoundByRound() {
        JournalBenchmarkReport report = new JournalBenchmarkReport(
                List.of("bare", "log"), new double[][] {{100e6, 50e6, 200e6}, {300e6, 50e6, 400e6}});

        assertThat(report.ratio(0)).isEqualTo(1);
        assertThat(report.ratio(1)).isCloseTo(2, within(1e-9));
        assertThat(report.markdown()).isEqualTo("""
                | load | MB/s | min – max | × | min – max |
                | --- | ---: | ---: | ---: | ---: |
                | bare | 100.0 | 50.0 – 200.0 | 1.00 | 1.00 – 1.00 |
                | log | 300.0 | 50.0 – 400.0 | 2.00 | 1.00 – 3.00 |
                """);
    }
}
