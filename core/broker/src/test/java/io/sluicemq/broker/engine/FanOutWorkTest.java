package io.sluicemq.broker.engine;

import static io.sluicemq.broker.engine.TestBroker.message;
import static io.sluicemq.broker.settings.AddressConfigKeys.ADDRESS_FULL_POLICY;
import static io.sluicemq.broker.settings.AddressConfigKeys.MAX_SIZE_MESSAGES;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.testkit.ExceedsLimit;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** The work that publishes to 100 queues can cause in one loop iteration is bounded. */
class FanOutWorkTest {

    private final JournaledTestBroker broker = JournaledTestBroker.fresh(2);
    private final TestClient client = broker.connect(0);

    FanOutWorkTest() {
        IntStream.range(0, 100).forEach(i -> client.binds("amq.fanout", client.declares("q" + i, Map.of())));
    }

    @Test
    @ExceedsLimit("Publishes in flight between")
    void shouldLimitTheSmallEnqueuesInFlightToAnotherLoop() {
        TestClient other = broker.connectNamed(0, "other");
        other.declares("own", Map.of());
        var confirm = new TestBroker.RecordingCallback<Void>();
        boolean[] congested = new boolean[1];

        client.does(() -> {
            publish(200);
            congested[0] = client.producers().flow().congestion(() -> {}) != null;
            other.publish(TestBroker.message("", "own", "m"), confirm);
        });

        assertThat(congested[0]).isTrue();
        assertThat(confirm.done && confirm.error == null).as("the bystander's publish is confirmed").isTrue();
    }

    @Test
    void shouldAdmitBlockedPublishesOverSeveralIterations() {
        broker.engine.addressSettings(new AddressSettings(
                List.of(AddressRule.of("q0")
                        .with(MAX_SIZE_MESSAGES, 1L)
                        .with(ADDRESS_FULL_POLICY, AddressFullPolicy.BLOCK))));
        broker.settle();
        client.does(() -> publish(200));
        Queue local = broker.engine.context(0).queues().all().iterator().next();
        assertThat(local.gauges().ready()).isOne();

        broker.schedule = new SplittableRandom(1);
        broker.engine.addressSettings(AddressSettings.NONE);
        for (int before = local.gauges().ready(); broker.stepRandomly(); before = local.gauges().ready()) {
            assertThat(local.gauges().ready() - before).isLessThan(50);
        }

        assertThat(local.gauges().ready()).isEqualTo(200);
    }

    private void publish(int count) {
        IntStream.range(0, count)
                .forEach(i -> client.client.producers().publish(message("amq.fanout", "", "m" + i), null));
    }
}
