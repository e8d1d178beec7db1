package io.sluicemq.broker.engine;

import static io.sluicemq.broker.engine.SlowConsumerTestBroker.NONE;
import static io.sluicemq.broker.engine.SlowConsumerTestBroker.accept;
import static io.sluicemq.broker.engine.SlowConsumerTestBroker.acceptAll;
import static io.sluicemq.broker.engine.SlowConsumerTestBroker.acceptsAtOnce;
import static io.sluicemq.broker.engine.SlowConsumerTestBroker.count;
import static io.sluicemq.broker.engine.SlowConsumerTestBroker.rule;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.consumer.ConsumerHandle;
import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.broker.engine.TestBroker.TestConsumer;
import io.sluicemq.broker.settings.SlowConsumerPolicy;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Verifies that a backlog is attributed only to the consumers responsible for it. */
class SlowConsumerAttributionTest {

    private record Nothing() implements MessageFilter {

        @Override
        public boolean matches(Message message) {
            return false;
        }

        @Override
        public String text() {
            return "FALSE";
        }
    }

    private final SlowConsumerTestBroker at = new SlowConsumerTestBroker();

    @Test
    void shouldNotFlagAnIdleConsumer() {
        TestConsumer consumer = at.consumerWith(rule(SlowConsumerPolicy.DELETE, 1, 1, 1, 1_000), 1);
        at.periods(10);
        at.publish("q", 1);
        at.client.does(() -> acceptAll(consumer));
        at.periods(3);
        assertThat(consumer.tooSlow).isNull();
    }

    @Test
    void shouldNotFlagAConsumerStoppedByItsClient() {
        TestConsumer consumer = at.consumerWith(rule(SlowConsumerPolicy.DELETE, NONE, 5, 1_000, 10), 2);
        at.publish("q", 100);
        at.client.does(() -> consumer.port.pause(ConsumerHandle.PauseReason.REQUESTED));
        at.periods(10);
        assertThat(consumer.tooSlow).isNull();

        at.client.does(() -> consumer.port.pause(ConsumerHandle.PauseReason.NONE));
        at.periods(2);
        assertThat(consumer.tooSlow).isNotNull();
    }

    @Test
    void shouldEvaluateAConsumerByItsLinkCredit() {
        at.queueWith(count(SlowConsumerPolicy.DELETE, 5));
        TestConsumer consumer = at.client.consumes(new ConsumerSpec(
                "q", "tag", false, false, false, 0, ConsumerSpec.CreditMode.LIMIT, 0, false, null, Map.of()));
        at.publish("q", 100);
        at.periods(5);
        assertThat(consumer.tooSlow).as("without credit").isNull();

        at.client.does(() -> consumer.port.limit(3));
        at.periods(2);
        assertThat(consumer.tooSlow).as("all credit is used by unsettled messages").isNotNull();
    }

    @Test
    void shouldNotFlagAConsumerThatSettledAllItsCredit() {
        at.queueWith(count(SlowConsumerPolicy.DELETE, 5));
        TestConsumer consumer = at.client.consumes(new ConsumerSpec(
                "q", "tag", false, false, false, 0, ConsumerSpec.CreditMode.LIMIT, 0, false, null, Map.of()));
        at.publish("q", 100);
        at.client.does(() -> consumer.port.limit(3));
        at.client.does(() -> acceptAll(consumer));
        at.periods(5);
        assertThat(consumer.tooSlow).isNull();
    }

    @Test
    void shouldNotFlagAConsumerWhoseSelectorMatchesNothing() {
        at.queueWith(rule(SlowConsumerPolicy.DELETE, NONE, 5, 1_000, 10));
        TestConsumer consumer = at.client.consumes(new ConsumerSpec(
                "q", "tag", false, false, false, 1, ConsumerSpec.CreditMode.NONE, 0, false,
                new Nothing(), Map.of()));
        at.publish("q", 100);
        at.periods(5);
        assertThat(consumer.tooSlow).isNull();
    }

    @Test
    void shouldFlagOnlyTheLaggingConsumersOfAQueue() {
        at.queueWith(count(SlowConsumerPolicy.DELETE, 20));
        TestConsumer slow = at.closingConsumer(at.client, "q", 30);
        List<TestConsumer> fast = new ArrayList<>();
        for (int i = 0; i < 3; i++) {
            TestConsumer each = at.closingConsumer(at.client, "q", 1);
            each.onDelivery = (consumer, delivery) -> at.client.loop.schedule(
                    TimeUnit.MILLISECONDS.toNanos(10), () -> accept(consumer, delivery));
            fast.add(each);
        }
        for (int i = 0; i < 4; i++) {
            at.publish("q", 1_200);
            at.period();
        }
        assertThat(slow.tooSlow).isNotNull();
        assertThat(fast).allSatisfy(each -> assertThat(each.tooSlow).isNull());
    }

    @Test
    void shouldFlagAPresettledConsumerWithAStalledSocket() {
        at.queueWith(rule(SlowConsumerPolicy.NOTIFY, NONE, NONE, NONE, 10));
        TestConsumer consumer = at.client.consumes(
                new ConsumerSpec("q", "tag", true, false, false, 0, false, 0, Map.of()));
        consumer.onDelivery = (each, delivery) -> {
            if (each.port != null) {
                each.port.written(delivery.windowBytes());
            }
        };
        for (int i = 0; i < 5; i++) {
            at.publish("q", 20);
            at.period();
        }
        assertThat(at.broker.counters().get(Counter.SLOW_CONSUMERS_FOUND)).isZero();

        consumer.onDelivery = (each, delivery) -> {};
        at.publish("q", 2_000);
        at.periods(2);
        assertThat(at.broker.counters().get(Counter.SLOW_CONSUMERS)).isEqualTo(1);
    }

