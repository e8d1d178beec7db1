package io.sluicemq.broker.engine;

import static io.sluicemq.broker.engine.TestBroker.message;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.BrokerSession;
import io.sluicemq.api.Delivery.Outcome;
import io.sluicemq.api.Message;
import io.sluicemq.api.MessageFilter;
import io.sluicemq.broker.engine.ConsumerFilterTest.Every;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.engine.TestBroker.TestConsumer;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Expensive selectors yield to other work, and are refused above the work limit. */
class MatchingWorkTest {

    private record CostlyFilter(Every filter, long fixedCost, String text) implements MessageFilter {

        @Override
        public boolean matches(Message message) {
            return filter.matches(message);
        }

        @Override
        public long cost(Message message) {
            return fixedCost;
        }
    }

    private final JournaledTestBroker broker = JournaledTestBroker.open(new JournaledTestBroker.Setup(1)
            .withMemory(256 << 10)
            .withFilters(text -> new CostlyFilter(new Every(1, 0), MessageFilter.MAX_COST, text)));
    private final TestClient client = broker.connect(0);

    private TestConsumer consume(Every filter, long cost) {
        TestConsumer consumer = new TestConsumer(client);
        consumer.onDelivery = (to, delivery) -> {
            to.port.written(delivery.windowBytes());
            delivery.settle(Outcome.ACCEPTED);
        };
        return client.subscribes(ConsumerFilterTest.spec("q", new CostlyFilter(filter, cost, ""), false), consumer);
    }

    private void publish(int from, int to) {
        IntStream.range(from, to).forEach(i -> client.client.publish(TestBroker.persistent("", "q", "m" + i), null));
    }

    /** The first half of the messages is a partly paged backlog; the second half arrives in one iteration. */
    @ParameterizedTest
    @ValueSource(longs = {3 << 20, MessageFilter.MAX_COST})
    void shouldYieldBetweenEvaluationsAndDeliverEveryMatchInOrder(long cost) {
        client.declaresDurable("q", Map.of());
        List<Every> filters = List.of(new Every(5, 0), new Every(5, 1), new Every(5, 2));
        List<TestConsumer> consumers = filters.stream().map(filter -> consume(filter, cost)).toList();
        client.does(() -> publish(0, 500));
        broker.schedule = new SplittableRandom(cost);

        runBounded(filters, () -> consumers.forEach(consumer -> consumer.port.limit(1000)));
        runBounded(filters, () -> publish(500, 1000));

        for (int i = 0; i < consumers.size(); i++) {
            assertThat(consumers.get(i).texts())
                    .isEqualTo(IntStream.iterate(i, n -> n < 1000, n -> n + 5).mapToObj(n -> "m" + n).toList());
        }
    }

    private void runBounded(List<Every> filters, Runnable task) {
        client.loop.execute(task);
        while (broker.stepRandomly()) {
            assertThat(filters.stream().mapToInt(filter -> filter.looks).sum()).isLessThan(10);
            filters.forEach(filter -> filter.looks = 0);
        }
    }

    @Test
    void shouldLeaveMessageInQueueIfSelectorExceedsTheLimit() {
        client.declares("q", Map.of());
        Every filter = new Every(1, 0);
        TestConsumer consumer = consume(filter, MessageFilter.MAX_COST + 1);
        client.does(() -> consumer.port.limit(1));

        client.does(() -> publish(0, 1));

        assertThat(filter.looks).isZero();
        assertThat(client.depth("q")).isEqualTo(1);
        assertThat(broker.counters().refusedByUserLimit()).isEqualTo(1);
    }

    @Test
    void shouldRefusePublishIfSubscriptionSelectorsTogetherExceedTheLimit() {
        client.binds("amq.fanout", client.declares("q", Map.of("x-filter", "costly")));
        assertThat(client.publishes(message("amq.fanout", "", "m0"))).isEqualTo(1);
        client.binds("amq.fanout", client.declares("r", Map.of("x-filter", "costly")));

        assertThat(client.publishes(message("amq.fanout", "", "m1"))).isEqualTo(BrokerSession.MATCHING_LIMIT);

        assertThat(client.depth("q")).isEqualTo(1);
        assertThat(client.depth("r")).isZero();
    }
}
