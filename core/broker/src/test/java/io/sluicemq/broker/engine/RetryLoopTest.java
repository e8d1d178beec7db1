package io.sluicemq.broker.engine;

import static io.sluicemq.broker.engine.TestBroker.message;
import static io.sluicemq.broker.engine.TestBroker.persistent;
import static io.sluicemq.broker.settings.AddressConfigKeys.ADDRESS_FULL_POLICY;
import static io.sluicemq.broker.settings.AddressConfigKeys.MAX_SIZE_MESSAGES;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.topology.TopologyOperations.ExchangeSpec;
import io.sluicemq.broker.engine.TestBroker.RecordingCallback;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.engine.TestBroker.TestConsumer;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A work queue and its retry queues, which all have a limit and dead-letter at least once. */
@Tag("full")
class RetryLoopTest {

    private static final int LIMIT = 100;
    private static final int BATCH = 20;
    private static final int OUTAGE_MILLIS = 700;

    private final List<RecordingCallback<?>> confirms = new ArrayList<>();
    private JournaledTestBroker broker;
    private TestClient client;
    private TestConsumer consumer;
    private int settled;

    /** @param limits what limits each queue: its length, its address, or the exchange that leads to it */
    private void declareLoop(List<String> limits) {
        List<AddressRule> rules = new ArrayList<>();
        for (int i = 0; i < limits.size(); i++) {
            if (!limits.get(i).equals("length")) {
                rules.add(AddressRule.of((limits.get(i).equals("exchange") ? "x" : "q") + i)
                        .with(MAX_SIZE_MESSAGES, (long) LIMIT).with(ADDRESS_FULL_POLICY, AddressFullPolicy.BLOCK));
            }
        }
        broker = JournaledTestBroker.open(
                new JournaledTestBroker.Setup(2).withMemory(1 << 20).withAddressSettings(new AddressSettings(rules)));
        client = broker.connect(0);
        for (int i = 0; i < limits.size(); i++) {
            Map<String, Object> arguments = new HashMap<>(Map.of("x-dead-letter-exchange",
                    "x" + (i + 1) % limits.size(), "x-dead-letter-strategy", "at-least-once"));
            if (limits.get(i).endsWith("length")) {
                arguments.putAll(Map.of("x-max-length", LIMIT, "x-overflow", "reject-publish"));
            }
            if (i > 0) {
                arguments.put("x-message-ttl", 5);
            }
            ExchangeSpec exchange = new ExchangeSpec("x" + i, "fanout", true, false, false, Map.of());
            client.<Void>asks(reply -> client.client.topology().declareExchange(exchange, reply)).result();
            client.declaresDurable("q" + i, arguments);
            client.binds("x" + i, "q" + i);
        }
    }

    private void consume(int prefetch) {
        consumer = client.consumes("q0", prefetch);
        consumer.onDelivery = (to, delivery) -> to.port.written(delivery.windowBytes());
        client.does(() -> List.copyOf(consumer.deliveries).forEach(each -> consumer.port.written(each.windowBytes())));
        settled = 0;
    }

    private void settleAllLater(Outcome outcome) {
        client.loop.execute(() -> {
            for (int end = consumer.deliveries.size(); settled < end; settled++) {
                consumer.deliveries.get(settled).settle(outcome);
            }
        });
    }

    private int held() {
        return broker.queues().map(Queue::gauges)
                .mapToInt(each -> each.ready() + each.unsettled() + each.pendingDeadLetters()).sum();
    }

    private long confirmed() {
        return confirms.stream().filter(each -> each.done && each.error == null).count();
    }

    @ParameterizedTest
    @CsvSource({"length, 20, false", "length length, 20, false", "length length, 20, true",
        "length length length, 20, false",
        "length length, 2000, false", "length address, 20, false", "length address, 2000, true",
        "length exchange, 20, false", "address length, 20, false", "length address+length, 20, true",
        "address length, 20, true", "exchange address exchange, 20, true"})
    void shouldStopProducersDuringAnOutageAndDeliverEveryMessageAfterIt(String limits, int prefetch, boolean crash) {
        List<String> queues = List.of(limits.split(" "));
        declareLoop(queues);
        consume(prefetch);
        TestClient producer = broker.connect(1);
        for (int millis = 0; millis < OUTAGE_MILLIS; millis++) {
            // The publishes compete with the waiting dead letters for the places that the rejections free.
            settleAllLater(Outcome.REJECTED);
            boolean blocked = !confirms.isEmpty() && !confirms.getLast().done;
            for (int i = 0; i < BATCH && !blocked; i++) {
                Message message = crash ? persistent("x0", "q0", "m") : message("x0", "q0", "m");
                confirms.add(producer.<Void>asksLater(reply -> producer.publish(message, reply)));
            }
            broker.advanceMillis(1);
        }
        assertThat(confirmed()).isEqualTo(held()).isLessThan(confirms.size())
                .isLessThan(queues.size() * (LIMIT + 1024L) + 2L * prefetch + LIMIT);
        if (crash) {
            broker = broker.crashAndReopen();
            client = broker.connect(0);
            consume(prefetch);
        }

        int rejected = settled;
        long confirmed = confirmed();
        for (int millis = 0; millis < 2 * confirmed && held() > 0; millis++) {
            settleAllLater(Outcome.ACCEPTED);
            broker.advanceMillis(1);
        }
        assertThat(held()).isZero();
        assertThat(settled - rejected).isEqualTo(confirmed());
    }
}
