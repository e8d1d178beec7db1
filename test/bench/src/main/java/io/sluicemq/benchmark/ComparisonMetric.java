package io.sluicemq.benchmark;

import java.util.function.ToDoubleFunction;

/** The columns of a published comparison. */
enum ComparisonMetric {
    /** The lower of the confirmed and consumed rates, because a growing backlog is not sustainable. */
    RATE("Messages/s", each -> each.confirmedPerSecond() == 0
            ? each.consumedPerSecond()
            : Math.min(each.confirmedPerSecond(), each.consumedPerSecond())),
    CPU("CPU µs/message", BenchmarkMeasurement::brokerCpuMicros),
    P50("p50 ms", BenchmarkMeasurement::p50Millis),
    P99("p99 ms", BenchmarkMeasurement::p99Millis),
    MEMORY("Resident MiB", each -> each.brokerRssBytes() / (1 << 20));

    private final String heading;
    private final ToDoubleFunction<BenchmarkMeasurement> value;

    ComparisonMetric(String heading, ToDoubleFunction<BenchmarkMeasurement> value) {
        this.heading = heading;
        this.value = value;
    }

    String heading() {
        return heading;
    }

    double median(ScenarioResult result) {
        return result.median(value);
    }

    String format(ScenarioResult result) {
        return format(median(result));
    }

    /** Appends the lowest and highest value of the rounds, unless they look the same. */
    String formatWithRange(ScenarioResult result) {
        String min = format(result.min(value));
        String max = format(result.max(value));
        return min.equals(max) ? format(result) : format(result) + " (" + min + "–" + max + ")";
    }

    private String format(double number) {
        if (number == 0) {
            return "-";
        }
        return this == RATE || this == MEMORY || number >= 100
                ? ComparisonReport.number(number)
                : ComparisonReport.decimal(number);
    }
}
