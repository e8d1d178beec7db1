package io.sluicemq.protocol.common.connection;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.session.ConnectionDetails.Target;
import org.junit.jupiter.api.Test;

class RecentPublishTargetsTest {

    private final RecentPublishTargets targets = new RecentPublishTargets();

    @Test
    void shouldCountByExchangeAndByQueueOfTheDefaultExchange() {
        targets.count("", "orders");
        targets.count("", "orders");
        targets.count("", "bills");
        targets.count("stocks", "us.a");
        targets.count("stocks", "us.b");
        targets.count("", "orders");

        assertThat(targets.list("channel 1"))
                .containsExactly(
                        new Target("channel 1", "", "orders", 3), new Target("channel 1", "", "bills", 1),
                        new Target("channel 1", "stocks", "", 2));
    }

    @Test
    void shouldTrackABoundedNumberOfTargets() {
        for (int i = 0; i < 3 * RecentPublishTargets.MAX_TARGETS + 1; i++) {
            targets.count("", "reply." + i);
        }

        assertThat(targets.list("channel 1"))
                .hasSize(RecentPublishTargets.MAX_TARGETS)
                .contains(new Target("channel 1", "", "reply." + 3 * RecentPublishTargets.MAX_TARGETS, 1));
    }

    @Test
    void shouldTrackFewerTargetsWithLongNames() {
        String prefix = "q".repeat(250);
        for (int i = 0; i < 8; i++) {
            targets.count("", prefix + i);
        }

        assertThat(targets.list("c"))
                .containsExactly(new Target("c", "", prefix + 6, 1), new Target("c", "", prefix + 7, 1));
    }
}
