package io.sluicemq.benchmark;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("full")
class TcpRelayTest {

    @Test
    void shouldCopyAProducersMessagesToEachOfTwentyConsumers() throws Exception {
        TcpRelayTarget peer = new TcpRelayTarget();
        try (ProcessSandbox sandbox = new ProcessSandbox()) {
            BenchmarkTarget.Instance relay = peer.start(sandbox, BenchmarkScenario.TOPIC_20);

            BenchmarkMeasurement measurement =
                    peer.measure(sandbox, relay, BenchmarkScenario.TOPIC_20, new BenchmarkDuration(0, 1));

            assertThat(measurement.problem()).isNull();
            assertThat(measurement.publishedPerSecond()).isPositive();
            assertThat(measurement.consumedPerSecond()).isGreaterThan(measurement.publishedPerSecond());
            assertThat(measurement.brokerRssBytes()).isPositive();
        }
    }

    @Test
    void shouldSkipScenariosWithConfirms() {
        assertThat(new TcpRelayTarget().skipReason(BenchmarkScenario.CONFIRM_500)).isPresent();
        assertThat(new TcpRelayTarget().skipReason(BenchmarkScenario.TRANSIENT_1X1)).isEmpty();
    }
}
