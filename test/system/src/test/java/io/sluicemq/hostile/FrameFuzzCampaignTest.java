package io.sluicemq.hostile;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A short run of the frame fuzzer. */
@Tag("full")
class FrameFuzzCampaignTest {

    @Test
    void shouldSurviveRandomFrames() throws IOException {
        try (LeakCheckedBroker broker = new LeakCheckedBroker()) {
            assertThat(FrameFuzzCampaign.run(broker.broker(), 3, 1)).isPositive();
        }
    }
}
