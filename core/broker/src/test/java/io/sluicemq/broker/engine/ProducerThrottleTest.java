package io.sluicemq.broker.engine;

import static io.sluicemq.broker.engine.TestBroker.message;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.producer.Producer;
import io.sluicemq.api.topology.TopologyOperations;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.engine.TestBroker.TestConsumer;
import io.sluicemq.testkit.ExceedsLimit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class ProducerThrottleTest {

    private final TestBroker broker = new TestBroker(2);
    private final TestClient publisher = broker.connect(0);
    private final TestClient taker = broker.connect(1);
    private final List<Boolean> calls = new ArrayList<>();
    private final Producer producer = new Producer(publisher.loop) {
        @Override
        protected void onThrottleChanged(boolean hold) {
            calls.add(hold);
        }

        @Override
        public String description() {
            return "test";
        }

        @Override
        protected void onParkedChanged() {}

        @Override
        public void onRejected(BrokerError error) {
            throw new AssertionError("a publish was rejected: " + error);
        }
    };

    private void publish(String exchange, String key, int messages) {
        publisher.does(() -> {
            for (int i = 0; i < messages; i++) {
                publisher.client.producers().publish(message(exchange, key, "m"), null, producer);
            }
        });
    }

    private void accept(TestConsumer consumer, int messages) {
        for (int i = 0; i < messages; i++) {
            Delivery delivery = consumer.deliveries.remove(0);
            taker.does(() -> {
                consumer.port.written(delivery.windowBytes());
                delivery.settle(Outcome.ACCEPTED);
            });
        }
    }

    private void pass(long millis) {
        broker.loops.advance(TimeUnit.MILLISECONDS.toNanos(millis));
    }

    @Test
    @ExceedsLimit("Ready messages of a queue with fast")
    void shouldThrottleAProducerUntilConsumersCatchUp() {
        publisher.declares("q", Map.of());
        TestConsumer consumer = taker.consumes("q", 100);
        publish("", "q", 2100);
        assertThat(calls).isEmpty();
        publish("", "q", 100);
        assertThat(calls).containsExactly(true);
        broker.assertBystanderProceeds();
        accept(consumer, 500);
        pass(30);
        accept(consumer, 1087);
        assertThat(calls).containsExactly(true);
        accept(consumer, 1);
        assertThat(calls).containsExactly(true, false);
        publish("", "q", 2200);
        assertThat(calls).containsExactly(true, false, true);
    }

    @Test
    void shouldBackOffAtTheFirstCheckIfConsumersAreSlow() {
        publisher.declares("q", Map.of());
        TestConsumer consumer = taker.consumes("q", 10);
        publish("", "q", 3000);
        accept(consumer, 10);
        assertThat(calls).containsExactly(true);
        pass(20);
        assertThat(calls).containsExactly(true, false);
        pass(90);
        publish("", "q", 1000);
        assertThat(calls).containsExactly(true, false);
        pass(20);
        publish("", "q", 1);
        assertThat(calls).containsExactly(true, false, true);
        pass(20 + 150);
        publish("", "q", 1);
        assertThat(calls).as("the second pause is twice as long").containsExactly(true, false, true, false);
        pass(100);
        publish("", "q", 1);
        assertThat(calls).containsExactly(true, false, true, false, true);
    }

    @Test
    void shouldMeasureConsumersOfLargeMessagesInBytes() {
        publisher.declares("q", Map.of());
        TestConsumer consumer = taker.consumes("q", 1);
        publishLarge(100);
        pass(20);
        assertThat(calls).as("the consumer took nothing").containsExactly(true, false);
        pass(110);
        publishLarge(1);
        accept(consumer, 2);
        pass(30);
        assertThat(calls).as("512 KiB in 20 ms is fast, whatever the backlog").containsExactly(true, false, true);
    }

    private void publishLarge(int messages) {
        publisher.does(() -> {
            for (int i = 0; i < messages; i++) {
                publisher.client.producers().publish(message("", "q", "m".repeat(256 << 10)), null, producer);
            }
        });
    }

    @Test
    void shouldBackOffWhenConsumersFallBehind() {
        publisher.declares("q", Map.of());
        TestConsumer consumer = taker.consumes("q", 100);
        publish("", "q", 3000);
        accept(consumer, 300);
        pass(20);
        publish("", "q", 3000);
        pass(100);
        assertThat(calls).as("5,600 remain at 300 per 120 ms: another 2.2 s").containsExactly(true, false);
    }

    @Test
    void shouldThrottleOnlyWhileTheQueueHasConsumers() {
        publisher.declares("q", Map.of());
        publish("", "q", 3000);
        assertThat(calls).isEmpty();
        TestConsumer consumer = taker.consumes("q", 10);
        publish("", "q", 1);
        assertThat(calls).containsExactly(true);
        taker.<Void>asks(reply -> consumer.port.cancel(reply)).result();
        assertThat(calls).containsExactly(true, false);
    }

    @Test
    void shouldReleaseWhenTheQueueIsPurgedOrDeleted() {
        publisher.declares("q", Map.of());
        taker.consumes("q", 10);
        publish("", "q", 3000);
        taker.<Long>asks(reply -> taker.client.topology().purgeQueue("q", reply)).result();
        assertThat(calls).containsExactly(true, false);
        publish("", "q", 3000);
        taker.<Long>asks(reply -> taker.client.topology().deleteQueue("q", false, false, reply)).result();
        assertThat(calls).containsExactly(true, false, true, false);
        pass(5000);
        assertThat(calls).hasSize(4);
    }

    @Test
    void shouldNotThrottleForOneSlowSubscriberOfSeveral() {
        for (String queue : List.of("a", "b", "c")) {
            publisher.declares(queue, Map.of());
            publisher.<Void>asks(reply -> publisher.client.topology().bind(
                    new TopologyOperations.BindingSpec("amq.fanout", queue, false, "", Map.of()), reply))
                    .result();
        }
        taker.consumes("a", 1);
        TestConsumer second = taker.consumes("b", 0);
        second.onDelivery = (consumer, delivery) -> consumer.port.written(delivery.windowBytes());
        publish("amq.fanout", "", 3000);
        assertThat(calls).isEmpty();
        taker.consumes("c", 1);
        publish("amq.fanout", "", 1);
        assertThat(calls).as("two of three queues are behind").containsExactly(true);
    }
}
