package io.sluicemq.interop.slow;

import static io.sluicemq.testkit.BrokerAssertions.assertReaches;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.consumer.ConsumerTarget.DisconnectScope;
import io.sluicemq.broker.observe.metrics.BrokerCounters;
import io.sluicemq.broker.settings.SlowConsumerPolicy;
import io.sluicemq.harness.EmbeddedBroker;
import io.sluicemq.interop.lab.InteropFixture;
import io.sluicemq.interop.lab.Spec;
import io.sluicemq.interop.slow.TestTopicSubscriber.Mode;
import io.sluicemq.server.SlowConsumerOptions;
import io.sluicemq.testkit.TestDeadline;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.condition.DisabledIfSystemProperty;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Every slow consumer policy, for each client, acknowledgement mode and subscription type, together with a producer and
 * a fast subscriber of the same topic.
 */
@Execution(ExecutionMode.CONCURRENT)
@DisabledIfSystemProperty(named = "interop.uri", matches = ".+",
        disabledReason = "needs custom broker settings")
@Tag("extended")
class SlowConsumerMatrixTest {

    private static final int THRESHOLD = 10;
    private static final int RING = 3 * TopicMessageFeed.STEPS_AHEAD;
    private static final Duration PERIOD = Duration.ofMillis(100);

    private SlowConsumerInteropFixture fixture;
    private EmbeddedBroker broker;
    private InteropFixture lab;

    private static SlowConsumerOptions setting(SlowConsumerPolicy policy) {
        return SlowConsumerOptions.policy(policy).messageCount(THRESHOLD).checkPeriod(PERIOD);
    }

    @BeforeEach
    void start() {
        fixture = SlowConsumerInteropFixture.start(builder -> builder
                .topic("delete.channel.*", setting(SlowConsumerPolicy.DELETE))
                .topic("delete.consumer.*",
                        setting(SlowConsumerPolicy.DELETE).disconnectScope(DisconnectScope.CONSUMER))
                .topic("delete.persistent.*", setting(SlowConsumerPolicy.DELETE).deletePersistent(true))
                .topic("cycle.*",
                        SlowConsumerOptions.policy(SlowConsumerPolicy.CYCLE).messageCount(RING).checkPeriod(PERIOD))
                .topic("flow.*", setting(SlowConsumerPolicy.FLOW))
                .topic("notify.*", setting(SlowConsumerPolicy.NOTIFY)));
        broker = fixture.broker();
        lab = fixture.lab();
    }

    @AfterEach
    void stop() throws Exception {
        fixture.leave();
    }

    private static Stream<Arguments> matrix(DisconnectScope scope) {
        return Stream.of(ClientKind.values()).flatMap(client -> client.modes().stream().flatMap(mode -> Stream.of(false,
                true).map(durable -> Arguments.of(client, mode, durable, scope))));
    }

    static Stream<Arguments> all() {
        return matrix(DisconnectScope.CHANNEL);
    }

    /** The disconnect scope affects only one client. */
    static Stream<Arguments> scopes() {
        return Stream.concat(matrix(DisconnectScope.CHANNEL),
                matrix(DisconnectScope.CONSUMER).filter(each -> each.get()[0]
                        == ClientKind.RABBITMQ));
    }

    private TestTopicSubscriber subscribe(ClientKind client, String topic, Mode mode, boolean durable,
            DisconnectScope scope)
            throws Exception {
        TestTopicSubscriber subscriber = client.subscribe(lab, topic, mode, durable, scope);
        lab.closing(subscriber::close);
        return subscriber;
    }

    // ---- delete

