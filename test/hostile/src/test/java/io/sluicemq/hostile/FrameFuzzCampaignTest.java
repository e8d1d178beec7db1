package io.sluicemq.hostile;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A short run of the frame fuzzer. */
class FrameFuzzCampaignTest {

    @ParameterizedTest
    @ValueSource(longs = {1, 20_260_101})
    void shouldSurviveRandomFrames(long seed) throws IOException {
        try (LeakCheckedBroker broker = new LeakCheckedBroker()) {
            assertThat(FrameFuzzCampaign.run(broker.broker(), 3, seed)).isPositive();
        }
    }
}
