package io.sluicemq.server;

import static org.assertj.core.api.Assertions.assertThatNoException;

import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A node only logs a failed warm-up, so this test notices if a protocol no longer accepts its recorded client. */
@Tag("full")
class LeaderWarmUpIT {
    @Test
    void shouldDeliverAMessageInEveryProtocolAndTransferLeadership() {
        assertThatNoException().isThrownBy(() -> new LeaderWarmUp(Duration.ofMinutes(1)).run());
    }
}