    @Test
    void shouldNotFlagAConsumerReceivingALargeMessage() {
        at.queueWith(rule(SlowConsumerPolicy.NOTIFY, NONE, NONE, NONE, 10));
        TestConsumer consumer = at.client.consumes("q", 10);
        at.publisher.publishes(TestBroker.message("", "q", "x".repeat(1 << 20)));
        at.publish("q", 5);
        for (int i = 0; i < 5; i++) {
            consumer.sentBytes += 100_000;
            at.period();
        }
        assertThat(at.broker.counters().get(Counter.SLOW_CONSUMERS_FOUND)).isZero();
        at.periods(2);
        assertThat(at.broker.counters().get(Counter.SLOW_CONSUMERS)).as("consumption has stalled").isEqualTo(1);
    }

    @Test
    void shouldNotFlagAConsumerReceivingALargeMessageThatFitsItsGrownWindow() {
        JournaledTestBroker broker = JournaledTestBroker.fresh(2);
        broker.disk.setReplicated();
        SlowConsumerTestBroker leader = new SlowConsumerTestBroker(broker);
        leader.queueRule("q", rule(SlowConsumerPolicy.NOTIFY, NONE, NONE, NONE, 10));
        leader.client.declaresDurable("q", Map.of());
        TestConsumer consumer = leader.client.consumes("q", 1);
        for (int i = 0; i < 3; i++) {
            leader.publisher.publishes(TestBroker.message("", "q", "x".repeat(2 << 20)));
        }
        leader.client.does(() -> accept(consumer, consumer.deliveries.getFirst()));
        for (int i = 0; i < 5; i++) {
            consumer.sentBytes += 100_000;
            leader.period();
        }
        assertThat(broker.counters().get(Counter.SLOW_CONSUMERS_FOUND)).isZero();
        leader.periods(2);
        assertThat(broker.counters().get(Counter.SLOW_CONSUMERS)).as("consumption has stalled").isEqualTo(1);
    }

    @Test
    void shouldNotFlagLinks() {
        at.queueWith(count(SlowConsumerPolicy.NOTIFY, 10));
        TestLinkConsumer link = TestLinkConsumer.numbered(at.client, "b", 5);
        link.resolves(0).result();
        at.publish("q", 20);
        at.periods(3);
        assertThat(link.deliveries).hasSize(5);
        assertThat(at.broker.counters().get(Counter.SLOW_CONSUMERS)).isZero();
    }

    @Test
    void shouldNotFlagStandbyConsumers() {
        at.queueRule("q", count(SlowConsumerPolicy.DELETE, 10));
        at.client.declares("q", Map.of("x-single-active-consumer", true));
        TestConsumer active = at.closingConsumer(at.client, "q", 5);
        TestConsumer waits = at.closingConsumer(at.client, "q", 5);
        at.publish("q", 20);
        at.periods(2);
        assertThat(active.tooSlow).isNotNull();
        assertThat(waits.tooSlow).isNull();
        at.periods(2);
        assertThat(waits.tooSlow).as("active for more than one period").isNotNull();
    }

    @Test
    void shouldFlagAConsumerWithSharedCredit() {
        at.queueWith(count(SlowConsumerPolicy.DELETE, 10));
        TestConsumer consumer = at.client.consumes(
                new ConsumerSpec("q", "tag", false, false, false, 0, true, 0, Map.of()));
        at.publish("q", 20);
        assertThat(consumer.creditWanted).isPositive();
        at.periods(3);
        assertThat(consumer.tooSlow).as("another consumer holds the whole shared prefetch").isNull();

        at.client.does(() -> consumer.port.grant(3));
        at.periods(2);
        assertThat(consumer.tooSlow).isNotNull();
    }

    @Test
    void shouldEvaluateAFullConsumerByItsUnackedMessages() {
        TestConsumer consumer = at.consumerWith(count(SlowConsumerPolicy.DELETE, 10), 5);
        at.publish("q", 20);
        at.client.does(() -> consumer.port.pause(ConsumerHandle.PauseReason.FULL));
        at.periods(2);
        assertThat(consumer.tooSlow).isNotNull();
    }

    @Test
    @Tag("full")
    void shouldDisconnectOnlyTheTenSlowConsumersOfAThousand() {
        at.topicRule("stocks.*", count(SlowConsumerPolicy.DELETE, 50));
        List<TestConsumer> slow = new ArrayList<>();
        List<TestConsumer> fast = new ArrayList<>();
        for (int i = 0; i < 1_000; i++) {
            TestConsumer each = at.closingConsumer(at.client, at.subscription(at.client, "stocks.*"), 0);
            if (i % 100 == 7) {
                slow.add(each);
            } else {
                acceptsAtOnce(each);
                fast.add(each);
            }
        }
        at.publish("amq.topic", "stocks.ibm", 60);
        at.periods(2);
        assertThat(slow).allSatisfy(each -> assertThat(each.tooSlow).isNotNull());
        assertThat(fast).allSatisfy(each -> assertThat(each.tooSlow).isNull());
        assertThat(at.broker.counters().get(Counter.CONSUMERS_DISCONNECTED)).isEqualTo(10);
        assertThat(at.broker.counters().queues()).isEqualTo(990);
    }
}
