package io.sluicemq.broker.engine;

import static io.sluicemq.broker.settings.AddressConfigKeys.ADDRESS_FULL_POLICY;
import static io.sluicemq.broker.settings.AddressConfigKeys.MAX_SIZE_MESSAGES;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.api.topology.TopologyOperations.ExchangeSpec;
import io.sluicemq.broker.engine.TestBroker.RecordingCallback;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.engine.TestBroker.TestFormat;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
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
    private JournaledTestBroker broker;
    private TestClient client;

    private void start(String exchangeType, Map<String, Object> arguments, String... limitedAddresses) {
        broker = JournaledTestBroker.open(new JournaledTestBroker.Setup(2).withMemory(1 << 20).withAddressSettings(
                new AddressSettings(Stream.of(limitedAddresses).map(each -> AddressRule.of(each)
                        .with(MAX_SIZE_MESSAGES, (long) LIMIT).with(ADDRESS_FULL_POLICY, AddressFullPolicy.BLOCK))
                        .toList())));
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
        BindingSpec binding = new BindingSpec("x", queue, false, queue, Map.of());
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
                confirms.add(producer.publishesConfirmed(new Message(TestFormat.INSTANCE,
                        exchanges[confirms.size() % exchanges.length], "work", List.of(),
                        (TestFormat.DELAY_PREFIX + DELAY_MILLIS).getBytes(UTF_8), new byte[1], true, 0, Message.NO_TTL,
                        null)));
            }
            settleAll("work", Outcome.REJECTED);
            broker.advanceMillis(1);
        }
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
        int accepted = 0;
        for (int round = 0; round < confirms.size(); round++) {
            broker.advanceMillis(DELAY_MILLIS);
            accepted += Stream.of(queues).mapToInt(each -> settleAll(each, Outcome.ACCEPTED)).sum();
        }
        assertThat(accepted).isEqualTo(confirms.size());
        assertThat(held()).isZero();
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
        for (int i = 0; i < 100 + LIMIT; i++) {
            confirms.add(client.publishesConfirmed(TestBroker.persistent(i < 100 ? "" : "x", "work", "m")));
        }

        settleAll("work", Outcome.REJECTED);

        assertThat(client.depth("second")).isOne();
        client.<Long>asks(reply -> client.client.topology().purgeQueue("second", reply)).result();
        confirms.removeFirst();
        assertThat(client.depth("second")).isOne();
        assertThatEveryMessageArrives(false, "second");
    }
}
