package io.sluicemq.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.simulation.SimulationSeeds;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ClusterSimulationTest {
    private static final int STEPS = 1000;

    @Test
    @Tag("goal-durability")
    void shouldLoseNothingConfirmedAndDeliverNothingUncommitted() {
        ClusterSimulation.Totals totals = SimulationSeeds.from(0, 100)
                .mapToObj(seed -> ClusterSimulation.run(seed, STEPS, PlantedFault.NONE))
                .reduce(ClusterSimulation.Totals::plus)
                .orElseThrow();

        assertThat(totals.epochs()).isGreaterThan(300);
        assertThat(totals.confirmed()).isGreaterThan(2000);
    }

    /** In this run, a deposed member starts its engine after an interrupted catch-up. */
    @Test
    @Tag("full")
    void shouldTolerateAFailedRecoveryInAnEpochThatHasEnded() {
        assertThat(ClusterSimulation.run(1_798_450_131_924L, STEPS, PlantedFault.NONE).confirmed()).isPositive();
    }

    @Test
    @Tag("full")
    void shouldRepeatARunFromItsSeed() {
        assertThat(ClusterSimulation.run(7, STEPS, PlantedFault.NONE))
                .isEqualTo(ClusterSimulation.run(7, STEPS, PlantedFault.NONE));
    }

    @ParameterizedTest
    @CsvSource({
        "EARLY_CONFIRM, confirmed but lost",
        "NO_APPLY_RULE, committed data was lost",
        "EARLY_DELIVERY, delivered but uncommitted"
    })
    @Tag("full")
    void shouldDetectAPlantedFault(PlantedFault fault, String violation) {
        assertThat(LongStream.range(0, 200).filter(seed -> violation(seed, fault).startsWith(violation)).findFirst())
                .isPresent();
    }

    private static String violation(long seed, PlantedFault fault) {
        try {
            ClusterSimulation.run(seed, STEPS, fault);
            return "";
        } catch (AssertionError e) {
            Throwable cause = e;
            while (cause.getCause() != null) {
                cause = cause.getCause();
            }
            return String.valueOf(cause.getMessage());
        }
    }
}
