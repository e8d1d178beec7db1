package io.sluicemq.broker.engine;

import static io.sluicemq.broker.engine.SlowConsumerTestBroker.NONE;
import static io.sluicemq.broker.engine.SlowConsumerTestBroker.acceptAll;
import static io.sluicemq.broker.engine.SlowConsumerTestBroker.acceptsAtOnce;
import static io.sluicemq.broker.engine.SlowConsumerTestBroker.count;
import static io.sluicemq.broker.engine.SlowConsumerTestBroker.rule;
import static io.sluicemq.broker.settings.AddressConfigKeys.ADDRESS_FULL_POLICY;
import static io.sluicemq.broker.settings.AddressConfigKeys.BLOCK_TIMEOUT;
import static io.sluicemq.broker.settings.AddressConfigKeys.MAX_SIZE_MESSAGES;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.admin.AddressView;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.admin.LimitsView;
import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.broker.engine.TestBroker.RecordingCallback;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.engine.TestBroker.TestConsumer;
import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.broker.settings.SlowConsumerPolicy;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** The {@code flow} policy, which blocks producers while a consumer is slow. */
class SlowConsumerFlowTest {

    private final SlowConsumerTestBroker at = new SlowConsumerTestBroker();

    @Test
    void shouldBlockProducersUntilTheConsumerCatchesUp() {
        TestConsumer consumer = at.consumerWith(count(SlowConsumerPolicy.FLOW, 10), 5);
        at.publish("q", 20);
        at.periods(2);
        assertThat(at.broker.counters().get(Counter.SLOW_CONSUMERS)).isEqualTo(1);
        RecordingCallback<Void> held = at.publishesOne("q");
        assertThat(held.done).isFalse();
        assertThat(consumer.tooSlow).isNull();

        acceptsAtOnce(consumer);
        at.client.does(() -> acceptAll(consumer));
        assertThat(held.done).as("the publish resumes when capacity is freed").isTrue();
        at.period();
        assertThat(at.broker.counters().get(Counter.SLOW_CONSUMERS)).isZero();
        at.publish("q", 100);
        assertThat(at.broker.counters().parkedMessages()).isZero();
    }

    @Test
    void shouldUnblockWhenTheSlowConsumerLeaves() {
        TestConsumer consumer = at.consumerWith(count(SlowConsumerPolicy.FLOW, 10), 5);
        at.publish("q", 20);
        at.periods(2);
        RecordingCallback<Void> held = at.publishesOne("q");
        assertThat(held.done).isFalse();
        at.client.<Void>asks(consumer.port::cancel).result();
        assertThat(held.done).isTrue();
    }

    @Test
    void shouldUnblockWhenAnOfflineQueueStopsBeingASubscription() {
        at.queueRule("s", count(SlowConsumerPolicy.FLOW, 10));
        at.client.declaresDurable("s", Map.of());
        at.bind("s", "stocks.*");
        at.publish("amq.topic", "stocks.ibm", 20);
        at.periods(2);
        RecordingCallback<Void> held = at.publishesOne("s");
        assertThat(held.done).isFalse();
        at.client.<Void>asks(reply -> at.client.client.topology().unbind(
                new BindingSpec("amq.topic", "s", false, "stocks.*", Map.of()), reply)).result();
        at.period();
        assertThat(held.done).isTrue();
        assertThat(at.broker.counters().get(Counter.SLOW_CONSUMERS)).isZero();
    }

    @Test
    void shouldUnblockWhenTheSettingsAreRemoved() {
        at.consumerWith(count(SlowConsumerPolicy.FLOW, 10), 5);
        at.publish("q", 20);
        at.periods(2);
        RecordingCallback<Void> held = at.publishesOne("q");
        assertThat(held.done).isFalse();
        at.rules(new AddressSettings(List.of()));
        assertThat(held.done).isTrue();
    }

