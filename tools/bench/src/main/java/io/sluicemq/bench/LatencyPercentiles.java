package io.sluicemq.bench;

import org.HdrHistogram.Histogram;

/** Latency percentiles of {@code count} recorded values; all zero if there are none. */
public record LatencyPercentiles(long count, double p50Millis, double p99Millis, double p999Millis, double maxMillis) {

    static LatencyPercentiles of(Histogram micros) {
        return new LatencyPercentiles(
                micros.getTotalCount(),
                micros.getValueAtPercentile(50) / 1000.0,
                micros.getValueAtPercentile(99) / 1000.0,
                micros.getValueAtPercentile(99.9) / 1000.0,
                micros.getMaxValue() / 1000.0);
    }
}
