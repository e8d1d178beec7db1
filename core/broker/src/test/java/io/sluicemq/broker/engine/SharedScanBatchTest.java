package io.sluicemq.broker.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.engine.TestBroker.TestConsumer;
import io.sluicemq.store.sim.SimulatedDisk.Loss;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/** Consumers with selectors that share one read of paged messages. */
class SharedScanBatchTest {

    private record PrefixFilter(String text) implements MessageFilter {
        @Override
        public boolean matches(Message message) {
            return new String(message.body(), StandardCharsets.UTF_8).startsWith(text);
        }
    }

    @Test
    void shouldNotSkipAMatchWhileTheConsumerHasNoCapacity() {
        JournaledTestBroker first = JournaledTestBroker.fresh(1);
        TestClient publisher = first.connect(0);
        publisher.declaresDurable("q", Map.of());
        for (String text : List.of("red 1", "red 2", "blue")) {
            publisher.publishesConfirmed(TestBroker.message("", "q", text, true, 0, Message.NO_TTL)).result();
        }
        JournaledTestBroker broker = first.crashAndReopen(new SplittableRandom(1), Loss.ALL);
        TestClient client = broker.connect(0);
        broker.pauseDisk();
        TestConsumer red = client.consumes(selecting("red"));
        TestConsumer blue = client.consumes(selecting("blue"));
        assertThat(red.deliveries).isEmpty();

        broker.resumeDisk();
        red.settles(0, Outcome.ACCEPTED);

        assertThat(blue.texts()).containsExactly("blue");
        assertThat(red.texts()).containsExactly("red 1", "red 2");
    }

    private static ConsumerSpec selecting(String prefix) {
        MessageFilter filter = new PrefixFilter(prefix);
        return new ConsumerSpec(
                "q", prefix, false, false, false, 1, ConsumerSpec.CreditMode.NONE, 0, false, filter, Map.of());
    }
}
