package io.sluicemq.campaign;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PairedRatioTest {

    /** The pairs alternate between 20% above and below the true ratio. The minimum is 0.9. */
    @ParameterizedTest
    @CsvSource({
        "1.200, 10, true", "0.700, 10, false",
        "0.970, 30, true", "0.840, 30, false",
        "0.901, 80, true", "0.899, 80, true"
    })
    void shouldMeasureMorePairsTheCloserTheRatioIsToTheMinimum(double trueRatio, int pairs, boolean passes) {
        PairedRatio ratio = new PairedRatio(0.9, 10);
        while (ratio.needsMorePairs()) {
            ratio.add(ratio.pairs() % 2 == 0 ? trueRatio * 1.2 : trueRatio / 1.2);
        }

        assertThat(ratio.pairs()).isEqualTo(pairs);
        assertThat(ratio.passes()).isEqualTo(passes);
    }
}
