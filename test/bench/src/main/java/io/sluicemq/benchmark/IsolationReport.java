package io.sluicemq.benchmark;

import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** The results of the isolation benchmark as a Markdown table, by scenario and then by broker. */
final class IsolationReport {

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
}
