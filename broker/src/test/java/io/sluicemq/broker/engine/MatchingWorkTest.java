package io.sluicemq.broker.engine;

import static io.sluicemq.broker.engine.TestBroker.message;
import static io.sluicemq.broker.settings.AddressConfigKeys.ADDRESS_FULL_POLICY;
import static io.sluicemq.broker.settings.AddressConfigKeys.DEAD_LETTER_ADDRESS;
import static io.sluicemq.broker.settings.AddressConfigKeys.MAX_SIZE_BYTES;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.broker.engine.ConsumerFilterTest.Every;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.engine.TestBroker.TestConsumer;
import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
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

    private final Every even = new Every(2, 0);
    private JournaledTestBroker broker = JournaledTestBroker.open(new JournaledTestBroker.Setup(1)
            .withMemory(256 << 10)
            .withFilters(text -> new CostlyFilter(even, Long.parseLong(text), text)));
    private TestClient client = broker.connect(0);

    private TestConsumer consume(Every filter, long cost) {
        TestConsumer consumer = new TestConsumer(client);
        consumer.onDelivery = (to, delivery) -> {
            to.port.written(delivery.windowBytes());
            delivery.settle(Outcome.ACCEPTED);
        };
        MessageFilter costly = filter == null ? null : new CostlyFilter(filter, cost, "");
        return client.subscribes(ConsumerFilterTest.spec("q", costly, false), consumer);
    }

    private void publish(int from, int to) {
        IntStream.range(from, to)
                .forEach(i -> client.client.producers().publish(TestBroker.persistent("", "q", "m" + i), null));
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
        assertThat(broker.counters().get(Counter.REFUSED_BY_USER_LIMIT)).isEqualTo(1);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shouldLeaveAnExpensiveSelectorToItsSubscriptionAlsoAfterARestart(boolean consumerFilters) {
        client.declaresDurable("q", Map.of("x-filter", "" + MessageFilter.MAX_COST / 2));
        client.does(() -> publish(0, 600));
        assertThat(even.looks).as("evaluations without a consumer").isOne();

        broker = broker.stopAndReopen();
        client = broker.connect(0);
        TestConsumer consumer = consume(consumerFilters ? new Every(1, 0) : null, 1);
        broker.schedule = new SplittableRandom(1);
        runBounded(List.of(even), () -> consumer.port.limit(1000));

        assertThat(consumer.texts()).isEqualTo(IntStream.range(0, 300).mapToObj(n -> "m" + 2 * n).toList());
        assertThat(client.depth("q")).isZero();
    }

    @Test
    void shouldShareOneBudgetAmongAllQueuesOfALoop() {
        List<String> queues = IntStream.range(0, 30).mapToObj(i -> "q" + i).toList();
        queues.forEach(name -> client.binds("amq.fanout",
                client.declares(name, Map.of("x-filter", "" + MessageFilter.MAX_COST))));
        broker.schedule = new SplittableRandom(1);

        runBounded(List.of(even), () -> List.of("m1", "m2", "m3", "m5")
                .forEach(text -> client.client.producers().publish(message("amq.fanout", "", text), null)));

        assertThat(queues).allSatisfy(name -> {
            assertThat(client.gets(name).message().body()).asString().isEqualTo("m2");
            assertThat(client.gets(name)).isNull();
        });
    }

    @Test
    void shouldDeadLetterOnlyInTheSubscriptionWhoseSelectorExceedsTheLimit() {
        client.binds("amq.fanout", client.declares("plain", Map.of()));
        client.declares("dead", Map.of());
        client.binds("amq.fanout", client.declares("q", Map.of("x-filter", "" + (MessageFilter.MAX_COST + 1),
                "x-dead-letter-exchange", "", "x-dead-letter-routing-key", "dead")));

        client.publishesConfirmed(message("amq.fanout", "", "m0")).result();

        assertThat(List.of("plain", "q", "dead")).map(client::depth).containsExactly(1L, 0L, 1L);
        assertThat(broker.counters().get(Counter.REFUSED_BY_USER_LIMIT)).isOne();
    }

    @ParameterizedTest
    @ValueSource(strings = {"none", "crash", "stop"})
    void shouldHoldAnUnroutableDeadLetterWhoseSelectorExceedsTheLimit(String restart) {
        client.declaresDurable(
                "q", Map.of("x-filter", "" + (MessageFilter.MAX_COST + 1), "x-dead-letter-exchange", "amq.fanout"));
        client.publishesConfirmed(TestBroker.persistent("", "q", "m0")).result();
        client.declaresDurable("syncs-the-mark", Map.of());
        for (int i = 0; i < 2 && !restart.equals("none"); i++) {
            broker = restart.equals("crash") ? broker.crashAndReopen() : broker.stopAndReopen();
            client = broker.connect(0);
        }

        client.binds("amq.fanout", client.declares("dead", Map.of()));

        assertThat(client.depth("dead")).isOne();
    }

    @Test
    void shouldHoldARefusedMessageWhileItsDeadLetterAddressIsRemoved() {
        AddressRule toDead = AddressRule.of("q").with(DEAD_LETTER_ADDRESS, "dead");
        AddressRule tooSmall = AddressRule.of("dead")
                .with(MAX_SIZE_BYTES, 10L)
                .with(ADDRESS_FULL_POLICY, AddressFullPolicy.FAIL);
        reload(toDead, tooSmall);
        client.declares("q", Map.of("x-filter", "" + (MessageFilter.MAX_COST + 1)));
        client.publishesConfirmed(message("", "q", "m0")).result();

        reload();
        reload(toDead);

        assertThat(client.depth("dead")).isOne();
    }

    private void reload(AddressRule... rules) {
        broker.engine.addressSettings(new AddressSettings(List.of(rules)));
        broker.settle();
    }

    @Test
    void shouldHoldADeadLetterWhoseRoutingExceedsTheLimit() {
        client.declares("costly", Map.of());
        client.declares("dead", Map.of());
        Map.of("costly", "#.a.".repeat(60) + "#", "dead", "#")
                .forEach((queue, key) -> client.<Void>asks(reply -> client.client.topology()
                        .bind(new BindingSpec("amq.topic", queue, false, key, Map.of()), reply)));
        client.declares("q", Map.of("x-max-length", 0, "x-dead-letter-exchange", "amq.topic",
                "x-dead-letter-routing-key", "a.".repeat(50_000)));
        client.publishesConfirmed(message("", "q", "m0")).result();
        assertThat(client.depth("dead")).isZero();

        client.<Long>asks(reply -> client.client.topology().deleteQueue("costly", false, false, reply)).result();

        assertThat(client.depth("dead")).isOne();
    }

    @Test
    void shouldDeliverAllDeadLettersThatAreExpensiveToRoute() {
        client.declares("dead", Map.of());
        client.<Void>asks(reply -> client.client.topology().bind(
                new BindingSpec("amq.topic", "dead", false, "#.a.".repeat(60) + "#", Map.of()), reply));
        client.declares("q", Map.of("x-max-length", 0, "x-dead-letter-exchange", "amq.topic",
                "x-dead-letter-routing-key", "a.".repeat(120)));

        client.does(() -> {
            publish(0, 100);
            assertThat(broker.queue("q").gauges().deadLetterBacklog()).isPositive();
        });

        assertThat(client.depth("dead")).isEqualTo(100);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shouldTreatAMessageOverTheLimitAsAMatchWithoutADeadLetterAddress(boolean consumerFilters) {
        client.declares("q", Map.of("x-filter", "" + (MessageFilter.MAX_COST + 1)));

        client.publishesConfirmed(message("", "q", "m0")).result();

        assertThat(broker.counters().get(Counter.REFUSED_BY_USER_LIMIT)).isOne();
        TestConsumer consumer = consume(consumerFilters ? new Every(1, 0) : null, 1);
        client.does(() -> consumer.port.limit(1));
        assertThat(consumer.texts()).containsExactly("m0");
        assertThat(even.looks).isZero();
    }
}
