package io.sluicemq.simulation.incident;

import java.util.EnumMap;
import java.util.Locale;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.random.RandomGenerator;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Builds random healthy topologies, injects one fault into each, and scores the verdicts and their advice. */
@Command(
        name = "simulate-why",
        mixinStandardHelpOptions = true,
        description = "Checks that 'sluicemq why' is silent on healthy flows, and names and ends an injected fault.",
        footer = {"", "Exit code: 0 on success, 1 on faults, 2 on usage errors."})
public final class IncidentCampaign implements Callable<Integer> {

    private static final int MIN_NAMED_PERCENT = 95;

    /** The step at which a case has failed, or {@link #PASSED}. */
    enum Stage {
        HEALTHY,
        NAMED,
        ADVICE,
        PASSED
    }

    /** @param rounds how often advice was followed */
    record Result(IncidentFault fault, Stage stage, int rounds, String problem) {}

    @Option(names = "--seed", description = "First seed (default: current time).")
    private long first = System.currentTimeMillis();

    @Option(names = "--seeds", defaultValue = "500", description = "Number of cases (default: ${DEFAULT-VALUE}).")
    private int seeds;

    public static void main(String[] arguments) {
        System.exit(new CommandLine(new IncidentCampaign()).execute(arguments));
    }

    /** Consecutive seeds take the faults in turn. */
    static Result run(long seed) {
        IncidentFault fault = IncidentFault.values()[Math.floorMod(seed, IncidentFault.values().length)];
        RandomGenerator random = new SplittableRandom(seed);
        Stage stage = Stage.HEALTHY;
        try {
            Scenario scenario = new Scenario();
            FlowPatterns flows = new FlowPatterns(scenario, random);
            for (int others = random.nextInt(2, 5); others > 0; others--) {
                flows.addHealthyFlow();
            }
            IncidentFault.Injection injection = fault.prepare(flows);
            scenario.runHealthy(random.nextInt(60, 100));
            stage = Stage.NAMED;
            injection.inject().run();
            scenario.run(random.nextInt(90, 120));
            scenario.expect(injection.name(), injection.cause());
            stage = Stage.ADVICE;
            int rounds = scenario.followAdvice();
            scenario.drain();
            return new Result(fault, Stage.PASSED, rounds, "");
        } catch (AssertionError e) {
            return new Result(fault, stage, 0, e.getMessage() + (e.getCause() == null ? "" : ": " + e.getCause()));
        }
    }

    @Override
    public Integer call() {
        Map<Stage, Integer> counts = new EnumMap<>(Stage.class);
        Map<String, Integer> repeated = new TreeMap<>();
        for (long seed = first; seed < first + seeds; seed++) {
            Result result = run(seed);
            counts.merge(result.stage, 1, Integer::sum);
            if (result.stage != Stage.PASSED) {
                System.out.println(result.fault + " failed at " + result.stage
                        + "; repeat with: test/run simulate-why --seeds 1 --seed " + seed + "\n" + result.problem);
            } else if (result.rounds > 1) {
                repeated.merge(result.fault.name(), 1, Integer::sum);
            }
        }
        int noisy = counts.getOrDefault(Stage.HEALTHY, 0);
        int unended = counts.getOrDefault(Stage.ADVICE, 0);
        int named = counts.getOrDefault(Stage.PASSED, 0) + unended;
        System.out.printf(Locale.ROOT,
                "%d cases from seed %d: %d silent while healthy, %d named first, %d ended by the advice without loss%n"
                        + "Needed the advice of a further verdict: %s%n",
                seeds, first, seeds - noisy, named, named - unended, repeated);
        return noisy + unended == 0 && 100L * named >= (long) MIN_NAMED_PERCENT * seeds ? 0 : 1;
    }
}
