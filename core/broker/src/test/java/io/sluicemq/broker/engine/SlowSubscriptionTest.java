package io.sluicemq.broker.engine;

import static io.sluicemq.broker.engine.SlowConsumerTestBroker.NONE;
import static io.sluicemq.broker.engine.SlowConsumerTestBroker.acceptAll;
import static io.sluicemq.broker.engine.SlowConsumerTestBroker.acceptsAtOnce;
import static io.sluicemq.broker.engine.SlowConsumerTestBroker.count;
import static io.sluicemq.broker.engine.SlowConsumerTestBroker.deletingDurable;
import static io.sluicemq.broker.engine.SlowConsumerTestBroker.rule;
import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.consumer.ConsumerHandle.PauseReason;
import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueStatus;
import io.sluicemq.broker.engine.TestBroker.TestConsumer;
import io.sluicemq.broker.settings.SlowConsumerPolicy;
import io.sluicemq.testkit.ExceedsLimit;
import io.sluicemq.testkit.LogCapture;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The {@code delete} and {@code cycle} policies on slow and offline subscriptions. */
class SlowSubscriptionTest {

    private final SlowConsumerTestBroker at = new SlowConsumerTestBroker();

    @Test
    void shouldDeleteATransientSubscriptionAfterNotifyingItsClient() {
        at.topicRule("stocks.us.*", count(SlowConsumerPolicy.DELETE, 10));
        String queue = at.subscription(at.client, "stocks.us.*");
        String other = at.subscription(at.client, "stocks.eu.*");
        boolean[] thereWhenTold = new boolean[1];
        TestConsumer consumer = at.closingConsumer(at.client, queue, 5);
        Runnable obeys = consumer.onTooSlow;
        consumer.onTooSlow = () -> {
            thereWhenTold[0] =
                    at.broker.engine.context(0).queues().all().stream().anyMatch(each -> each.name().equals(queue));
            obeys.run();
        };
        TestConsumer elsewhere = at.closingConsumer(at.client, other, 5);
        at.publish("amq.topic", "stocks.us.ibm", 20);
        at.publish("amq.topic", "stocks.eu.sap", 20);
        at.periods(2);
        assertThat(consumer.tooSlow).isNotNull();
        assertThat(thereWhenTold[0]).isTrue();
        assertThat(at.exists(queue)).isFalse();
        assertThat(elsewhere.tooSlow).as("no setting matches its topic").isNull();
        acceptsAtOnce(elsewhere);
        at.client.does(() -> acceptAll(elsewhere));
        at.client.<Long>asks(reply -> at.client.client.topology().deleteQueue(other, false, false, reply)).result();
        assertThat(at.broker.counters().messageBytes()).isZero();
        assertThat(at.broker.counters().queues()).isZero();
    }

    @Test
    void shouldKeepADurableSubscriptionByDefault() {
        at.topicRule("stocks.#", count(SlowConsumerPolicy.DELETE, 10));
        at.client.declaresDurable("s", Map.of());
        at.bind("s", "stocks.*");
        TestConsumer consumer = at.closingConsumer(at.client, "s", 5);
        at.publish("amq.topic", "stocks.ibm", 20);
        at.periods(2);
        assertThat(consumer.tooSlow).isNotNull();
        assertThat(at.client.depth("s")).isEqualTo(20);

        at.topicRule("stocks.#", deletingDurable(count(SlowConsumerPolicy.DELETE, 10)));
        TestConsumer again = at.closingConsumer(at.client, "s", 5);
        at.period();
        assertThat(again.tooSlow).as("no action on a new consumer").isNull();
        at.period();
        assertThat(again.tooSlow).isNotNull();
        assertThat(at.exists("s")).isFalse();
    }

    @Test
    void shouldApplyThePolicyToAnOfflineDurableSubscription() {
        at.topicRule("stocks.#", count(SlowConsumerPolicy.DELETE, 10));
        at.client.declaresDurable("s", Map.of());
        at.bind("s", "stocks.*");
        at.publish("amq.topic", "stocks.ibm", 11);
        at.periods(2);
        assertThat(at.exists("s")).isTrue();
        assertThat(at.broker.counters().get(Counter.SLOW_CONSUMERS_FOUND)).isEqualTo(1);

        at.topicRule("stocks.#", deletingDurable(count(SlowConsumerPolicy.DELETE, 10)));
        at.periods(2);
        assertThat(at.exists("s")).isFalse();
        assertThat(at.broker.counters().get(Counter.SLOW_CONSUMERS)).isZero();
    }

