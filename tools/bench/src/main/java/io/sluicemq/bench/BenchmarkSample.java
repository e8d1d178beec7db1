package io.sluicemq.bench;

import org.jspecify.annotations.Nullable;

/**
 * The measurements for one second of a benchmark. The {@code broker*} values are null if no process is monitored.
 *
 * @param second counted from 1
 * @param backlog outstanding deliveries: (published − rejected) × copies − consumed
 * @param latency from the actual or scheduled publish to delivery
 * @param brokerCpuPercent percentage of one core
 */
public record BenchmarkSample(
        int second,
        boolean warmup,
        double publishedPerSecond,
        double confirmedPerSecond,
        double consumedPerSecond,
        long backlog,
        LatencyPercentiles latency,
        @Nullable Double brokerCpuPercent,
        @Nullable Long brokerRssBytes,
        int blockedConnections) {}
