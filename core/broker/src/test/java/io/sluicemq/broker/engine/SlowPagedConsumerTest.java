package io.sluicemq.broker.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.consumer.ConsumerTarget.DisconnectScope;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.engine.TestBroker.TestConsumer;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.broker.settings.SlowConsumerPolicy;
import io.sluicemq.broker.settings.SlowConsumerSettings;
import io.sluicemq.broker.settings.SlowConsumerTopicRules;
import io.sluicemq.broker.settings.SlowConsumerTopicRules.TopicRule;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Slow consumers of paged queues. */
class SlowPagedConsumerTest {

    private static final long NONE = SlowConsumerSettings.NONE;
    private static final long PERIOD = TimeUnit.SECONDS.toNanos(5);

    private JournaledTestBroker broker =
            JournaledTestBroker.open(new JournaledTestBroker.Setup(2).withMemory(128 << 10));
    private TestClient client = broker.connect(0);

    private void rules(AddressSettings settings) {
        broker.engine.addressSettings(settings);
        broker.settle();
    }

    private static SlowConsumerSettings rule(SlowConsumerPolicy policy, long messages, long ageMillis, long rate) {
        return new SlowConsumerSettings(NONE, messages, ageMillis, rate, PERIOD, policy, true, DisconnectScope.CHANNEL);
    }

    private void publish(String exchange, String key, int count) {
        client.does(() -> {
            for (int i = 0; i < count; i++) {
                client.client.producers().publish(TestBroker.message(exchange, key, "m" + i, true, 0, Message.NO_TTL),
                        null);
            }
        });
    }

    private void advance(long nanos) {
        broker.loops.advance(nanos);
        broker.settle();
    }

    /** ARTEMIS-913: detected within two periods although most of the queue is paged. */
    @Test
    void shouldFlagASlowConsumerOfAPagedQueue() {
        rules(new AddressSettings(
                List.of(AddressRule.of("q").withSlowConsumer(rule(SlowConsumerPolicy.NOTIFY, NONE, NONE, 10)))));
        client.declaresDurable("q", Map.of());
        publish("", "q", 3_000);
        assertThat(broker.queue("q").gauges().residentMessages()).isLessThan(1_000);
        TestConsumer consumer = client.consumes("q", 5);
        for (int second = 0; second < 10; second++) {
            client.does(() -> {
                consumer.deliveries.removeFirst().settle(Outcome.ACCEPTED);
            });
            advance(PERIOD / 5);
        }
        assertThat(broker.counters().get(Counter.SLOW_CONSUMERS)).isEqualTo(1);
    }

    @Test
    void shouldKnowTheAgeOfARecoveredMessage() {
        SlowConsumerTopicRules topics =
                new SlowConsumerTopicRules(
                        List.of(new TopicRule("t", rule(SlowConsumerPolicy.DELETE, NONE, 60_000, NONE))));
        client.declaresDurable("s", Map.of());
        client.<Void>asks(reply -> client.client.topology().bind(
                new BindingSpec("amq.topic", "s", false, "t", Map.of()), reply)).result();
        publish("amq.topic", "t", 3);
        advance(TimeUnit.SECONDS.toNanos(40));
        broker = broker.crashAndReopen();
        client = broker.connect(0);
        rules(new AddressSettings(List.of(), topics));
        assertThat(broker.counters().queues()).isEqualTo(1);
        for (int i = 0; i < 3; i++) {
            advance(PERIOD);
        }
        assertThat(broker.counters().queues()).as("after less than a minute").isEqualTo(1);
        for (int i = 0; i < 5; i++) {
            advance(PERIOD);
        }
        assertThat(broker.counters().queues()).as("after more than a minute and two checks").isZero();
        assertThat(broker.counters().get(Counter.SLOW_CONSUMERS_FOUND)).isEqualTo(1);
    }

    /** The cached head of one priority survives a read for another. */
    @Test
    void shouldKnowTheOldestAgeAcrossPagedPriorities() {
        SlowConsumerTopicRules topics =
                new SlowConsumerTopicRules(
                        List.of(new TopicRule("t", rule(SlowConsumerPolicy.DELETE, NONE, 60_000, NONE))));
        client.declaresDurable("s", Map.of("x-max-priority", 5));
        client.<Void>asks(reply -> client.client.topology().bind(
                new BindingSpec("amq.topic", "s", false, "t", Map.of()), reply)).result();
        for (int priority : new int[] {2, 0, 5}) {
            client.publishesConfirmed(TestBroker.message(
                    "amq.topic", "t", "of " + priority, true, priority, Message.NO_TTL)).result();
            advance(TimeUnit.SECONDS.toNanos(15));
        }
        broker = broker.crashAndReopen();
        client = broker.connect(0);
        rules(new AddressSettings(List.of(), topics));
        for (int i = 0; i < 3; i++) {
            advance(PERIOD);
        }
        assertThat(broker.counters().queues()).as("after a minute").isEqualTo(1);
        advance(PERIOD);
        advance(PERIOD);
        assertThat(broker.counters().queues()).as("after more than a minute and two checks").isZero();
    }
}
