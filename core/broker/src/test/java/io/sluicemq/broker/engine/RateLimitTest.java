package io.sluicemq.broker.engine;

import static io.sluicemq.broker.engine.TestBroker.message;
import static io.sluicemq.broker.settings.AddressConfigKeys.MAX_DISPATCH_RATE;
import static io.sluicemq.broker.settings.AddressConfigKeys.MAX_PUBLISH_BYTE_RATE;
import static io.sluicemq.broker.settings.AddressConfigKeys.MAX_PUBLISH_RATE;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.auth.UserAccess;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.base.Quota;
import io.sluicemq.base.RateLimiter;
import io.sluicemq.broker.engine.TestBroker.RecordingCallback;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.engine.TestBroker.TestConsumer;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.broker.settings.SlowConsumerPolicy;
import io.sluicemq.broker.settings.config.VirtualHostQuotas;
import io.sluicemq.testkit.ExceedsLimit;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** At 10 messages per second, two messages pass at once, and then one every 100 ms. */
class RateLimitTest {
    private static final RateLimiter.Rate TEN = new RateLimiter.Rate(10, Quota.UNLIMITED);

    private final JournaledTestBroker broker = JournaledTestBroker.fresh(2);
    private final UserPrincipal user = UserPrincipal.named("ann", UserAccess.ALL);
    private final TestClient client = broker.connect(0, user);
    private final TestClient second = broker.connect(1, user);

    RateLimitTest() {
        client.declares("q", Map.of());
        client.declares("free", Map.of());
        client.<Void>asks(
                reply -> client.client.topology().bind(new BindingSpec("amq.topic", "q", false, "#", Map.of()), reply))
                .result();
    }

    private void configure(AddressRule... rules) {
        var _ = broker.engine.addressSettings(new AddressSettings(List.of(rules)));
        broker.settle();
    }

    private void limit(String subject) {
        switch (subject) {
            case "user" -> user.usage().publishRate().setRate(TEN);
            case "host" -> broker.engine.hostLimits(
                    Map.of("/", new VirtualHostQuotas(Quota.UNLIMITED, Quota.UNLIMITED, Quota.UNLIMITED, TEN)));
            default -> configure(AddressRule.of(subject).with(MAX_PUBLISH_RATE, 10L));
        }
    }

    private static void send(TestClient sender, int count, String text) {
        IntStream.range(0, count).forEach(_ -> sender.publishes(message("amq.topic", "news", text)));
    }

    private RecordingCallback<Void> commit(int count) {
        return client.asks(reply -> {
            BrokerSession.Transaction transaction = client.client.beginTransaction();
            IntStream.range(0, count).forEach(_ -> transaction.publish(message("", "q", "m")));
            transaction.commit(reply);
        });
    }

    @ParameterizedTest
    @ValueSource(strings = {"q", "news", "amq.topic", "user", "host"})
    void shouldShareTheRateAmongProducersOnAllLoops(String subject) {
        limit(subject);
        send(client, 20, "a");
        send(second, 20, "b");
        broker.advanceMillis(1000);

        assertThat(String.join("", client.consumes("q", 0).texts())).isEqualTo("aa" + "ab".repeat(5));
        assertThat(broker.counters().get(Counter.RATE_LIMITED_PRODUCERS)).isEqualTo(2);
    }

    @Test
    void shouldLimitBytesAndAdmitAMessageOfAnySize() {
        configure(AddressRule.of("q").with(MAX_PUBLISH_BYTE_RATE, 1000L));
        send(client, 3, "x".repeat(2000));
        broker.advanceMillis(1895);
        assertThat(client.depth("q")).isOne();
        broker.advanceMillis(5);
        assertThat(client.depth("q")).isEqualTo(2);
    }

    @Test
    void shouldNotSpendTheRateOfTheUserWhileWaitingForAnAddress() {
        limit("user");
        configure(AddressRule.of("q").with(MAX_PUBLISH_RATE, 1L));
        send(client, 20, "a");

        client.publishesConfirmed(message("", "free", "m")).result();
    }

    @ParameterizedTest
    @ValueSource(strings = {"q", "news"})
    void shouldApplyAChangeToWaitingProducers(String address) {
        limit(address);
        send(client, 50, "a");
        configure(AddressRule.of(address).with(MAX_PUBLISH_RATE, 100L));
        assertThat(client.depth("q")).isEqualTo(2 + 11);

        configure();
        assertThat(client.depth("q")).isEqualTo(50);
        assertThat(broker.counters().get(Counter.RATE_LIMITED_PRODUCERS)).isZero();
    }

