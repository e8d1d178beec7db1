package io.sluicemq.benchmark;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.ToDoubleFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Formats the results of a broker comparison. */
final class ComparisonReport {

    /** The baseline for ratios, if present. */
    private static final List<String> OURS = List.of("sluicemq", SluiceMqClusterTarget.NAME);

    private static final List<String> BASELINES = List.of("tcp-relay", DiskTarget.NAME);

    private static final List<String> HEADING = List.of(
            "broker",
            "published/s",
            "confirmed/s",
            "consumed/s",
            "min – max",
            "×",
            "broker CPU µs/msg",
            "×",
            "p50 ms",
            "p99 ms",
            "confirm p99 ms",
            "memory MiB",
            "backlog peak",
            "client CPU µs/msg");

    private ComparisonReport() {}

    static String text(List<ScenarioResult> results) {
        List<List<String>> rows = new ArrayList<>();
        rows.add(HEADING);
        rows.addAll(rows(results));
        int[] widths = IntStream.range(0, HEADING.size())
                .map(column -> rows.stream()
                        .mapToInt(row -> row.get(column).length())
                        .max()
                        .orElse(0))
                .toArray();
        return rows.stream()
                .map(row -> IntStream.range(0, row.size())
                        .mapToObj(column -> pad(row.get(column), widths[column], column == 0))
                        .collect(Collectors.joining("  "))
                        .stripTrailing())
                .collect(Collectors.joining("\n"));
    }

    private static String pad(String cell, int width, boolean left) {
        String blanks = " ".repeat(width - cell.length());
        return left ? cell + blanks : blanks + cell;
    }

    private static List<List<String>> rows(List<ScenarioResult> results) {
        Optional<ScenarioResult> reference = results.stream()
                .filter(ScenarioResult::hasResults)
                .min(Comparator.comparing(each -> !OURS.contains(each.peer())));
        return results.stream()
                .filter(ScenarioResult::hasResults)
                .map(each -> row(each, reference.orElseThrow()))
                .toList();
    }

    private static List<String> row(ScenarioResult result, ScenarioResult reference) {
        return List.of(
                result.peer(),
                number(result.median(BenchmarkMeasurement::publishedPerSecond)),
                result.median(BenchmarkMeasurement::confirmedPerSecond) == 0
                        ? "-"
                        : number(result.median(BenchmarkMeasurement::confirmedPerSecond)),
                number(result.median(BenchmarkMeasurement::consumedPerSecond)),
                number(result.min(BenchmarkMeasurement::consumedPerSecond)) + " – "
                        + number(result.max(BenchmarkMeasurement::consumedPerSecond)),
                ratio(
                        result.median(BenchmarkMeasurement::consumedPerSecond),
                        reference.median(BenchmarkMeasurement::consumedPerSecond)),
                decimal(result.median(BenchmarkMeasurement::brokerCpuMicros)),
                ratio(result.median(BenchmarkMeasurement::brokerCpuMicros),
                        reference.median(BenchmarkMeasurement::brokerCpuMicros)),
                decimal(result.median(BenchmarkMeasurement::p50Millis)),
                decimal(result.median(BenchmarkMeasurement::p99Millis)),
                result.median(BenchmarkMeasurement::confirmP99Millis) == 0
                        ? "-"
                        : decimal(result.median(BenchmarkMeasurement::confirmP99Millis)),
                number(result.median(BenchmarkMeasurement::brokerRssBytes) / (1024 * 1024)),
                number(result.median(BenchmarkMeasurement::backlogPeak)),
                decimal(result.median(BenchmarkMeasurement::clientCpuMicros)));
    }

    /** Compares SluiceMQ with the best other broker in each metric; empty if either side is missing. */
    static Optional<String> summary(List<ScenarioResult> results) {
        Optional<ScenarioResult> ours = results.stream()
                .filter(each -> OURS.contains(each.peer()) && each.hasResults())
                .findFirst();
        List<ScenarioResult> others = results.stream()
                .filter(each -> !each.peer().matches("(sluicemq|baseline).*") && !BASELINES.contains(each.peer()))
                .filter(ScenarioResult::hasResults)
                .toList();
        if (ours.isEmpty() || others.isEmpty()) {
            return Optional.empty();
        }
        boolean confirmed = ours.get().median(BenchmarkMeasurement::confirmedPerSecond) > 0;
        ToDoubleFunction<BenchmarkMeasurement> rate =
                confirmed ? BenchmarkMeasurement::confirmedPerSecond : BenchmarkMeasurement::consumedPerSecond;
        ScenarioResult fastest = others.stream()
                .max(Comparator.comparingDouble(each -> each.median(rate)))
                .orElseThrow();
        ScenarioResult lowestCpu = min(others, BenchmarkMeasurement::brokerCpuMicros);
        ScenarioResult lowestLatency = min(others, BenchmarkMeasurement::p99Millis);
        return Optional.of("SluiceMQ: " + ratio(ours.get(), fastest, rate)
                + " × the " + (confirmed ? "confirmed" : "consumed") + " throughput of the fastest peer ("
                + fastest.peer() + ") at " + ratio(ours.get(), fastest, BenchmarkMeasurement::brokerCpuMicros)
                + " × its CPU per message, " + ratio(ours.get(), lowestCpu, BenchmarkMeasurement::brokerCpuMicros)
                + " × the lowest peer CPU per message (" + lowestCpu.peer() + "), "
                + ratio(ours.get(), lowestLatency, BenchmarkMeasurement::p99Millis)
                + " × the lowest peer p99 (" + lowestLatency.peer() + ").");
    }

    private static ScenarioResult min(List<ScenarioResult> results, ToDoubleFunction<BenchmarkMeasurement> metric) {
        return results.stream()
                .min(Comparator.comparingDouble(each -> each.median(metric)))
                .orElseThrow();
    }

    private static String ratio(ScenarioResult ours, ScenarioResult other,
            ToDoubleFunction<BenchmarkMeasurement> metric) {
        return ratio(ours.median(metric), other.median(metric));
    }

    static String number(double value) {
        return String.format(Locale.ROOT, "%,.0f", value);
    }

    static String decimal(double value) {
        return String.format(Locale.ROOT, value < 10 ? "%.2f" : "%,.1f", value);
    }

    private static String ratio(double value, double reference) {
        return reference == 0 ? "-" : String.format(Locale.ROOT, "%.2f", value / reference);
    }
}
