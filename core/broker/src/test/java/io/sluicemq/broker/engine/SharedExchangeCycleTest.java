package io.sluicemq.broker.engine;

import static io.sluicemq.broker.settings.AddressConfigKeys.ADDRESS_FULL_POLICY;
import static io.sluicemq.broker.settings.AddressConfigKeys.MAX_SIZE_MESSAGES;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.Callback;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.api.topology.TopologyOperations.ExchangeSpec;
import io.sluicemq.base.Jobs;
import io.sluicemq.base.TouchedEntries;
import io.sluicemq.base.WildcardPattern;
import io.sluicemq.base.resource.Holder;
import io.sluicemq.broker.engine.TestBroker.RecordingCallback;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.engine.TestBroker.TestFormat;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.routing.BindingFilter;
import io.sluicemq.broker.routing.Divert;
import io.sluicemq.broker.routing.RoutingRules;
import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Dead letters that wait for the full exchange "x", whose messages are in other queues than their targets. */
@Tag("full")
class SharedExchangeCycleTest {

    private static final int LIMIT = 10;
    private static final int DELAY_MILLIS = 50;
    private static final int OUTAGE_MILLIS = 600;
    /** Two limits, each with 64 uncharged messages and an excess of 64. */
    private static final int MAX_HELD = 2 * (LIMIT + 2 * 64);

    private final List<RecordingCallback<?>> confirms = new ArrayList<>();
    private List<Divert> diverts = List.of();
    private JournaledTestBroker broker;
    private TestClient client;

    private void start(String exchangeType, Map<String, Object> arguments, String... limitedAddresses) {
        JournaledTestBroker.Setup setup =
                new JournaledTestBroker.Setup(2).withMemory(1 << 20).withFilters(DeadLetterWaitTest.PrefixFilter::new);
        broker = JournaledTestBroker.open(setup.withAddressSettings(
                new AddressSettings(Stream.of(limitedAddresses).map(each -> AddressRule.of(each)
                        .with(MAX_SIZE_MESSAGES, (long) LIMIT).with(ADDRESS_FULL_POLICY, AddressFullPolicy.BLOCK))
                        .toList()).withRouting(new RoutingRules(diverts, List.of()))));
        client = broker.connect(0);
        ExchangeSpec exchange = new ExchangeSpec("x", exchangeType, true, false, false, arguments);
        client.<Void>asks(reply -> client.client.topology().declareExchange(exchange, reply)).result();
    }

    private static Map<String, Object> deadLettersTo(String exchange, String key, String strategy) {
        return new HashMap<>(Map.of(
                "x-dead-letter-exchange", exchange, "x-dead-letter-routing-key", key, "x-dead-letter-strategy",
                strategy));
    }

    private void declareBound(String queue, Map<String, Object> arguments) {
        client.declaresDurable(queue, arguments);
        bind(new BindingSpec("x", queue, false, queue, Map.of()));
    }

    private void bind(BindingSpec binding) {
        client.<Void>asks(reply -> client.client.topology().bind(binding, reply)).result();
    }

    /** A message that "work" rejects waits in "retry", and then returns through the exchange to "second". */
    private void declareSecondAttempt(String limit, String strategy) {
        start("direct", Map.of(), limit.equals("address") ? new String[] {"x", "retry"} : new String[] {"x"});
        Map<String, Object> retry = deadLettersTo("x", "second", strategy);
        retry.put("x-message-ttl", DELAY_MILLIS);
        if (limit.equals("length")) {
            retry.putAll(Map.of("x-max-length", LIMIT, "x-overflow", "reject-publish"));
        }
        client.declaresDurable("retry", retry);
        declareBound("work", deadLettersTo("", "retry", strategy));
        declareBound("second", Map.of());
    }

