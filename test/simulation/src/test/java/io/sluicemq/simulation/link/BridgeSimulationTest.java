package io.sluicemq.simulation.link;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.simulation.SimulationSeeds;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("full")
class BridgeSimulationTest {

    private static final int STEPS = 500;

    /** A pair with a static bridge, and a chain and a ring with on-demand bridges and with federation. */
    @ParameterizedTest
    @ValueSource(longs = {0, 4, 5, 7, 8})
    void shouldNeitherLoseDuplicateLoopNorStrandMessages(long seed) {
        BridgeSimulation.Totals totals = BridgeSimulation.run(seed, STEPS);
        // Every ninth seed has the same layout.
        SimulationSeeds.from(0, 1).skip(1).forEach(round -> BridgeSimulation.run(seed + 9 * round, STEPS));

        assertThat(totals.forwarded()).isPositive();
        assertThat(totals.crashes() + totals.cuts()).isPositive();
    }

    @Test
    void shouldRepeatARunFromItsSeed() {
        assertThat(BridgeSimulation.run(17, 100)).isEqualTo(BridgeSimulation.run(17, 100));
    }
}
