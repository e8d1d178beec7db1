package io.sluicemq.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Verifies that the simulation detects deliberately injected bugs. */
@Tag("full")
class SeededBugTest {

    private static final long STEPS = 2000;
    private static final int SEEDS = 20;

    /** About 70% of the runs detect it; a crash or limit change may hide the bug before it is observable. */
    @Test
    void shouldFindThatAWakeUpIsLost() {
        assertDetected(FaultyLoop.Bug.LOST_WAKE_UP, SEEDS, 9, "is needlessly blocked on");
    }

    @Test
    @Tag("extended")
    void shouldFindMostLostWakeUps() {
        assertDetected(FaultyLoop.Bug.LOST_WAKE_UP, 100, 56, "is needlessly blocked on");
    }

    /** About 85% of the runs detect it. */
    @Test
    @Tag("extended")
    void shouldDetectADoubleRelease() {
        assertDetected(FaultyLoop.Bug.DOUBLE_RELEASE, SEEDS, 12, "are counted|holds -\\d+ bytes");
    }

    /** Rarely observable: most links spend their credit before quiescence. */
    @Test
    @Tag("extended")
    void shouldDetectALostCreditRecall() {
        assertDetected(FaultyLoop.Bug.LOST_RECALL, 3 * SEEDS, 1, "despite idle credit for");
    }

    /**
     * Asserts that at least {@code minimum} of the first {@code runs} that trigger the bug fail, one of them with the
     * expected violation. The sample size is fixed, because a ratio that is checked after every run is often reached by
     * chance. Each minimum is low enough that a change in the broker's scheduling is unlikely to miss it.
     */
    private static void assertDetected(FaultyLoop.Bug bug, int runs, int minimum, String violationPattern) {
        int triggered = 0;
        List<String> found = new ArrayList<>();
        for (long seed = 1; triggered < runs && seed <= 5L * runs; seed++) {
            List<FaultyLoop> loops = new ArrayList<>();
            List<String> reports = run(new Simulation(seed, true, false, false, disk -> disk, loop -> {
                FaultyLoop faulty = new FaultyLoop(loop, bug);
                loops.add(faulty);
                return faulty;
            }));
            if (loops.stream().anyMatch(loop -> loop.hits() > 0)) {
                triggered++;
                found.addAll(reports);
            } else {
                assertThat(reports).as("failures of a run that did not trigger the bug").isEmpty();
            }
        }
        assertThat(triggered).as("runs that triggered the bug").isEqualTo(runs);
        assertThat(found).hasSizeGreaterThanOrEqualTo(minimum)
                .anySatisfy(report -> assertThat(report).containsPattern(violationPattern));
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