    /** Rejects whatever "work" delivers, while a producer publishes to it through each of the exchanges in turn. */
    private void rejectWhilePublishing(String... exchanges) {
        TestClient producer = broker.connect(1);
        for (int millis = 0; millis < OUTAGE_MILLIS; millis++) {
            if (confirms.isEmpty() || confirms.getLast().done) {
                confirms.add(producer.publishesConfirmed(delayed(exchanges[confirms.size() % exchanges.length], "m")));
            }
            settleAll("work", Outcome.REJECTED);
            broker.advanceMillis(1);
        }
    }

    private void rejectBeforeMessagesThatFillTheExchange(String body) {
        for (int i = 0; i < 100 + LIMIT; i++) {
            confirms.add(client.publishesConfirmed(delayed(i < 100 ? "" : "x", body)));
        }
        broker.advanceMillis(DELAY_MILLIS);
        settleAll("work", Outcome.REJECTED);
    }

    private static Message delayed(String exchange, String body) {
        return new Message(TestFormat.INSTANCE, exchange, "work", List.of(),
                (TestFormat.DELAY_PREFIX + DELAY_MILLIS).getBytes(UTF_8), body.getBytes(UTF_8), true, 0, Message.NO_TTL,
                null);
    }

    /** The exchange delays the dead letters of "work" for "second". The queue "slow" has a message and no consumer. */
    private void declareSlowSibling(Map<String, Object> arguments, BindingSpec binding) {
        start("x-delayed-message", Map.of("x-delayed-type", "direct"), "x");
        declareBound("work", deadLettersTo("x", "second", "at-least-once"));
        declareBound("second", Map.of());
        client.declaresDurable("slow", arguments);
        client.publishes(TestBroker.persistent("", "slow", "s"));
        bind(binding);
        assertThat(client.depth("slow")).isOne();
    }

    private int settleAll(String queue, Outcome outcome) {
        int settled = 0;
        while (client.gets(queue) instanceof Delivery delivery) {
            client.does(() -> delivery.settle(outcome));
            settled++;
        }
        return settled;
    }

    private long held() {
        return broker.queues().map(Queue::gauges)
                .mapToLong(each -> each.ready() + each.delayed() + each.pendingDeadLetters()).sum();
    }

    private void assertThatEveryMessageArrives(boolean crash, String... queues) {
        if (crash) {
            confirms.removeIf(each -> !each.done);
            broker = broker.crashAndReopen();
            client = broker.connect(0);
        }
        assertThat(acceptAll(queues)).isEqualTo(confirms.size());
        assertThat(held()).isZero();
    }

    private int acceptAll(String... queues) {
        int accepted = 0;
        for (int round = 0; round < confirms.size(); round++) {
            broker.advanceMillis(DELAY_MILLIS);
            accepted += Stream.of(queues).mapToInt(each -> settleAll(each, Outcome.ACCEPTED)).sum();
        }
        return accepted;
    }

    @ParameterizedTest
    @CsvSource({"address, at-most-once, false", "address, at-least-once, false", "address, at-least-once, true",
        "length, at-least-once, false", "length, at-least-once, true"})
    void shouldMoveACycleThroughAnotherQueueOfTheExchange(String limit, String strategy, boolean crash) {
        declareSecondAttempt(limit, strategy);

        rejectWhilePublishing("x");

        assertThat(confirms).hasSizeLessThan(MAX_HELD);
        assertThatEveryMessageArrives(crash, "work", "second");
    }

    @ParameterizedTest
    @CsvSource({"at-most-once", "at-least-once"})
    void shouldMoveACycleWhoseMessagesArriveOnlyPartlyThroughTheExchange(String strategy) {
        declareSecondAttempt("address", strategy);

        rejectWhilePublishing("", "x");

        assertThat(confirms).hasSizeLessThan(MAX_HELD);
        assertThatEveryMessageArrives(false, "work", "second");
    }

