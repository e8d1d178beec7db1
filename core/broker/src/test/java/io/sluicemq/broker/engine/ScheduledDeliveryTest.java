package io.sluicemq.broker.engine;

import static io.sluicemq.broker.settings.AddressConfigKeys.ADDRESS_FULL_POLICY;
import static io.sluicemq.broker.settings.AddressConfigKeys.MAX_SIZE_MESSAGES;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.engine.TestBroker.TestConsumer;
import io.sluicemq.broker.observe.metrics.BrokerCounters;
import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Messages scheduled for later delivery. */
class ScheduledDeliveryTest {

    private JournaledTestBroker broker = JournaledTestBroker.fresh(2);
    private TestClient client = broker.connect(0);

    private void reopened(JournaledTestBroker again) {
        broker = again;
        client = broker.connect(0);
    }

    private Message message(String queue, String text, boolean durable, long delayMillis) {
        return message(queue, text, durable, delayMillis, Message.NO_TTL);
    }

    private Message message(String queue, String text, boolean durable, long delayMillis, long ttlMillis) {
        return TestBroker.message("", queue, text, durable, 0, ttlMillis)
                .notBefore(client.loop.currentTimeMillis() + delayMillis);
    }

    private void publishes(String text, boolean durable, long delayMillis) {
        client.publishesConfirmed(message("q", text, durable, delayMillis)).result();
    }

    private List<String> takesAll(String queue) {
        List<String> texts = new ArrayList<>();
        for (Delivery next = client.gets(queue); next != null; next = client.gets(queue)) {
            texts.add(TestBroker.text(next));
            client.settles(next, Outcome.ACCEPTED).result();
        }
        return texts;
    }

