package io.sluicemq.benchmark;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import tools.jackson.core.JacksonException;
import tools.jackson.core.type.TypeReference;
import tools.jackson.databind.json.JsonMapper;

/** The raw results of any number of comparisons in {@code results.json}, and the tables and charts made from them. */
final class ComparisonReportDirectory {

    /** @param conditions the machine, the date and the durations, as a sentence */
    record Entry(String conditions, ScenarioResult result) {}

    private final Path directory;
    private final Path json;

    /** By scenario and peer. */
    private final Map<String, Map<String, Entry>> entries = new LinkedHashMap<>();

    ComparisonReportDirectory(Path directory) throws IOException {
        this.directory = Files.createDirectories(directory);
        this.json = directory.resolve("results.json");
        if (Files.exists(json)) {
            try {
                entries.putAll(
                        JsonMapper.shared().readValue(json, new TypeReference<Map<String, Map<String, Entry>>>() {}));
            } catch (JacksonException e) {
                throw new IOException(json + " is not a report: " + e.getOriginalMessage(), e);
            }
        }
    }

    /** Adds a result, or replaces that of the same scenario and peer, and rewrites the files. */
    void put(BenchmarkScenario scenario, ScenarioResult result, String conditions) throws IOException {
        entries.computeIfAbsent(scenario.label(), _ -> new LinkedHashMap<>())
                .put(result.peer(), new Entry(conditions, result));
        Files.writeString(json,
                JsonMapper.shared().writerWithDefaultPrettyPrinter().writeValueAsString(entries) + "\n");
        var document = new StringBuilder("# Comparison with other brokers\n");
        Set<String> notes = new LinkedHashSet<>();
        for (BenchmarkScenario each : BenchmarkScenario.values()) {
            if (entries.containsKey(each.label())) {
                List<Entry> ofScenario = List.copyOf(entries.get(each.label()).values());
                document.append(section(each, ofScenario));
                ofScenario.forEach(entry -> notes.add(entry.result().peer() + ": " + entry.result().details()));
            }
        }
        document.append("\n## Brokers\n\n");
        notes.forEach(note -> document.append("- ").append(note).append('\n'));
        Files.writeString(directory.resolve("report.md"), document);
    }

    private String section(BenchmarkScenario scenario, List<Entry> ofScenario) throws IOException {
        List<String> paragraphs = new ArrayList<>(List.of("## " + scenario.label(), scenario.description() + "."));
        List<ScenarioResult> results =
                ofScenario.stream().map(Entry::result).filter(ScenarioResult::hasResults).toList();
        if (!results.isEmpty()) {
            // The rate of a paced load is given, and the median latency of a saturated one reflects only its backlog.
            var hidden = scenario.option("--rate", 0) > 0 ? ComparisonMetric.RATE : ComparisonMetric.P50;
            List<ComparisonMetric> charted = List.copyOf(EnumSet.complementOf(EnumSet.of(hidden)));
            String chart = scenario.label() + ".svg";
            Files.writeString(directory.resolve(chart), ComparisonChart.svg(scenario.label(), charted, results));
            paragraphs.add("![Bar charts of the table below](" + chart + ")");
            paragraphs.add(table(results));
        }
        for (Entry entry : ofScenario) {
            entry.result().problems()
                    .forEach(problem -> paragraphs.add("A round of " + entry.result().peer() + " failed: " + problem));
        }
        paragraphs.addAll(ofScenario.stream().map(Entry::conditions).distinct().toList());
        return "\n" + String.join("\n\n", paragraphs) + "\n";
    }

    private static String table(List<ScenarioResult> results) {
        List<ComparisonMetric> metrics = List.of(ComparisonMetric.values());
        List<String> lines = new ArrayList<>();
        lines.add(row("Broker", metrics.stream().map(ComparisonMetric::heading)));
        lines.add(row("---", metrics.stream().map(_ -> "---:")));
        results.forEach(
                result -> lines.add(row(result.peer(), metrics.stream().map(each -> each.formatWithRange(result)))));
        return String.join("\n", lines);
    }

    private static String row(String first, Stream<String> cells) {
        return cells.collect(Collectors.joining(" | ", "| " + first + " | ", " |"));
    }
}