    @ParameterizedTest
    @CsvSource({"at-most-once", "at-least-once"})
    void shouldKeepTheLimitsIfOnlyTheTargetFillsTheExchange(String strategy) {
        declareSecondAttempt("address", strategy);

        rejectWhilePublishing("");

        assertThat(client.depth("second")).isEqualTo(LIMIT);
        assertThat(broker.queue("retry").account().usedMessages()).isEqualTo(LIMIT);
        assertThatEveryMessageArrives(false, "work", "second");
    }

    @ParameterizedTest
    @CsvSource({"at-most-once, '', false", "at-least-once, '', false", "at-least-once, '', true",
        "at-most-once, x, false", "at-least-once, x, false"})
    void shouldMoveARetryLoopThroughADelayedExchange(String strategy, String entry, boolean crash) {
        start("x-delayed-message", Map.of("x-delayed-type", "direct"), "x", "work");
        declareBound("work", deadLettersTo("x", "work", strategy));

        rejectWhilePublishing(entry);

        assertThat(confirms).hasSizeLessThan(MAX_HELD);
        assertThatEveryMessageArrives(crash, "work");
    }

    @ParameterizedTest
    @CsvSource({"at-most-once", "at-least-once"})
    void shouldKeepTheLimitOfADelayedExchangeWhoseTargetHasNoConsumer(String strategy) {
        start("x-delayed-message", Map.of("x-delayed-type", "direct"), "x", "work");
        declareBound("work", deadLettersTo("x", "second", strategy));
        declareBound("second", Map.of());

        rejectWhilePublishing("");

        assertThat(client.depth("second")).isEqualTo(LIMIT);
        assertThatEveryMessageArrives(false, "work", "second");
    }

    @ParameterizedTest
    @CsvSource({"at-most-once, false", "at-least-once, false", "at-least-once, true"})
    void shouldPassOneDeadLetterAtATimeIfLaterOnesFillTheExchange(String strategy, boolean idleCredit) {
        start("direct", Map.of(), "x", "second");
        declareBound("work", deadLettersTo("x", "second", strategy));
        declareBound("second", Map.of());
        if (idleCredit) {
            TestCreditLink link = new TestCreditLink(client, "", "second");
            client.does(() -> link.ask(2, 100L));
            assertThat(broker.queue("second").account().usedMessages()).isPositive();
        }

        rejectBeforeMessagesThatFillTheExchange("m");

        assertThat(client.depth("second")).isOne();
        client.<Long>asks(reply -> client.client.topology().purgeQueue("second", reply)).result();
        confirms.removeFirst();
        assertThat(client.depth("second")).isOne();
        assertThatEveryMessageArrives(false, "second");
    }

    @ParameterizedTest
    @CsvSource({"direct, at-most-once", "direct, at-least-once", "x-delayed-message, at-least-once"})
    void shouldNotWaitForAStreamToBecomeEmpty(String exchangeType, String strategy) {
        start(exchangeType, exchangeType.equals("direct") ? Map.of() : Map.of("x-delayed-type", "direct"), "x");
        declareBound("work", deadLettersTo("x", "second", strategy));
        declareBound("second", Map.of("x-queue-type", "stream"));

        rejectBeforeMessagesThatFillTheExchange("m");
        confirms.forEach(_ -> broker.advanceMillis(DELAY_MILLIS));

        assertThat(client.depth("second")).isEqualTo(confirms.size());
    }

    /** The selector is evaluated in slices if the body ends with an exclamation mark. */
    @ParameterizedTest
    @CsvSource({"false, m", "true, m", "false, m!", "true, m!"})
    void shouldNotWaitForAQueueWhoseSelectorExcludesTheDeadLetter(boolean inBinding, String body) {
        declareSlowSibling(inBinding ? Map.of() : Map.of("x-filter", "s"), new BindingSpec("x", "slow", false, "second",
                inBinding ? Map.of(BindingFilter.SELECTOR, "s") : Map.of()));

        rejectBeforeMessagesThatFillTheExchange(body);

        assertThat(acceptAll("second")).isEqualTo(confirms.size());
    }

