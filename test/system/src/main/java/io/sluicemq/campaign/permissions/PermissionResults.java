package io.sluicemq.campaign.permissions;

import java.io.PrintStream;
import java.util.Map;
import java.util.TreeMap;

/** The counts of a campaign, and a few examples of each kind of violation. */
final class PermissionResults {

    private static final int EXAMPLES = 3;

    /** The number of successes and of refusals. */
    private final Map<String, int[]> operations = new TreeMap<>();
    private final Map<String, Integer> violations = new TreeMap<>();
    private final PrintStream out;
    private long deliveries;

    PermissionResults(PrintStream out) {
        this.out = out;
    }

    void count(String operation, boolean succeeded) {
        operations.computeIfAbsent(operation, _ -> new int[2])[succeeded ? 0 : 1]++;
    }

    void countDelivery() {
        deliveries++;
    }

    void violation(String kind, String example) {
        if (violations.merge(kind, 1, Integer::sum) <= EXAMPLES) {
            out.println("VIOLATION " + kind + ": " + example);
        }
    }

    /** Prints the counts, and returns whether there was no violation. */
    boolean report() {
        out.printf("%9s %9s%n", "succeeded", "refused");
        operations.forEach((name, counts) -> out.printf("%9d %9d  %s%n", counts[0], counts[1], name));
        violations.forEach((kind, count) -> out.printf("%9d violations: %s%n", count, kind));
        out.printf("%d operations, %d checked deliveries, %d violations%n",
                operations.values().stream().mapToInt(counts -> counts[0] + counts[1]).sum(), deliveries,
                violations.values().stream().mapToInt(Integer::intValue).sum());
        return violations.isEmpty();
    }
}