    @Test
    void shouldNotRejectAMessageLargerThanTheThreshold() {
        TestConsumer consumer = at.consumerWith(rule(SlowConsumerPolicy.FLOW, 2_000, NONE, NONE, NONE), 5);
        at.publish("q", 20);
        at.periods(2);
        assertThat(at.broker.counters().get(Counter.SLOW_CONSUMERS)).isEqualTo(1);
        RecordingCallback<Void> held = at.publisher.publishesConfirmed(
                TestBroker.message("", "q", "x".repeat(3_000)));
        assertThat(held.error).isNull();
        assertThat(held.done).isFalse();
        acceptsAtOnce(consumer);
        at.client.does(() -> acceptAll(consumer));
        at.period();
        assertThat(held.done).isTrue();
        assertThat(held.error).isNull();
    }

    @Test
    void shouldReportTheBlockingConsumerAndStartTime() {
        TestConsumer consumer = at.consumerWith(count(SlowConsumerPolicy.FLOW, 10), 5);
        at.publish("q", 20);
        at.periods(2);
        RecordingCallback<Void> held = at.publishesOne("q");
        AddressView state = at.state("q");
        assertThat(state.limits()).as("the address limits").isEqualTo(new LimitsView("page", -1, -1, -1));
        assertThat(state.blockedProducers()).singleElement().extracting(AddressView.BlockedProducer::limit).asString()
                .startsWith("consumer 'tag' of " + at.client.client + ", slow since ")
                .endsWith("Z with message-count 20 > 10 (policy flow)");
        acceptsAtOnce(consumer);
        at.client.does(() -> acceptAll(consumer));
        assertThat(held.done).isTrue();
    }

    @Test
    void shouldNameTheCauseInABlockTimeout() {
        at.rules(new AddressSettings(List.of(AddressRule.of("q")
                .with(MAX_SIZE_MESSAGES, 1_000L)
                .with(ADDRESS_FULL_POLICY, AddressFullPolicy.BLOCK)
                .with(BLOCK_TIMEOUT, Duration.ofSeconds(2))
                .withSlowConsumer(count(SlowConsumerPolicy.FLOW, 10)))));
        at.client.declares("q", Map.of());
        at.closingConsumer(at.client, "q", 5);
        at.publish("q", 20);
        at.periods(2);
        RecordingCallback<Void> held = at.publishesOne("q");
        at.period();
        assertThat(held.error()).isInstanceOfSatisfying(BrokerError.AddressFull.class, full -> assertThat(full.reason())
                .startsWith("producers are blocked by consumer 'tag' of ")
                .endsWith(
                        " with message-count 20 > 10 (policy flow), and no capacity was freed within the block-timeout of"
                                + " 2000 ms"));
    }

    @Test
    void shouldNameAnotherConsumerWhenTheFirstHasGone() {
        TestConsumer first = at.consumerWith(count(SlowConsumerPolicy.FLOW, 10), 20);
        at.publish("q", 20);
        TestClient other = at.broker.connect(1);
        other.consumes(new ConsumerSpec("q", "second", false, false, false, 20, false, 0, Map.of()));
        at.publish("q", 20);
        at.periods(2);
        at.publishesOne("q");
        at.client.<Void>asks(first.port::cancel).result();
        at.period();
        assertThat(at.state("q").blockedProducers()).singleElement().extracting(AddressView.BlockedProducer::limit)
                .asString()
                .startsWith("consumer 'second' of ");
    }

    @Test
    void shouldReportAnOfflineSubscriptionAsTheCause() {
        at.topicRule("t", count(SlowConsumerPolicy.FLOW, 10));
        at.client.declaresDurable("s", Map.of());
        at.bind("s", "t");
        at.publish("amq.topic", "t", 20);
        at.periods(2);
        at.publishesOne("s");
        assertThat(at.state("s").blockedProducers()).singleElement().extracting(AddressView.BlockedProducer::limit)
                .asString()
                .startsWith("a consumer to attach to the offline subscription, backlogged since ")
                .endsWith(" with message-count 20 > 10 (policy flow)");
    }
}
