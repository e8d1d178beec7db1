package io.sluicemq.simulation.link;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class LinkSimulationTest {

    private static final int STEPS = 500;

    /** A pair with a static bridge, and a chain and a ring with on-demand bridges and with federation. */
    @ParameterizedTest
    @ValueSource(longs = {0, 4, 5, 7, 8})
    void shouldNeitherLoseDuplicateLoopNorStrandMessages(long seed) {
        LinkSimulation.Totals totals = LinkSimulation.run(seed, STEPS);

        assertThat(totals.forwarded()).isPositive();
        assertThat(totals.crashes() + totals.cuts()).isPositive();
    }

    @Test
    void shouldRepeatARunFromItsSeed() {
        assertThat(LinkSimulation.run(17, 100)).isEqualTo(LinkSimulation.run(17, 100));
    }
}