    @Test
    void shouldIgnoreAnOrdinaryQueueWithoutConsumers() {
        at.queueWith(count(SlowConsumerPolicy.DELETE, 1));
        at.publish("q", 100);
        at.periods(3);
        assertThat(at.broker.counters().get(Counter.SLOW_CONSUMERS_FOUND)).isZero();
        assertThat(at.client.depth("q")).isEqualTo(100);
    }

    @Test
    void shouldDeleteASharedSubscriptionOnlyWithTheLastOfItsConsumers() {
        at.topicRule("t", count(SlowConsumerPolicy.DELETE, 10));
        String queue = at.client.<QueueStatus>asks(reply -> at.client.client.topology().declareQueue(
                new QueueSpec("shared", false, false, false, Map.of("x-expires", 60_000)), reply)).result().name();
        at.bind(queue, "t");
        TestConsumer slow = at.closingConsumer(at.client, queue, 12);
        at.publish("amq.topic", "t", 12);
        TestConsumer fast = at.closingConsumer(at.client, queue, 1);
        acceptsAtOnce(fast);
        at.periods(2);
        assertThat(slow.tooSlow).isNotNull();
        assertThat(fast.tooSlow).isNull();
        assertThat(at.exists(queue)).isTrue();
    }

    @Test
    void shouldCycleAtTheThresholds() {
        at.topicRule("t", count(SlowConsumerPolicy.CYCLE, 10));
        String queue = at.subscription(at.client, "t");
        at.publish("amq.topic", "t", 25);
        assertThat(at.client.depth(queue)).isEqualTo(10);
        TestConsumer consumer = at.client.consumes(queue, 100);
        assertThat(consumer.texts()).startsWith("m15").endsWith("m24");
        assertThat(at.broker.counters().get(Counter.DROPPED_BY_POLICY)).isEqualTo(15);
    }

    @Test
    void shouldLogCycleDropsPeriodically() {
        at.topicRule("t", count(SlowConsumerPolicy.CYCLE, 10));
        String queue = at.subscription(at.client, "t");
        try (LogCapture log = new LogCapture()) {
            at.publish("amq.topic", "t", 25);
            for (int i = 0; i < 4; i++) {
                at.period();
            }
            assertThat(log.messages(Level.WARN)).singleElement().asString()
                    .contains(queue, "Dropped oldest messages", ": 15 messages,")
                    .contains("needs capacity for 15 more messages");
        }
    }

    @Test
    void shouldLogADisconnectAndItsBacklogAsOneEpisode() {
        at.topicRule("t", count(SlowConsumerPolicy.DELETE, 10));
        at.client.declaresDurable("s", Map.of());
        at.bind("s", "t");
        TestConsumer consumer = at.closingConsumer(at.client, "s", 5);
        at.publish("amq.topic", "t", 20);
        try (LogCapture log = new LogCapture()) {
            at.periods(2);
            assertThat(consumer.tooSlow).isNotNull();
            at.periods(5);
            at.publish("amq.topic", "t", 20);
            at.periods(5);
            assertThat(log.messages(Level.WARN)).singleElement().asString()
                    .contains("consumer disconnected, subscription kept because delete-persistent is not set");
            assertThat(at.broker.counters().get(Counter.SLOW_CONSUMERS_FOUND)).isEqualTo(1);
            assertThat(at.broker.counters().get(Counter.SLOW_CONSUMERS)).as("no consumer has attached").isEqualTo(1);
            assertThat(log.messages(Level.INFO)).hasSize(1);

            acceptsAtOnce(at.closingConsumer(at.client, "s", 5));
            assertThat(log.messages(Level.INFO)).hasSize(2).last().asString()
                    .contains("Slow consumer cleared: offline subscription")
                    .endsWith("a consumer attached");
        }
        assertThat(at.broker.counters().get(Counter.SLOW_CONSUMERS)).isZero();
    }

