package io.sluicemq.simulation.cluster;

import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Runs {@link ClusterSimulation} with consecutive seeds. */
@Command(
        name = "simulate-cluster",
        mixinStandardHelpOptions = true,
        sortOptions = false,
        description = "Runs a cluster on simulated event loops, clock, consensus log and disks.",
        footer = {"", "Exit code: 0 on success, 1 on faults, 2 on usage errors."})
public final class ClusterSimulationCampaign implements Callable<Integer> {

    @Option(names = "--seed", description = "First seed (default: current time).")
    private long first = System.currentTimeMillis();

    @Option(names = "--seeds", defaultValue = "10000", description = "Number of seeds (default: ${DEFAULT-VALUE}).")
    private int seeds;

    @Option(names = "--steps", defaultValue = "1000", description = "Steps per seed (default: ${DEFAULT-VALUE}).")
    private int steps;

    @Option(names = "--plant", description = "A fault that must be detected: ${COMPLETION-CANDIDATES}.")
    private PlantedFault fault = PlantedFault.NONE;

    public static void main(String[] arguments) {
        System.exit(new CommandLine(new ClusterSimulationCampaign()).execute(arguments));
    }

    @Override
    public Integer call() {
        ClusterSimulation.Totals totals = new ClusterSimulation.Totals(0, 0, 0, 0);
        int failures = 0;
        for (int done = 1; done <= seeds; done++) {
            try {
                totals = totals.plus(ClusterSimulation.run(first + done - 1, steps, fault));
            } catch (AssertionError e) {
                failures++;
                e.printStackTrace(System.out);
            }
            if (done % 1000 == 0 || done == seeds) {
                System.out.println(done + " seeds from " + first + ", " + failures + " failed; " + totals);
            }
        }
        return failures == 0 ? 0 : 1;
    }
}
