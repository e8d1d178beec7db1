package io.sluicemq.benchmark;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;

class ComparisonReportTest {

    private static BenchmarkMeasurement measurement(double consumed, double cpuMicros) {
        return new BenchmarkMeasurement(consumed + 1, 0, consumed, cpuMicros, 1.25, 3.25, 0, 64 * 1024 * 1024, 12, 5.5,
                null);
    }

    private static ScenarioResult result(String peer, double cpuMicros, double... consumed) {
        return new ScenarioResult(
                peer,
                peer + " 1.0",
                Arrays.stream(consumed)
                        .mapToObj(each -> measurement(each, cpuMicros))
                        .toList());
    }

    private final ScenarioResult ours = result("sluicemq", 6, 90_000, 110_000, 100_000);
    private final ScenarioResult rabbit = result("rabbitmq", 30, 40_000, 50_000);
    private final ScenarioResult brokerJ = result("broker-j", 15, 20_000);
    private final ScenarioResult relay = result("tcp-relay", 0.5, 400_000);

    @Test
    void shouldTakeTheMedianOfRoundsThatDidNotFail() {
        ScenarioResult result = new ScenarioResult(
                "a", "",
                List.of(measurement(10, 1), BenchmarkMeasurement.failed("gone"), measurement(30, 1),
                        measurement(11, 1)));

        assertThat(result.median(BenchmarkMeasurement::consumedPerSecond)).isEqualTo(11);
        assertThat(result.min(BenchmarkMeasurement::consumedPerSecond)).isEqualTo(10);
        assertThat(result.max(BenchmarkMeasurement::consumedPerSecond)).isEqualTo(30);
        assertThat(result.problems()).containsExactly("gone");
    }

    @Test
    void shouldAverageMiddleValuesForEvenCount() {
        assertThat(rabbit.median(BenchmarkMeasurement::consumedPerSecond)).isEqualTo(45_000);
    }

    @Test
    void shouldUseSluiceMqAsBaseline() {
        List<String> lines = ComparisonReport.text(List.of(rabbit, ours, relay)).lines().toList();

        assertThat(lines).hasSize(4);
        assertThat(lines.get(1).split(" {2,}"))
                .containsExactly(
                        "rabbitmq", "45,001", "-", "45,000", "40,000 – 50,000", "0.45", "30.0", "5.00", "1.25", "3.25",
                        "-", "64", "12", "5.50");
        assertThat(lines.get(2)).startsWith("sluicemq").contains("  1.00  ");
        assertThat(lines.get(3)).startsWith("tcp-relay").contains("  4.00  ");
    }

    @Test
    void shouldUseFirstRowAsBaselineWithoutSluiceMq() {
        assertThat(ComparisonReport.text(List.of(rabbit, brokerJ)).lines().toList().get(2)).contains("  0.44  ");
    }

    @Test
    void shouldCompareWithBestPeerPerMetricExcludingRelay() {
        assertThat(ComparisonReport.summary(List.of(ours, rabbit, brokerJ, relay)))
                .hasValue("SluiceMQ: 2.22 × the consumed throughput of the fastest peer (rabbitmq) at 0.20 × its"
                        + " CPU per message, 0.40 × the lowest peer CPU per message (broker-j), 1.00 × the lowest"
                        + " peer p99 (rabbitmq).");
        assertThat(ComparisonReport.summary(List.of(rabbit, brokerJ))).isEmpty();
        assertThat(ComparisonReport.summary(List.of(ours, relay))).isEmpty();
    }

    @Test
    void shouldCompareConfirmedThroughputAndLowestLatency() {
        ScenarioResult ours = confirmed("sluicemq", 300, 5, 4);
        ScenarioResult fast = confirmed("artemis", 200, 20, 10);
        ScenarioResult prompt = confirmed("rabbitmq", 100, 10, 2);

        assertThat(ComparisonReport.summary(List.of(prompt, fast, ours)))
                .hasValue(
                        "SluiceMQ: 1.50 × the confirmed throughput of the fastest peer (artemis) at 0.25 × its CPU per"
                                + " message, 0.50 × the lowest peer CPU per message (rabbitmq), 2.00 × the lowest peer"
                                + " p99 (rabbitmq).");
        assertThat(ComparisonReport.text(List.of(ours))).contains("300", "confirmed/s", "p50 ms");
    }

    private static ScenarioResult confirmed(String peer, double confirmed, double cpuMicros, double p99Millis) {
        return new ScenarioResult(
                peer, "",
                List.of(new BenchmarkMeasurement(1, confirmed, 1000, cpuMicros, 1, p99Millis, 1, 1, 1, 1, null)));
    }

    @Test
    void shouldOmitFailedPeer() {
        ScenarioResult failed =
                new ScenarioResult("broker-j", "9.2.1", List.of(BenchmarkMeasurement.failed("no port")));

        assertThat(ComparisonReport.text(List.of(ours, failed))).doesNotContain("broker-j");
    }
}
