package io.sluicemq.broker.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.message.Message;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class LastValueQueueTest {
    private JournaledTestBroker broker = JournaledTestBroker.open(new JournaledTestBroker.Setup(2));
    private TestClient client = broker.connect(1);

    private void crash() {
        broker = broker.crashAndReopen();
        client = broker.connect(1);
    }

    private static Message message(String key, String text, boolean durable, int priority) {
        return new Message(
                TestBroker.TestFormat.INSTANCE, "", "q", List.of(), key.getBytes(StandardCharsets.UTF_8),
                text.getBytes(StandardCharsets.UTF_8), durable, priority, Message.NO_TTL, null);
    }

    private void publish(String key, String text) {
        client.publishes(message(key, text, true, 0));
    }

    private List<String> drain() {
        List<String> texts = new ArrayList<>();
        for (Delivery next = client.gets("q"); next != null; next = client.gets("q")) {
            texts.add(TestBroker.text(next));
            client.settles(next, Outcome.ACCEPTED);
        }
        return texts;
    }

    @ParameterizedTest
    @ValueSource(strings = {"x-last-value-key", "qpid.last_value_queue_key", "lvqKey"})
    void shouldKeepTheNewestMessagePerKeyAndAllWithoutAKey(String argument) {
        client.declaresDurable("q", Map.of(argument, "header", "x-max-length", 4));
        publish("", "x");
        publish("a", "a1");
        publish("b", "b1");
        publish("", "y");
        publish("a", "a2");

        assertThat(drain()).containsExactly("x", "b1", "y", "a2");
        assertThat(broker.messageBytes()).isZero();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shouldNotRedeliverAMessageWhoseSuccessorIsReady(boolean crash) {
        client.declaresDurable("q", Map.of("x-last-value-key", "header", "x-max-priority", 9));
        client.publishes(message("a", "a1", true, 9));
        publish("b", "b1");
        List<Delivery> unacknowledged = List.of(client.gets("q"), client.gets("q"));
        publish("a", "a2");
        if (crash) {
            crash();
        } else {
            client.settlesAll(unacknowledged, Outcome.REQUEUED);
        }

        assertThat(client.consumes("q", 0).texts()).containsExactly("b1", "a2");
    }

    @Test
    void shouldReplaceWithAScheduledMessageOnlyWhenItIsDue() {
        client.declaresDurable("q", Map.of("x-last-value-key", "header"));
        publish("a", "a1");
        client.publishes(message("a", "a2", true, 0).notBefore(client.loop.currentTimeMillis() + 1000));
        assertThat(client.depth("q")).isOne();

        broker.loops.advance(Duration.ofSeconds(2).toNanos());
        broker.settle();

        assertThat(drain()).containsExactly("a2");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shouldReplacePagedAndRecoveredMessages(boolean durable) {
        client.declaresDurable("q", Map.of("x-last-value-key", "header"));
        broker.queue("q").loop().execute(() -> broker.queue("q").pageLimits(-1, 20));
        Random random = new Random(1);
        LinkedHashMap<String, String> expected = new LinkedHashMap<>();
        for (int i = 0; i < 900; i++) {
            String key = "k" + random.nextInt(400);
            expected.putLast(key, "m" + i);
            client.publishes(message(key, "m" + i, durable, 0));
            if (i % 50 == 0) {
                client.settles(client.gets("q"), Outcome.REQUEUED);
            }
            if (durable && i == 600) {
                crash();
            }
        }

        assertThat(drain()).containsExactlyElementsOf(expected.values());
        assertThat(broker.queue("q").account().usedBytes()).isZero();
    }
}
