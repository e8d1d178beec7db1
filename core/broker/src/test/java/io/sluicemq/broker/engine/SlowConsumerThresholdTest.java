package io.sluicemq.broker.engine;

import static io.sluicemq.broker.engine.SlowConsumerTestBroker.NONE;
import static io.sluicemq.broker.engine.SlowConsumerTestBroker.PERIOD;
import static io.sluicemq.broker.engine.SlowConsumerTestBroker.accept;
import static io.sluicemq.broker.engine.SlowConsumerTestBroker.acceptAll;
import static io.sluicemq.broker.engine.SlowConsumerTestBroker.acceptsAtOnce;
import static io.sluicemq.broker.engine.SlowConsumerTestBroker.count;
import static io.sluicemq.broker.engine.SlowConsumerTestBroker.rule;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.admin.AddressView;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.consumer.ConsumerTarget.DisconnectScope;
import io.sluicemq.broker.engine.TestBroker.TestConsumer;
import io.sluicemq.broker.observe.metrics.BrokerCounters;
import io.sluicemq.broker.settings.SlowConsumerPolicy;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Slow-consumer thresholds and the allowance for catching up. */
class SlowConsumerThresholdTest {

    private final SlowConsumerTestBroker at = new SlowConsumerTestBroker();

    @Test
    void shouldDisconnectAConsumerThatStaysAboveTheThreshold() {
        TestConsumer consumer = at.consumerWith(count(SlowConsumerPolicy.DELETE, 10), 5);
        at.publish("q", 11);

        at.period();
        assertThat(consumer.tooSlow).as("subscribed for less than one period").isNull();
        at.period();

        assertThat(consumer.tooSlow).isEqualTo(DisconnectScope.CHANNEL);
        assertThat(at.exists("q")).as("the queue is not a subscription").isTrue();
        assertThat(at.client.depth("q")).isEqualTo(11);
        BrokerCounters counters = at.broker.counters();
        assertThat(counters.get(Counter.CONSUMERS_DISCONNECTED)).isEqualTo(1);
        assertThat(counters.get(Counter.SLOW_CONSUMERS_FOUND)).isEqualTo(1);
        assertThat(counters.get(Counter.SLOW_CONSUMERS)).isZero();
    }

    @Test
    void shouldNotFlagAConsumerExactlyAtTheThreshold() {
        TestConsumer consumer = at.consumerWith(count(SlowConsumerPolicy.DELETE, 10), 5);
        at.publish("q", 10);

        at.periods(10);

        assertThat(consumer.tooSlow).isNull();
        at.publish("q", 1);
        at.periods(2);
        assertThat(consumer.tooSlow).isNotNull();
    }

    @Test
    void shouldCountBytesAsAddressesDo() {
        long size = TestBroker.message("", "q", "m0").sizeBytes();
        TestConsumer consumer = at.consumerWith(rule(SlowConsumerPolicy.DELETE, 10 * size, NONE, NONE, NONE), 3);
        at.publish("q", 10);
        at.periods(3);
        assertThat(consumer.tooSlow).isNull();

        at.publish("q", 1);
        at.periods(2);
        assertThat(consumer.tooSlow).isNotNull();
    }

    @Test
    void shouldMeasureTheRealAgeOfTheOldestMessage() {
        TestConsumer consumer = at.consumerWith(rule(SlowConsumerPolicy.DELETE, NONE, NONE, 60_000, NONE), 1);
        at.publish("q", 3);

        at.broker.loops.advance(TimeUnit.SECONDS.toNanos(60));
        assertThat(consumer.tooSlow).as("exactly one minute is within the threshold").isNull();
        at.period();
        assertThat(consumer.tooSlow).isNotNull();
    }

    @Test
    void shouldFindTheOldestUnackedMessage() {
        at.queueWith(rule(SlowConsumerPolicy.DELETE, NONE, NONE, 20_000, NONE));
        TestConsumer slow = at.closingConsumer(at.client, "q", 1);
        at.publish("q", 1);
        TestConsumer fast = at.closingConsumer(at.client, "q", 1);
        acceptsAtOnce(fast);

        for (int i = 0; i < 8; i++) {
            at.publish("q", 5);
            at.period();
        }

        assertThat(slow.tooSlow).isNotNull();
        assertThat(fast.tooSlow).isNull();
    }

