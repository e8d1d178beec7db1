package io.sluicemq.benchmark;

import java.util.List;
import java.util.function.ToDoubleFunction;

/** One broker's measurements for one scenario. Statistics exclude failed rounds. */
record ScenarioResult(String peer, String details, List<BenchmarkMeasurement> measurements) {

    ScenarioResult {
        measurements = List.copyOf(measurements);
    }

    private List<BenchmarkMeasurement> successful() {
        return measurements.stream().filter(each -> each.problem() == null).toList();
    }

    boolean hasResults() {
        return !successful().isEmpty();
    }

    List<String> problems() {
        return measurements.stream()
                .map(BenchmarkMeasurement::problem)
                .filter(problem -> problem != null)
                .distinct()
                .toList();
    }

    /** Returns 0 if no round succeeded. */
    double median(ToDoubleFunction<BenchmarkMeasurement> metric) {
        double[] sorted = successful().stream().mapToDouble(metric).sorted().toArray();
        if (sorted.length == 0) {
            return 0;
        }
        return (sorted[(sorted.length - 1) / 2] + sorted[sorted.length / 2]) / 2;
    }

    double min(ToDoubleFunction<BenchmarkMeasurement> metric) {
        return successful().stream().mapToDouble(metric).min().orElse(0);
    }

    double max(ToDoubleFunction<BenchmarkMeasurement> metric) {
        return successful().stream().mapToDouble(metric).max().orElse(0);
    }
}