    @ParameterizedTest(name = "{0} {1} durable={2} scope={3}")
    @MethodSource("scopes")
    @Spec({"0-9-1 channel.close 506", "1.0 §2.6.4", "1.0 §2.8.15", "1.0 §4.3", "RabbitMQ consumer_cancel_notify"})
    void shouldDisconnectOnlySlowSubscriber(ClientKind client, Mode mode, boolean durable, DisconnectScope scope)
            throws Exception {
        String topic = lab.name(scope == DisconnectScope.CHANNEL ? "delete.channel.t" : "delete.consumer.t");
        TopicMessageFeed feed = new TopicMessageFeed(lab, topic);
        TestTopicSubscriber slow = subscribe(client, topic, mode, durable, scope);
        feed.step(2);
        assertThat(slow.take(1)).containsExactly(0);
        assertThat(slow.hold(1)).containsExactly(1);

        feed.until("the consumer is disconnected", () -> broker.counters().get(Counter.CONSUMERS_DISCONNECTED) > 0);
        slow.shouldBeDisconnected();
        feed.step(100);

        BrokerCounters after = broker.counters();
        assertThat(after.get(Counter.CONSUMERS_DISCONNECTED)).isEqualTo(1);
        assertThat(after.get(Counter.SLOW_CONSUMERS_FOUND)).isPositive();
        if (durable) {
            InteropFixture.until("its deliveries are requeued", () -> broker.counters().unsettledMessages() == 0);
            slow.close();
            List<Integer> left = lab.drain(slow.queue()).stream().map(Integer::valueOf).toList();
            assertThat(left).containsExactlyElementsOf(numbers(left.getFirst(), feed.published()));
            assertThat(left.getFirst()).as("first message not consumed by %s %s", client, mode)
                    .isIn(firstLeft(client, mode, scope));
            slow.unsubscribe();
        } else {
            InteropFixture.until("its queue is deleted, and the memory of its messages free", () -> {
                BrokerCounters counters = broker.counters();
                return counters.queues() == 1 && counters.messageBytes() == 0;
            });
        }
    }

    /** Returns the possible first remaining messages after one was acknowledged and another received. */
    private static List<Integer> firstLeft(ClientKind client, Mode mode, DisconnectScope scope) {
        return switch (mode) {
            case AUTO -> List.of(2);
            case DUPS_OK -> List.of(0, 1, 2);
            // A message listener may hold one more message, which is acknowledged with the previous one.
            case CLIENT -> client == ClientKind.QPID_1_0 ? List.of(1, 2) : List.of(1);
            case INDIVIDUAL -> List.of(1);
            // The transaction can still commit only if the channel stays open.
            case TRANSACTED ->
                client == ClientKind.QPID_1_0 ? List.of(1, 2) : List.of(scope == DisconnectScope.CONSUMER ? 2 : 1);
        };
    }

    static Stream<Arguments> clients() {
        return Stream.of(ClientKind.values()).map(client -> Arguments.of(client, Mode.CLIENT));
    }

    @ParameterizedTest(name = "{0}")
    @MethodSource("clients")
    void shouldDeleteADurableSubscriptionWhereThatIsConfigured(ClientKind client, Mode mode) throws Exception {
        String topic = lab.name("delete.persistent.t");
        TopicMessageFeed feed = new TopicMessageFeed(lab, topic);
        TestTopicSubscriber slow = subscribe(client, topic, mode, true, DisconnectScope.CHANNEL);

        feed.step(1);
        // One of the clients pauses its session until the first receive, and a paused consumer is not slow.
        slow.take(1);
        feed.until("the consumer is disconnected", () -> broker.counters().get(Counter.CONSUMERS_DISCONNECTED) > 0);

        InteropFixture.until("its queue is deleted, and the memory of its messages free", () -> {
            BrokerCounters counters = broker.counters();
            return counters.queues() == 1 && counters.messageBytes() == 0;
        });
        slow.shouldBeDisconnected();
        feed.step(20);
    }

    // ---- cycle