    @Test
    void shouldCountACommitUnlessItIsCancelled() {
        limit("q");
        commit(11).result();
        RecordingCallback<Void> cancelled = commit(1000);
        client.closes();
        assertThat(cancelled.error()).isNotNull();

        send(second, 1, "b");
        broker.advanceMillis(995);
        assertThat(second.depth("q")).isEqualTo(11);
        broker.advanceMillis(5);
        assertThat(second.depth("q")).isEqualTo(12);
    }

    @Test
    void shouldWithholdCreditWhileMessagesWait() {
        limit("q");
        TestCreditLink link = new TestCreditLink(client, "", "q");
        assertThat(link.asks(1000, 300)).isEqualTo(5);
        IntStream.range(0, 3).forEach(_ -> link.sends(message("", "q", "m")));
        assertThat(link.asks(1000, 300)).isZero();

        broker.advanceMillis(100);
        assertThat(link.credit).isEqualTo(5);
        link.check();
    }

    @Test
    void shouldAdmitACallBeforeItTimesOutAndThenWithholdCredit() {
        limit("q");
        client.requestsTimeOut = true;
        client.does(() -> client.client.producers().deferBlockedPublishes(Duration.ofSeconds(1)));
        commit(40).result();
        RecordingCallback<Void> call = commit(1);
        broker.advanceMillis(1000);
        call.result();

        TestCreditLink link = new TestCreditLink(client, "", "q");
        link.asks(1, 300);
        broker.advanceMillis(2995);
        assertThat(link.credit).isZero();
        broker.advanceMillis(5);
        assertThat(link.credit).isOne();
    }

    @Test
    void shouldShareTheDispatchRateAmongConsumers() {
        configure(AddressRule.of("q").with(MAX_DISPATCH_RATE, 10L));
        List<TestConsumer> consumers = List.of(client.consumes("q", 0), second.consumes("q", 0));
        send(client, 30, "a");
        broker.advanceMillis(1000);
        assertThat(consumers).allMatch(each -> each.deliveries.size() == 6);
        ConsumerSpec browser = new ConsumerSpec("q", "b", true, false, false, 0, false, 0, Map.of()).browsing();
        assertThat(client.consumes(browser).deliveries).hasSize(18);

        configure();
        assertThat(client.depth("q")).isZero();
        assertThat(broker.queue("q").limitingDispatchRate()).isZero();
    }

    @Test
    void shouldDelayAGetAndADrainInsteadOfReportingAnEmptyQueue() {
        configure(AddressRule.of("q").with(MAX_DISPATCH_RATE, 1L));
        send(client, 5, "a");
        client.gets("q");
        RecordingCallback<Delivery> get = client.asks(reply -> client.client.consumers().get("q", false, reply));
        assertThat(get.done).isFalse();
        broker.advanceMillis(1000);
        assertThat(get.result()).isNotNull();

        TestConsumer consumer = client.consumes(
                new ConsumerSpec("q", "c", false, false, false, 0, ConsumerSpec.CreditMode.LIMIT, 0, false, null,
                        Map.of()));
        client.does(() -> consumer.port.limit(1000));
        RecordingCallback<Void> drain = client.asks(consumer.port::drain);
        assertThat(drain.done).isFalse();
        broker.advanceMillis(1000);
        drain.result();
        assertThat(consumer.deliveries).hasSize(1);
    }

    @Test
    void shouldNotBlameAConsumerForTheBacklogOfADispatchRate() {
        configure(AddressRule.of("q").with(MAX_DISPATCH_RATE, 1L)
                .withSlowConsumer(SlowConsumerTestBroker.count(SlowConsumerPolicy.DELETE, 5)));
        TestConsumer consumer = client.consumes("q", 20);
        send(client, 60, "a");
        broker.loops.advance(3 * SlowConsumerTestBroker.PERIOD);
        assertThat(consumer.tooSlow).isNull();

        broker.loops.advance(4 * SlowConsumerTestBroker.PERIOD);
        assertThat(consumer.tooSlow).as("with a full prefetch").isNotNull();
    }

    @Tag("full")
    @Test
    @ExceedsLimit("Rate limits of the topics")
    void shouldShareTheRateOfThePatternAmongTooManyBusyTopics() {
        limit("t.*");
        int tracked = 16_384;
        client.does(() -> IntStream.range(0, tracked + 100)
                .forEach(i -> client.producers().publish(message("amq.topic", "t." + i, ""), null)));

        assertThat(second.depth("q")).isBetween((long) tracked, tracked + 10L);
        broker.assertBystanderProceeds();
    }
}
