package io.sluicemq.simulation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.fail;

import io.sluicemq.testkit.TestDeadline;
import java.util.SplittableRandom;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs a fixed set of seeds in each build; the simulation campaign runs more. */
@Tag("full")
class SimulationTest {

    private static final long STEPS = 2000;

    @ParameterizedTest
    @ValueSource(longs = 1)
    void shouldKeepItsGuaranteesUnderAnySchedule(long first) {
        SimulationStatistics statistics = new SimulationStatistics();
        for (long seed = first; seed < first + SimulationSeeds.scaled(20); seed++) {
            statistics.add(run(seed, false));
        }
        assertThat(statistics.indexBlocksAtCrashes()).isPositive();
    }

    @ParameterizedTest
    @ValueSource(longs = 1001)
    @Tag("extended")
    void shouldRespectLimitsAndLoseNoWakeUp(long first) {
        SimulationStatistics statistics = new SimulationStatistics();
        for (long seed = first; seed < first + SimulationSeeds.scaled(42); seed++) {
            statistics.add(run(seed, true));
        }
        assertThat(statistics.changesOfLimits()).isGreaterThan(25);
        assertThat(statistics.waitedPublishes()).isGreaterThan(500);
        assertThat(statistics.refusedPublishes()).isGreaterThan(100);
        assertThat(statistics.droppedMessages()).isGreaterThan(100);
        assertThat(statistics.creditSamples()).isGreaterThan(100);
        assertThat(statistics.blockedLinkSamples()).isGreaterThan(20);
        assertThat(statistics.consumersDisconnected()).isGreaterThan(25);
        assertThat(statistics.blockedQueueSamples()).isGreaterThan(100);
    }

    /** Consumers have limits and are drained, and some messages are delayed. */
    @ParameterizedTest
    @ValueSource(longs = 2001)
    @Tag("extended")
    void shouldKeepToTheCreditOfConsumersAndToDelays(long first) {
        for (long seed = first; seed < first + SimulationSeeds.scaled(25); seed++) {
            run(seed, seed % 2 == 0, true, false);
        }
    }

    @ParameterizedTest
    @ValueSource(longs = 3001)
    @Tag("extended")
    void shouldRespectGroupsFiltersAndBrowsers(long first) {
        for (long seed = first; seed < first + SimulationSeeds.scaled(25); seed++) {
            run(seed, seed % 2 == 0, seed % 3 == 0, true);
        }
    }

    @Test
    @Tag("extended")
    @Timeout(4 * TestDeadline.WORKLOAD_SECONDS) // the number of seeds grows with test.effort
    void shouldPassFurtherSeeds() {
        SimulationSeeds.from(101, 60).forEach(seed -> run(seed, false));
        shouldRespectLimitsAndLoseNoWakeUp(1101);
        shouldKeepToTheCreditOfConsumersAndToDelays(2101);
        shouldRespectGroupsFiltersAndBrowsers(3101);
    }

    /** With these seeds, a shrinking share of memory congests the dead letters of a queue with a length limit. */
    @Test
    void shouldPublishACongestionThatDefersEvictions() {
        run(5_000_205, true);
        run(5_000_086, true, true, true);
    }

    /** Uses the seeds whose profiles have the least memory and the largest messages. */
    @Test
    void shouldPageOutUnacknowledgedMessagesAndDeadLetters() {
        SimulationStatistics statistics = new SimulationStatistics();
        LongStream.iterate(4001, seed -> seed + 1).filter(seed -> {
            SimulationProfile profile = SimulationProfile.of(new SplittableRandom(seed));
            return profile.memoryBytes() == 64 << 10 && profile.maxBodyBytes() == 3000;
        }).limit(SimulationSeeds.scaled(40))
                .forEach(seed -> statistics.add(run(seed, true, seed % 3 == 0, seed % 2 == 0)));
        assertThat(statistics.pagedUnackedSamples()).isGreaterThan(100);
        assertThat(statistics.deadLetterBacklogSamples()).isPositive();
    }

    private static SimulationStatistics run(long seed, boolean limited) {
        return run(seed, limited, false, false);
    }

    private static SimulationStatistics run(long seed, boolean limited, boolean credit, boolean filters) {
        Simulation simulation = new Simulation(seed, limited, credit, filters);
        try {
            simulation.run(STEPS);
            return simulation.statistics;
        } catch (RuntimeException | Error e) {
            return fail(SimulationFailureReport.of(simulation, STEPS, e), e);
        }
    }
}
