package io.sluicemq.benchmark;

import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** The results of the isolation benchmark as a Markdown table and an SVG chart, by scenario and then by broker. */
final class IsolationReport {

    private static final int PEER_X = 150;
    private static final int RATE_X = 225;
    private static final int LATENCY_X = 425;
    private static final int RATE_WIDTH = 140;
    private static final int LATENCY_WIDTH = 240;
    private static final int WIDTH = 730;
    private static final int GROUP_GAP = 10;

    private record Row(String peer, IsolationBystander.Result result, String load) {

        String rate() {
            return String.format(Locale.ROOT, "%,.0f", result.rate());
        }

        String p99() {
            return result.isBlocked() ? "timeout" : String.format(Locale.ROOT, "%,.1f", result.p99Millis());
        }
    }

    private final Map<IsolationScenario, List<Row>> rows = new EnumMap<>(IsolationScenario.class);

    /** Adds a result, and returns its line of the table. {@code load} tells what the broker did for the neighbour. */
    String add(IsolationScenario scenario, String peer, IsolationBystander.Result result, String load) {
        Row row = new Row(peer, result, load);
        rows.computeIfAbsent(scenario, _ -> new ArrayList<>()).add(row);
        return line(scenario, row);
    }

    private static String line(IsolationScenario scenario, Row row) {
        return "| " + String.join(" | ", scenario.title, row.peer(), row.rate(), row.p99(), row.load()) + " |\n";
    }

    String table() {
        StringBuilder table = new StringBuilder("""
                | Scenario | Broker | Bystander's msg/s | Bystander's p99 (ms) | Neighbour's load |
                | --- | --- | ---: | ---: | ---: |
                """);
        rows.forEach((scenario, group) -> group.forEach(row -> table.append(line(scenario, row))));
        return table.toString();
    }

    /** The bar of a blocked bystander has the full width, and the longest other bar is shorter. */
    String svg(int offeredRate) {
        double fullMillis = 1.2 * rows.values().stream().flatMap(List::stream)
                .mapToDouble(row -> row.result().p99Millis()).filter(Double::isFinite).max().orElse(1);
        StringBuilder body = new StringBuilder(ComparisonChart.heading(RATE_X, "Bystander's msg/s", "higher"))
                .append(ComparisonChart.heading(LATENCY_X, "Bystander's p99 (ms)", "lower"));
        int y = ComparisonChart.HEADING_HEIGHT;
        for (var group : rows.entrySet()) {
            body.append(ComparisonChart.label(0, y, group.getKey().title));
            for (Row row : group.getValue()) {
                double rateWidth = RATE_WIDTH * row.result().rate() / offeredRate;
                double latencyWidth = LATENCY_WIDTH * Math.min(1, row.result().p99Millis() / fullMillis);
                body.append(ComparisonChart.label(PEER_X, y, row.peer()))
                        .append(ComparisonChart.bar(RATE_X, y, rateWidth, row.peer(), row.rate()))
                        .append(ComparisonChart.bar(LATENCY_X, y, latencyWidth, row.peer(), row.p99()));
                y += ComparisonChart.ROW_HEIGHT;
            }
            y += GROUP_GAP;
        }
        return ComparisonChart.document("A bystander beside noisy neighbours", WIDTH, y, body);
    }
}