    @Test
    void shouldLogAnAbandonedSubscriptionAsANewEpisode() {
        at.topicRule("t", count(SlowConsumerPolicy.NOTIFY, 10));
        at.client.declaresDurable("s", Map.of());
        at.bind("s", "t");
        TestConsumer consumer = at.closingConsumer(at.client, "s", 5);
        at.publish("amq.topic", "t", 20);
        at.periods(2);
        at.client.<Void>asks(consumer.port::cancel).result();
        assertThat(at.broker.counters().get(Counter.SLOW_CONSUMERS)).isZero();
        at.periods(2);
        assertThat(at.broker.counters().get(Counter.SLOW_CONSUMERS_FOUND)).isEqualTo(2);
        assertThat(at.broker.counters().get(Counter.SLOW_CONSUMERS)).isEqualTo(1);
    }

    @Test
    void shouldEndTheEpisodeWhenADisconnectLeavesASmallBacklog() {
        at.topicRule("t", rule(SlowConsumerPolicy.DELETE, NONE, NONE, NONE, 10));
        at.client.declaresDurable("s", Map.of());
        at.bind("s", "t");
        TestConsumer consumer = at.closingConsumer(at.client, "s", 5);
        at.publish("amq.topic", "t", 20);
        at.periods(2);
        assertThat(consumer.tooSlow).as("detected by the rate threshold").isNotNull();
        assertThat(at.broker.counters().get(Counter.SLOW_CONSUMERS)).isZero();
        at.periods(3);
        assertThat(at.broker.counters().get(Counter.SLOW_CONSUMERS_FOUND)).isEqualTo(1);
    }

    private TestConsumer pullingConsumer(String queue, boolean noLocal) {
        TestConsumer consumer = new TestConsumer(at.client);
        consumer.onTooSlow = () -> {};
        acceptsAtOnce(consumer);
        return at.client.subscribes(
                new ConsumerSpec(
                        queue, "tag", false, false, noLocal, 0, ConsumerSpec.CreditMode.LIMIT, 0, false, null,
                        Map.of()),
                consumer);
    }

    @ParameterizedTest
    @CsvSource({"NONE, 0, false", "NONE, 1, false", "NONE, 1, true", "REQUESTED, 1, false"})
    void shouldJudgeOnlyASubscriptionByItsBacklog(PauseReason pause, int credit, boolean noLocal) {
        at.queueRule("#", count(SlowConsumerPolicy.DELETE, 50));
        at.client.declares("work", Map.of(QueueSpec.SUBSCRIPTION_TOPIC, "jobs", QueueSpec.ANYCAST, true));
        TestConsumer worker = pullingConsumer("work", noLocal);
        TestConsumer subscriber = pullingConsumer(at.subscription(at.client, "t"), noLocal);
        at.publish("work", 60);
        at.publish("amq.topic", "t", 60);
        for (int period = 0; period < 3; period++) {
            for (TestConsumer consumer : new TestConsumer[] {worker, subscriber}) {
                at.client.does(() -> {
                    consumer.port.limit(credit);
                    consumer.port.pause(pause);
                });
            }
            at.period();
        }
        assertThat(subscriber.tooSlow).isNotNull();
        assertThat(worker.tooSlow).isNull();
    }

    @Test
    void shouldKeepASubscriberThatCatchesUpOneMessageAtATime() {
        at.topicRule("t", count(SlowConsumerPolicy.DELETE, 50));
        TestConsumer subscriber = pullingConsumer(at.subscription(at.client, "t"), false);
        at.publish("amq.topic", "t", 100);
        for (int pulled = 1; pulled <= 100; pulled++) {
            int limit = pulled;
            at.client.does(() -> subscriber.port.limit(limit));
            at.periods(pulled % 10 == 0 ? 1 : 0);
        }
        assertThat(subscriber.tooSlow).isNull();
    }

    @Test
    @ExceedsLimit("Slow consumer detected")
    void shouldLimitTheLinesAboutManySlowSubscriptions() {
        at.topicRule("t", count(SlowConsumerPolicy.CYCLE, 1));
        IntStream.range(0, 30).forEach(_ -> at.subscription(at.client, "t"));
        try (LogCapture log = new LogCapture()) {
            at.publish("amq.topic", "t", 3);
            IntStream.range(0, 4).forEach(_ -> at.period());

            assertThat(log.messages(Level.WARN)).hasSize(10).allMatch(line -> line.contains("Dropped oldest messages"));
        }
        at.client.broker.assertBystanderProceeds();
    }
}
