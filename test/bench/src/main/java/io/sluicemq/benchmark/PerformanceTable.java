package io.sluicemq.benchmark;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The samples of a section by load and then by product, both in the order of their first sample. */
final class PerformanceTable {
    static final String OWN_PRODUCT = "SluiceMQ";

    /** The samples of one product under one load. */
    record ProductRow(String product, List<BenchmarkSample> samples) {

        private double[] sorted(ComparisonMetric metric) {
            return samples.stream().filter(each -> each.values().containsKey(metric))
                    .mapToDouble(each -> each.values().get(metric)).sorted().toArray();
        }

        /** Returns NaN, which is neither better nor worse than any value, if no sample has the metric. */
        double median(ComparisonMetric metric) {
            double[] values = sorted(metric);
            return values.length == 0 ? Double.NaN : (values[(values.length - 1) / 2] + values[values.length / 2]) / 2;
        }

        String format(ComparisonMetric metric) {
            return Double.isNaN(median(metric)) ? "failed" : metric.format(median(metric));
        }

        String formatWithRange(ComparisonMetric metric) {
            double[] values = sorted(metric);
            return values.length < 2
                    ? format(metric)
                    : "%s (%s–%s)".formatted(format(metric), metric.format(values[0]),
                            metric.format(values[values.length - 1]));
        }

        String notes() {
            return samples.stream().flatMap(each -> each.note().lines().limit(1)).distinct()
                    .collect(Collectors.joining("; ")).replace("|", "\\|");
        }
    }

    final Map<String, List<ProductRow>> loads = new LinkedHashMap<>();
    final List<ComparisonMetric> metrics;
    private final boolean hasNotes;

    PerformanceTable(List<BenchmarkSample> samples) {
        group(samples, each -> PerformanceSection.titleOf(each.load())).forEach((load, ofLoad) -> loads.put(load,
                group(ofLoad, BenchmarkSample::product).entrySet().stream()
                        .map(each -> new ProductRow(each.getKey(), each.getValue())).toList()));
        metrics = samples.stream().flatMap(each -> each.values().keySet().stream()).distinct().sorted().toList();
        hasNotes = samples.stream().anyMatch(each -> !each.note().isEmpty());
    }

    private static Map<String, List<BenchmarkSample>> group(List<BenchmarkSample> samples,
            Function<BenchmarkSample, String> key) {
        return samples.stream().collect(Collectors.groupingBy(key, LinkedHashMap::new, Collectors.toList()));
    }

    String markdown() {
        List<String> lines = new ArrayList<>();
        lines.add(line("Load", "Broker", metric -> metric.heading, "Note"));
        lines.add(line("---", "---", _ -> "---:", "---"));
        loads.forEach((load, rows) -> rows.forEach(row -> lines.add(
                line(row.equals(rows.getFirst()) ? load : "", row.product(), row::formatWithRange, row.notes()))));
        return String.join("\n", lines);
    }

    private String line(String load, String product, Function<ComparisonMetric, String> cell, String note) {
        return Stream.concat(Stream.of(load, product), metrics.stream().map(cell))
                .collect(Collectors.joining(" | ", "| ", hasNotes ? " | " + note + " |" : " |"));
    }

    /** Returns the cells of a line for each load and peer that has a better value: the load, the peer and the values. */
    List<String> losses() {
        List<String> losses = new ArrayList<>();
        loads.forEach((load, rows) -> rows.stream().filter(row -> row.product().equals(OWN_PRODUCT)).forEach(own -> {
            for (ProductRow peer : rows) {
                String values = metrics.stream()
                        .filter(metric -> metric.isBetter(peer.median(metric), own.median(metric)))
                        .map(metric -> metric.heading + ": " + peer.format(metric) + " against " + own.format(metric))
                        .collect(Collectors.joining("; "));
                if (!values.isEmpty()) {
                    losses.add(String.join(" | ", load, peer.product(), values));
                }
            }
        }));
        return losses;
    }
}