    private void assertNothingIsLeft() {
        BrokerCounters counters = broker.counters();
        assertThat(counters.readyMessages()).isZero();
        assertThat(counters.delayedMessages()).isZero();
        assertThat(counters.unsettledMessages()).isZero();
        assertThat(counters.messageBytes()).isLessThanOrEqualTo(500 * counters.queues());
        assertThat(broker.retainedRecords()).isZero();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void shouldDeliverWhenDueAfterReadyMessages(boolean durable) {
        client.declaresDurable("q", Map.of());
        publishes("late", durable, 300);
        publishes("soon", durable, 100);
        publishes("as soon", durable, 100);
        publishes("now", durable, 0);
        assertThat(client.depth("q")).isEqualTo(1);
        assertThat(broker.queue("q").gauges().delayed()).isEqualTo(3);
        assertThat(broker.counters().delayedMessages()).isEqualTo(3);
        broker.advanceMillis(99);
        assertThat(client.depth("q")).isEqualTo(1);
        broker.advanceMillis(1);
        assertThat(client.depth("q")).isEqualTo(3);
        publishes("after", durable, 0);
        broker.advanceMillis(200);
        assertThat(takesAll("q")).containsExactly("now", "soon", "as soon", "after", "late");
        assertNothingIsLeft();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void shouldBeDroppedWhenDueByARingThatWasMadeSmallerMeanwhile(boolean durable) {
        client.declaresDurable("q", Map.of());
        for (int i = 0; i < 4; i++) {
            publishes("m" + i, durable, 50);
        }
        broker.engine.addressSettings(new AddressSettings(
                List.of(AddressRule.of("q")
                        .with(MAX_SIZE_MESSAGES, 2L)
                        .with(ADDRESS_FULL_POLICY, AddressFullPolicy.RING))));
        broker.settle();
        assertThat(broker.queue("q").gauges().delayed()).isEqualTo(4);
        broker.advanceMillis(50);
        assertThat(client.depth("q")).isEqualTo(2);
        assertThat(broker.counters().get(Counter.DROPPED_BY_POLICY)).isEqualTo(2);
        assertThat(takesAll("q")).containsExactly("m2", "m3");
        assertNothingIsLeft();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void shouldGoToAConsumerThatWaits(boolean durable) {
        client.declaresDurable("q", Map.of());
        TestConsumer consumer = broker.connect(1).consumes("q", 0);
        publishes("m", durable, 50);
        assertThat(consumer.deliveries).isEmpty();
        broker.advanceMillis(50);
        assertThat(consumer.texts()).containsExactly("m");
        assertThat(consumer.deliveries.get(0).redelivered()).isFalse();
        consumer.settles(0, Outcome.REQUEUED);
        assertThat(consumer.texts()).containsExactly("m", "m");
        consumer.settles(1, Outcome.ACCEPTED);
        assertNothingIsLeft();
    }

    @Test
    void shouldReleaseTheMemoryOfATransientMessage() {
        TestBroker memory = new TestBroker(1);
        TestClient there = memory.connect(0);
        there.declares("q", Map.of());
        there.publishes(TestBroker.message("", "q", "m").notBefore(there.loop.currentTimeMillis() + 100_000));
        assertThat(there.depth("q")).isZero();
        assertThat(memory.counters().messageBytes()).isPositive();
        memory.loops.advance(100_000_000_000L);
        Delivery got = there.gets("q");
        there.does(() -> got.settle(Outcome.ACCEPTED));
        assertThat(memory.counters().messageBytes()).isZero();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void shouldSurviveARestart(boolean checkpoint) {
        client.declaresDurable("q", Map.of("x-max-priority", 2));
        publishes("late", true, 5_000);
        publishes("soon", true, 1_000);
        publishes("now", true, 0);
        publishes("transient", false, 1_000);
        reopened(checkpoint ? broker.stopAndReopen() : broker.crashAndReopen());
        assertThat(client.depth("q")).isEqualTo(1);
        assertThat(broker.counters().delayedMessages()).isEqualTo(2);
        broker.advanceMillis(1_000);
        assertThat(client.depth("q")).isEqualTo(2);
        reopened(broker.crashAndReopen());
        assertThat(client.depth("q")).isEqualTo(2);
        reopened(checkpoint ? broker.stopAndReopen() : broker.crashAndReopen());
        broker.advanceMillis(4_000);
        assertThat(takesAll("q")).containsExactly("now", "soon", "late");
        assertNothingIsLeft();
        reopened(broker.crashAndReopen());
        assertThat(broker.counters().delayedMessages() + client.depth("q")).isZero();
    }

    @Test
    void shouldSurviveARestartWhenPublishedInATransaction() {
        client.declaresDurable("q", Map.of());
        client.<Void>asks(reply -> {
            BrokerSession.Transaction transaction = client.client.beginTransaction();
            transaction.publish(message("q", "m", true, 1_000));
            transaction.publish(message("q", "now", true, 0));
            transaction.commit(reply);
        }).result();
        assertThat(client.depth("q")).isEqualTo(1);
        reopened(broker.crashAndReopen());
        assertThat(client.depth("q")).isEqualTo(1);
        broker.advanceMillis(1_000);
        assertThat(takesAll("q")).containsExactly("now", "m");
        assertNothingIsLeft();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void shouldCountItsOwnTimeToLiveFromItsArrivalAndThatOfTheQueueFromItsDeliveryTime(boolean durable) {
        client.declaresDurable("dead", Map.of());
        client.declaresDurable(
                "q", Map.of("x-dead-letter-exchange", "", "x-dead-letter-routing-key", "dead"));
        client.declaresDurable("ttl", Map.of("x-message-ttl", 1_000));
        client.publishes(message("q", "never", durable, 1_000, 400));
        client.publishes(message("q", "shortly", durable, 1_000, 1_100));
        client.publishes(message("ttl", "dropped", durable, 2_000));
        broker.advanceMillis(399);
        assertThat(client.depth("dead")).isZero();
        broker.advanceMillis(1);
        assertThat(client.depth("dead")).isEqualTo(1);
        broker.advanceMillis(600);
        assertThat(client.depth("q")).isEqualTo(1);
        broker.advanceMillis(100);
        assertThat(client.depth("q")).isZero();
        assertThat(takesAll("dead")).containsExactly("never", "shortly");
        broker.advanceMillis(900);
        assertThat(client.depth("ttl")).isEqualTo(1);
        broker.advanceMillis(1_000);
        assertThat(broker.counters().get(Counter.DROPPED_BY_EXPIRY)).isEqualTo(1);
        assertNothingIsLeft();
    }

    @Test
    void shouldExpireInTimeThoughItStandsBehindOthersThatExpireLater() {
        client.declares("q", Map.of("x-message-ttl", 1_000));
        client.publishes(message("q", "first", false, 500, 1_000));
        broker.advanceMillis(300);
        client.publishes(TestBroker.message("", "q", "second"));
        broker.advanceMillis(500);
        assertThat(client.depth("q")).isEqualTo(2);
        broker.advanceMillis(200);
        assertThat(takesAll("q")).containsExactly("second");
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void shouldBeRemovedByAPurge(boolean durable) {
        client.declaresDurable("q", Map.of());
        client.declaresDurable("r", Map.of());
        client.binds("amq.fanout", "q");
        client.binds("amq.fanout", "r");
        client.publishes(TestBroker.message("amq.fanout", "", "both", durable, 0, Message.NO_TTL)
                .notBefore(client.loop.currentTimeMillis() + 100));
        publishes("m", durable, 100);
        publishes("n", durable, 0);
        assertThat(client.<Long>asks(reply -> client.client.topology().purgeQueue("q", reply)).result()).isEqualTo(3);
        assertThat(broker.queue("q").gauges().delayed()).isZero();
        broker.advanceMillis(200);
        assertThat(client.depth("q")).isZero();
        assertThat(takesAll("r")).containsExactly("both");
        assertNothingIsLeft();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void shouldBeDeletedWithItsQueue(boolean durable) {
        client.declaresDurable("q", Map.of());
        publishes("m", durable, 100);
        BrokerError error =
                client.<Long>asks(reply -> client.client.topology().deleteQueue("q", false, true, reply)).error();
        assertThat(error).isInstanceOf(BrokerError.NotEmpty.class);
        client.<Long>asks(reply -> client.client.topology().deleteQueue("q", false, false, reply)).result();
        broker.advanceMillis(200);
        assertNothingIsLeft();
    }

    @Test
    void shouldUseLittleMemoryForJournaledMessages() {
        client.declaresDurable("q", Map.of());
        String large = "x".repeat(1_000);
        for (int i = 0; i < 500; i++) {
            client.publishes(message("q", i + large, true, 1_000));
        }
        assertThat(broker.messageBytes()).isLessThan(500 * 100);
        broker.advanceMillis(1_000);
        assertThat(client.depth("q")).isEqualTo(500);
        TestConsumer consumer = new TestConsumer(client);
        consumer.onDelivery = (to, delivery) -> {
            to.port.written(delivery.windowBytes());
            delivery.settle(Outcome.ACCEPTED);
        };
        client.subscribes(
                new io.sluicemq.api.consumer.ConsumerSpec("q", "", false, false, false, 10, false, 0, Map.of()),
                consumer);
        assertThat(consumer.texts()).hasSize(500).isEqualTo(
                java.util.stream.IntStream.range(0, 500).mapToObj(i -> i + large).toList());
        assertNothingIsLeft();
    }

    @Test
    void shouldPageOutTransientMessagesUnderMemoryPressure() {
        reopened(JournaledTestBroker.open(new JournaledTestBroker.Setup(1).withMemory(100_000)));
        client.declares("q", Map.of());
        String large = "x".repeat(1_000);
        for (int i = 0; i < 200; i++) {
            client.publishes(message("q", i + large, false, 1_000));
        }
        assertThat(broker.messageBytes()).isLessThan(100_000);
        assertThat(broker.queue("q").gauges().delayed()).isEqualTo(200);
        broker.advanceMillis(1_000);
        assertThat(takesAll("q")).hasSize(200);
        assertNothingIsLeft();
    }
}
