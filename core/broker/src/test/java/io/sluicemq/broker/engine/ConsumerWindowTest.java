package io.sluicemq.broker.engine;

import static io.sluicemq.broker.engine.SlowConsumerTestBroker.accept;
import static io.sluicemq.broker.engine.SlowConsumerTestBroker.acceptAll;
import static io.sluicemq.broker.settings.AddressConfigKeys.DEFAULT_CONSUMER_WINDOW_SIZE;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.broker.engine.TestBroker.TestConsumer;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** The address setting {@code default-consumer-window-size}, for a consumer with a prefetch of 1,000. */
class ConsumerWindowTest {

    private final SlowConsumerTestBroker at = new SlowConsumerTestBroker();

    private TestConsumer consumer(long windowBytes) {
        at.rules(new AddressSettings(List.of(AddressRule.of("q").with(DEFAULT_CONSUMER_WINDOW_SIZE, windowBytes))));
        at.client.declares("q", Map.of());
        at.publish("q", 100);
        return at.closingConsumer(at.client, "q", 1000);
    }

    private void advanceMillis(long millis) {
        for (long passed = 0; passed < millis; passed += 100) {
            at.broker.loops.advance(TimeUnit.MILLISECONDS.toNanos(100));
        }
    }

    @Test
    void shouldPrefetchUpToTheWindow() {
        assertThat(consumer(3L * TestBroker.message("", "q", "m0").sizeBytes()).deliveries).hasSize(3);
    }

    @Test
    void shouldNotAccumulateMessagesAtASlowConsumer() {
        TestConsumer consumer = consumer(0);
        assertThat(consumer.deliveries).hasSize(1);
        for (int i = 0; i < 20; i++) {
            advanceMillis(1200);
            assertThat(consumer.deliveries).hasSizeBetween(1, 3);
            at.client.does(() -> accept(consumer, consumer.deliveries.getFirst()));
        }
    }

    @Test
    void shouldFeedAConsumerThatAcknowledgesInBatches() {
        TestConsumer consumer = consumer(0);
        advanceMillis(4600);
        assertThat(consumer.deliveries).hasSize(10);

        at.client.does(() -> acceptAll(consumer));

        assertThat(consumer.deliveries).hasSize(19);
    }
}
