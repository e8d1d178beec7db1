package io.sluicemq.bench;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The result of a benchmark. Rates, latencies and CPU usage cover the measurement; counts include warm-up and drain.
 * The {@code broker*} values are null if no broker process is monitored.
 *
 * @param latency from the actual or scheduled publish to delivery
 * @param confirmLatency from publish to ack or nack; empty without confirms
 * @param backlogAtEnd outstanding deliveries when the producers stopped
 * @param brokerCpuMicrosPerMessage user and system time per consumed message (published, if there are no consumers)
 * @param brokerCpuPercent percentage of one core
 * @param brokerRssBytes peak resident set size
 * @param clientCpuMicrosPerMessage CPU time of the load generator, to show when it is the bottleneck
 * @param undelivered deliveries still outstanding after the drain
 * @param missing sequence numbers skipped in single-consumer queues
 * @param late reordered or duplicate deliveries
 * @param foreign delivered messages that this run did not publish
 * @param problem the reason the run failed; null on success
 */
public record BenchmarkResult(
        String uri,
        double seconds,
        double publishedPerSecond,
        double confirmedPerSecond,
        double consumedPerSecond,
        LatencyPercentiles latency,
        LatencyPercentiles confirmLatency,
        long backlogAtEnd,
        long backlogPeak,
        @Nullable Double brokerCpuMicrosPerMessage,
        @Nullable Double brokerCpuPercent,
        @Nullable Long brokerRssBytes,
        double clientCpuMicrosPerMessage,
        long published,
        long confirmed,
        long consumed,
        long nacked,
        long returned,
        long blockedEvents,
        long undelivered,
        long missing,
        long late,
        long foreign,
        @Nullable String problem,
        List<BenchmarkSample> samples) {

    public BenchmarkResult {
        samples = List.copyOf(samples);
    }
}
