package io.sluicemq.report;

import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;

/**
 * Checks the line coverage of every package against {@code test/coverage-floors}. It reads the CSV reports of JaCoCo, and
 * prints every package in the format of that file, with a floor that the measurement supports.
 */
public final class CoverageCheck {

    static final String FLOORS = "test/coverage-floors";
    static final String ALL_TESTS = "test/report/target/site/jacoco-aggregate/jacoco.csv";
    static final String BROKER_TESTS = "core/broker/target/site/jacoco/jacoco.csv";

    /** Only the tests of the module {@code broker} count for these packages, and no floor may be lower than this. */
    private static final String FEATURES = "io.sluicemq.broker.feature.";
    private static final int FEATURE_FLOOR = 80;

    /** Threads and timing change the covered lines from run to run, so a proposed floor leaves this many points. */
    private static final int MARGIN = 5;

    private record Lines(int covered, int total) {

        Lines plus(Lines other) {
            return new Lines(covered + other.covered, total + other.total);
        }

        double percent() {
            return total == 0 ? 100 : 100.0 * covered / total;
        }
    }

    private CoverageCheck() {}

    /** Takes the project directory. Exits with 1 if a package is below its floor, and with 2 if a report is missing. */
    public static void main(String[] args) throws IOException {
        System.exit(check(Path.of(args[0]), System.out));
    }

    static int check(Path project, PrintStream out) throws IOException {
        for (String report : List.of(ALL_TESTS, BROKER_TESTS)) {
            if (!Files.exists(project.resolve(report))) {
                out.println(report + " is missing; run ./mvnw verify -Pfull,coverage first.");
                return 2;
            }
        }
        Map<String, Lines> packages = readReport(project.resolve(ALL_TESTS));
        Lines all = packages.values().stream().reduce(new Lines(0, 0), Lines::plus);
        Map<String, Lines> own = readReport(project.resolve(BROKER_TESTS));
        packages.replaceAll(
                (name, lines) -> name.startsWith(FEATURES) ? own.getOrDefault(name, new Lines(0, lines.total)) : lines);
        Map<String, Integer> floors = readFloors(project.resolve(FLOORS));

        int failures = 0;
        out.println("# Package, proposed floor, line coverage and current floor");
        for (Map.Entry<String, Lines> entry : packages.entrySet()) {
            Lines lines = entry.getValue();
            int lowest = entry.getKey().startsWith(FEATURES) ? FEATURE_FLOOR : 0;
            int floor = Math.max(lowest, floorOf(entry.getKey(), floors));
            boolean below = lines.percent() < floor;
            failures += below ? 1 : 0;
            out.printf(Locale.ROOT, "%-55s %3d  # %5.1f %% of %d lines%s, floor %d%s%n", entry.getKey(),
                    Math.max(lowest, (int) (lines.percent() - MARGIN) / 5 * 5), lines.percent(), lines.total,
                    lowest > 0 ? " by the broker's own tests" : "", floor, below ? ": TOO LOW" : "");
        }
        out.printf(Locale.ROOT, "# The tests cover %.1f %% of %d lines. Packages below their floor: %d of %d.%n",
                all.percent(), all.total, failures, packages.size());
        return failures == 0 ? 0 : 1;
    }

    private static int floorOf(String name, Map<String, Integer> floors) {
        for (String enclosing = name; enclosing.contains("."); enclosing = enclosing.replaceFirst("\\.[^.]*$", "")) {
            if (floors.containsKey(enclosing)) {
                return floors.get(enclosing);
            }
        }
        throw new IllegalArgumentException(FLOORS + " has no floor for " + name);
    }

    private static Map<String, Integer> readFloors(Path file) throws IOException {
        Map<String, Integer> floors = new TreeMap<>();
        for (String line : Files.readAllLines(file)) {
            String entry = line.replaceFirst("#.*", "").strip();
            if (entry.matches("[\\w.]+\\s+\\d{1,3}")) {
                floors.put(entry.split("\\s+")[0], Integer.parseInt(entry.split("\\s+")[1]));
            } else if (!entry.isEmpty()) {
                throw new IllegalArgumentException(FLOORS + ": expected a package and a percentage: " + line);
            }
        }
        return floors;
    }

    /** Counts the columns from the end, because the name of an anonymous class can contain a comma. */
    private static Map<String, Lines> readReport(Path csv) throws IOException {
        List<String> rows = Files.readAllLines(csv);
        List<String> header = List.of(rows.getFirst().split(","));
        Map<String, Lines> packages = new TreeMap<>();
        for (String row : rows.subList(1, rows.size())) {
            String[] cells = row.split(",");
            int shift = cells.length - header.size();
            int covered = Integer.parseInt(cells[header.indexOf("LINE_COVERED") + shift]);
            int missed = Integer.parseInt(cells[header.indexOf("LINE_MISSED") + shift]);
            packages.merge(cells[header.indexOf("PACKAGE")], new Lines(covered, covered + missed), Lines::plus);
        }
        return packages;
    }
}