    @Test
    void shouldNotFlagAConsumerThatRecoversBeforeTheCheck() {
        TestConsumer consumer = at.consumerWith(count(SlowConsumerPolicy.DELETE, 10), 100);
        at.publish("q", 50);
        at.period();
        for (int i = 0; i < 5; i++) {
            at.broker.loops.advance(PERIOD / 2);
            at.client.does(() -> acceptAll(consumer));
            at.publish("q", 50);
            at.broker.loops.advance(PERIOD / 2);
        }
        assertThat(consumer.tooSlow).isNull();
    }

    @Test
    void shouldNotFlagAConsumerThatIsCatchingUp() {
        at.queueWith(count(SlowConsumerPolicy.DELETE, 10));
        at.publish("q", 1_000);
        TestConsumer consumer = at.closingConsumer(at.client, "q", 200);
        for (int i = 0; i < 8; i++) {
            at.period();
            at.client.does(() -> acceptAll(consumer));
        }
        assertThat(consumer.tooSlow).isNull();
    }

    @Test
    void shouldFlagAConsumerThatCatchesUpTooSlowly() {
        at.queueWith(count(SlowConsumerPolicy.DELETE, 10));
        at.publish("q", 1_000);
        TestConsumer consumer = at.closingConsumer(at.client, "q", 1);
        for (int i = 0; i < 2; i++) {
            at.client.does(() -> acceptAll(consumer));
            at.period();
        }
        assertThat(consumer.tooSlow).isNotNull();
    }

    @Test
    void shouldFlagABusyConsumerBelowTheMinimumRate() {
        TestConsumer consumer = at.consumerWith(rule(SlowConsumerPolicy.NOTIFY, NONE, NONE, NONE, 10), 1);
        consumer.onDelivery = (each, delivery) -> at.client.loop.schedule(
                TimeUnit.MILLISECONDS.toNanos(200), () -> accept(each, delivery));
        at.publish("q", 500);
        at.period();
        assertThat(at.broker.counters().get(Counter.SLOW_CONSUMERS)).isZero();
        at.period();
        assertThat(at.broker.counters().get(Counter.SLOW_CONSUMERS)).isEqualTo(1);
        assertThat(consumer.tooSlow).isNull();
        at.periods(30);
        BrokerCounters counters = at.broker.counters();
        assertThat(counters.get(Counter.SLOW_CONSUMERS)).as("no backlog remains").isZero();
        assertThat(counters.get(Counter.SLOW_CONSUMERS_FOUND)).as("one episode").isEqualTo(1);
    }

    @Test
    void shouldAcceptExactlyTheMinimumRate() {
        TestConsumer consumer = at.consumerWith(rule(SlowConsumerPolicy.NOTIFY, NONE, NONE, NONE, 10), 1);
        consumer.onDelivery = (each, delivery) -> at.client.loop.schedule(
                TimeUnit.MILLISECONDS.toNanos(100), () -> accept(each, delivery));
        at.publish("q", 500);
        at.periods(9);
        assertThat(at.broker.counters().get(Counter.SLOW_CONSUMERS_FOUND)).isZero();
    }

    @Test
    void shouldReportConsumerLag() {
        long size = TestBroker.message("", "q", "m0").sizeBytes();
        TestConsumer consumer = at.consumerWith(rule(SlowConsumerPolicy.NOTIFY, 1_000_000, 100, 60_000, 1), 5);
        at.publish("q", 10);
        at.period();
        at.client.does(() -> acceptAll(consumer));
        at.broker.loops.advance(TimeUnit.SECONDS.toNanos(2));
        AddressView.ConsumerUsage sampled = at.firstConsumer("q");
        assertThat(sampled.lag().messages()).isEqualTo(5);
        assertThat(sampled.lag().bytes()).isEqualTo(5 * size);
        assertThat(sampled.lag().oldestMillis()).isBetween(7_000L, 7_500L);
        assertThat(sampled.lag().perSecond()).isBetween(2.0, 2.5);
        assertThat(sampled.slowMillis()).isNegative();
    }
}