    @ParameterizedTest
    @CsvSource({"s", "s!"})
    void shouldWaitForAQueueOnlyWhileItIsBound(String body) {
        BindingSpec binding = new BindingSpec("x", "slow", false, "second", Map.of());
        declareSlowSibling(Map.of("x-filter", "s"), binding);
        rejectBeforeMessagesThatFillTheExchange(body);
        assertThat(acceptAll("second")).isZero();

        client.<Void>asks(reply -> client.client.topology().unbind(binding, reply)).result();

        assertThat(acceptAll("second")).isEqualTo(confirms.size());
    }

    @ParameterizedTest
    @CsvSource({"''", "m"})
    void shouldRememberTheEmptyTargetsWhileOtherBindingsChange(String selector) {
        declareSlowSibling(Map.of(),
                new BindingSpec("x", "slow", false, "second", Map.of(BindingFilter.SELECTOR, selector)));
        client.publishes(TestBroker.persistent("", "second", "s"));
        rejectBeforeMessagesThatFillTheExchange("m");

        // The two targets are never empty at the same time.
        for (int i = 0; i < 3; i++) {
            String target = i % 2 == 0 ? "second" : "slow";
            settleAll(target, Outcome.ACCEPTED);
            client.publishes(TestBroker.persistent("", target, "s"));
            declareBound("unrelated" + i, Map.of());
        }
        broker.advanceMillis(DELAY_MILLIS);

        assertThat(client.depth("second")).isEqualTo(2);
    }

    @Test
    void shouldFollowAChangeOfTheRoutesInALaterSlice() {
        BindingSpec binding = new BindingSpec("x", "slow", false, "second", Map.of());
        declareSlowSibling(Map.of(), binding);
        client.publishes(TestBroker.persistent("", "second", "s")); // keeps the dead letter waiting
        rejectBeforeMessagesThatFillTheExchange("m");
        assertThat(waitsForSlow()).isTrue();

        assertThatTheWaitChangesLater(reply -> client.client.topology().unbind(binding, reply));
        assertThatTheWaitChangesLater(reply -> client.client.topology().bind(binding, reply));
    }

    private void assertThatTheWaitChangesLater(Consumer<Callback<Void>> change) {
        boolean before = waitsForSlow();
        int loop = broker.queue("work").loop().index();
        // Each of these earlier jobs of the virtual host uses up an iteration.
        Jobs jobs = broker.loops.get(loop).jobs(Holder.virtualHost("/"));
        for (int i = 0; i < 200; i++) {
            broker.loops.get(loop).run(() -> jobs.execute(() -> TouchedEntries.add(2500)));
        }

        RecordingCallback<Void> changed = client.asksLater(change);
        for (int i = 0; i < 100; i++) {
            broker.loops.get(i % broker.loops.size()).runIteration();
            broker.workers.runAll();
        }
        changed.result();
        assertThat(waitsForSlow()).as("during the exhausted slices").isEqualTo(before);

        broker.settle();
        assertThat(waitsForSlow()).as("afterwards").isEqualTo(!before);
    }

    private boolean waitsForSlow() {
        return broker.queue("work").alarm().waits().stream()
                .anyMatch(each -> each.target().equals(broker.queue("slow")));
    }

    @Test
    void shouldNotWaitForTheQueueOfADivert() {
        diverts = List.of(new Divert("copy", "/", WildcardPattern.of("x"), Divert.Side.TOPIC, null, false,
                List.of(new Divert.Target("audit.{address}", Divert.Side.QUEUE, null))));
        start("direct", Map.of(), "x");
        client.declaresDurable("audit.x", Map.of());
        declareBound("work", deadLettersTo("x", "second", "at-least-once"));
        declareBound("second", Map.of());

        rejectBeforeMessagesThatFillTheExchange("m");

        assertThat(client.depth("second")).isOne();
        assertThat(acceptAll("second")).isEqualTo(confirms.size());
        assertThat(client.depth("audit.x")).isEqualTo(confirms.size() + LIMIT);
    }
}