    @ParameterizedTest(name = "{0} {1} durable={2}")
    @MethodSource("all")
    void shouldDeliverOnlyNewestMessagesWithCycle(ClientKind client, Mode mode, boolean durable) throws Exception {
        String topic = lab.name("cycle.t");
        TopicMessageFeed feed = new TopicMessageFeed(lab, topic);
        TestTopicSubscriber slow = subscribe(client, topic, mode, durable, DisconnectScope.CHANNEL);
        feed.step(1);
        assertThat(slow.take(1)).containsExactly(0);

        feed.step(149);

        InteropFixture.until("no more than the threshold is there", () -> {
            BrokerCounters counters = broker.counters();
            return counters.readyMessages() + counters.unsettledMessages() <= RING;
        });
        List<Integer> got = new ArrayList<>();
        do {
            got.addAll(slow.take(1));
        } while (got.getLast() < feed.published() - 1);
        assertThat(got).isSorted().doesNotHaveDuplicates().hasSizeBetween(RING - 1, RING)
                .endsWith(feed.published() - 2, feed.published() - 1);
        assertReaches(() -> broker.counters().get(Counter.DROPPED_BY_POLICY), feed.published() - 1 - got.size());
        assertReaches(() -> broker.counters().get(Counter.CONSUMERS_DISCONNECTED), 0);
        slow.shouldBeConnected();
        endSubscription(slow, durable);
    }

    private void endSubscription(TestTopicSubscriber slow, boolean durable) throws Exception {
        if (durable) {
            slow.close();
            lab.drain(slow.queue()); // consumed but not yet acknowledged
            slow.unsubscribe();
        }
    }

    // ---- flow

    @ParameterizedTest(name = "{0} {1} durable={2}")
    @MethodSource("all")
    @Spec("0-9-1 channel.flow")
    void shouldBlockProducerUntilSubscriberCatchesUp(ClientKind client, Mode mode, boolean durable) throws Exception {
        String topic = lab.name("flow.t");
        TopicMessageFeed feed = new TopicMessageFeed(lab, topic);
        TestTopicSubscriber slow = subscribe(client, topic, mode, durable, DisconnectScope.CHANNEL);
        feed.step(1);
        List<Integer> got = new ArrayList<>(slow.take(1));
        CompletableFuture<Void> flowing = feed.flow();
        lab.awaitParked(1);
        feed.stop();
        feed.shouldHaveArrived();
        assertThat(flowing).isNotDone();
        assertThat(broker.counters().get(Counter.SLOW_CONSUMERS)).isPositive();

        for (int left = feed.published() - got.size(); left > 0; left = feed.published() - got.size()) {
            got.addAll(slow.take(Math.min(left, TestTopicSubscriber.PREFETCH)));
        }
        flowing.get(TestDeadline.SECONDS, TimeUnit.SECONDS);
        if (got.size() < feed.published()) {
            got.addAll(slow.take(feed.published() - got.size()));
        }
        assertThat(got).containsExactlyElementsOf(numbers(0, feed.published()));
        feed.shouldHaveArrived();
        assertReaches(() -> broker.counters().get(Counter.CONSUMERS_DISCONNECTED), 0);
        slow.shouldBeConnected();
        endSubscription(slow, durable);
    }

    // ---- notify

    @ParameterizedTest(name = "{0} {1} durable={2}")
    @MethodSource("all")
    void shouldOnlyReportWithNotifyPolicy(ClientKind client, Mode mode, boolean durable) throws Exception {
        String topic = lab.name("notify.t");
        TopicMessageFeed feed = new TopicMessageFeed(lab, topic);
        TestTopicSubscriber slow = subscribe(client, topic, mode, durable, DisconnectScope.CHANNEL);
        feed.step(1);
        List<Integer> got = new ArrayList<>(slow.take(1));
        feed.until("the consumer is detected as slow", () -> broker.counters().get(Counter.SLOW_CONSUMERS_FOUND) > 0);
        assertReaches(() -> broker.counters().get(Counter.SLOW_CONSUMERS), 1);
        slow.shouldBeConnected();

        while (got.size() < feed.published()) {
            got.addAll(slow.take(Math.min(feed.published() - got.size(), TestTopicSubscriber.PREFETCH)));
        }
        assertThat(got).containsExactlyElementsOf(numbers(0, feed.published()));
        assertReaches(() -> broker.counters().get(Counter.CONSUMERS_DISCONNECTED), 0);
        slow.shouldBeConnected();
        endSubscription(slow, durable);
        InteropFixture.until("it is not slow any more", () -> broker.counters().get(Counter.SLOW_CONSUMERS) == 0);
    }

    private static List<Integer> numbers(int from, int to) {
        return IntStream.range(from, to).boxed().toList();
    }
}
