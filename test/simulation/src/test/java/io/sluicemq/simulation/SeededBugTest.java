package io.sluicemq.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Verifies that the simulation detects deliberately injected bugs. */
class SeededBugTest {

    private static final long STEPS = 2000;
    private static final int SEEDS = 20;

    /** The number of runs that triggered the bug, and the failures reported. */
    private record Outcome(int struck, List<String> found) {

        /** A crash or limit change may hide the bug before it is observable. */
        void assertMostlyFound() {
            assertThat(struck).isGreaterThan(SEEDS * 3 / 4);
            assertThat(found).hasSizeGreaterThan(struck * 2 / 3);
        }
    }

    @Test
    void shouldFindThatAWakeUpIsLost() {
        Outcome outcome = withFaultyLoops(FaultyLoop.Bug.LOST_WAKE_UP);
        outcome.assertMostlyFound();
        assertThat(outcome.found).anySatisfy(report -> assertThat(report).contains("is needlessly blocked on"));
    }

    @Test
    @Tag("extended")
    void shouldDetectADoubleRelease() {
        Outcome outcome = withFaultyLoops(FaultyLoop.Bug.DOUBLE_RELEASE);
        outcome.assertMostlyFound();
        assertThat(outcome.found)
                .anySatisfy(report -> assertThat(report).containsPattern("are counted|holds -\\d+ bytes"));
    }

    /** Rarely observable: most links spend their credit before quiescence. */
    @Test
    @Tag("extended")
    void shouldDetectALostCreditRecall() {
        String violation = "despite idle credit for";
        Outcome outcome = withFaultyLoops(FaultyLoop.Bug.LOST_RECALL, 3 * SEEDS,
                soFar -> soFar.struck > SEEDS && soFar.found.stream().anyMatch(report -> report.contains(violation)));
        assertThat(outcome.struck).isGreaterThan(SEEDS);
        assertThat(outcome.found).anySatisfy(report -> assertThat(report).contains(violation));
    }

    private static Outcome withFaultyLoops(FaultyLoop.Bug bug) {
        // About three quarters of the runs detect a bug, so a small sample can fall below two thirds by chance.
        return withFaultyLoops(bug, 5 * SEEDS,
                soFar -> soFar.struck > SEEDS * 3 / 4 && soFar.found.size() > soFar.struck * 2 / 3);
    }

    private static Outcome withFaultyLoops(FaultyLoop.Bug bug, int seeds, Predicate<Outcome> enough) {
        int struck = 0;
        List<String> found = new ArrayList<>();
        // Whether a seed blocks a producer at all changes with the broker's scheduling, so a few more may be needed.
        for (long seed = 1; seed <= seeds || struck <= SEEDS * 3 / 4 && seed <= 2L * seeds; seed++) {
            List<FaultyLoop> loops = new ArrayList<>();
            List<String> reports = run(new Simulation(seed, true, false, false, disk -> disk, loop -> {
                FaultyLoop faulty = new FaultyLoop(loop, bug);
                loops.add(faulty);
                return faulty;
            }));
            struck += loops.stream().anyMatch(loop -> loop.hits() > 0) ? 1 : 0;
            found.addAll(reports);
            if (enough.test(new Outcome(struck, found))) {
                break;
            }
        }
        return new Outcome(struck, found);
    }

    private static List<String> run(Simulation simulation) {
        try {
            simulation.run(STEPS);
            return List.of();
        } catch (RuntimeException | AssertionError e) {
            return List.of(SimulationFailureReport.of(simulation, STEPS, e));
        }
    }

    @Test
    void shouldDetectAnIncompleteSync() {
        List<String> found = new ArrayList<>();
        for (long seed = 1; seed <= SEEDS; seed++) {
            found.addAll(run(new Simulation(seed, false, false, false, IncompleteSyncDisk::new, loop -> loop)));
        }
        // A few runs lose nothing; in the rest the journal detects the loss or a message is missing.
        assertThat(found).hasSizeGreaterThan(SEEDS / 2);
        assertThat(found).anySatisfy(report -> assertThat(report)
                .contains("was not found")
                .containsPattern("repeat with: test/run simulate --seed \\d+ --steps " + STEPS));
    }
}
