package io.sluicemq.broker.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ArrivalAddressTest {

    private static final int MESSAGES = 600;
    private static final List<String> TOPICS = List.of("own", "cc", "bcc");

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void shouldKeepTheKeyThatReachedEachQueueThroughPagingAndARestart(boolean persistent) {
        JournaledTestBroker broker = JournaledTestBroker.open(new JournaledTestBroker.Setup(1).withMemory(1 << 20));
        TestClient producer = broker.connect(0);
        for (String key : List.of("own", "cc", "bcc", "#")) {
            producer.declaresDurable("q" + key, Map.of());
            producer.<Void>asks(reply -> producer.client.topology()
                    .bind(new BindingSpec("amq.topic", "q" + key, false, key, Map.of()), reply));
        }
        Message sample = TestBroker.persistent("", "", "x".repeat(2000));
        for (int i = 0; i < MESSAGES; i++) {
            producer.publishes(new Message(sample.format(), "amq.topic", "own", List.of("cc"), sample.header(),
                    sample.body(), persistent, 0, Message.NO_TTL, null).hiddenKeys(List.of("bcc")));
        }
        broker = persistent ? broker.stopAndReopen() : broker;

        TestClient consumer = broker.connect(0);
        TOPICS.forEach(topic -> expect(consumer, "q" + topic, topic));
        expect(consumer, "q#", "own");
        assertThat(broker.counters().get(Counter.PAGED_IN)).isGreaterThan(MESSAGES);
    }

    private static void expect(TestClient consumer, String queue, String address) {
        for (int i = 0; i < MESSAGES; i++) {
            Delivery delivery = consumer.gets(queue);
            assertThat(delivery.arrivalAddress()).isEqualTo(address);
            assertThat(delivery.message().routingKey()).isEqualTo("own");
            consumer.settles(delivery, Delivery.Outcome.ACCEPTED);
        }
    }
}
