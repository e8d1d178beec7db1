package io.sluicemq.broker.engine;

import static io.sluicemq.broker.engine.TestBroker.message;
import static io.sluicemq.broker.settings.AddressConfigKeys.ADDRESS_FULL_POLICY;
import static io.sluicemq.broker.settings.AddressConfigKeys.MAX_SIZE_BYTES;
import static io.sluicemq.broker.settings.AddressConfigKeys.MAX_SIZE_MESSAGES;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.message.DeadLetterEvent;
import io.sluicemq.api.message.Message;
import io.sluicemq.broker.engine.TestBroker.RecordingCallback;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.engine.TestBroker.TestConsumer;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Publishing to a full address. */
class FullAddressTest {

    private final TestBroker broker = new TestBroker(2);
    private final TestClient first = broker.connect(0);
    private final TestClient second = broker.connect(1);

    private void limit(String match, AddressFullPolicy policy, Long maxBytes, Long maxMessages) {
        broker.engine.addressSettings(new AddressSettings(
                List.of(AddressRule.of(match)
                        .with(MAX_SIZE_BYTES, maxBytes)
                        .with(MAX_SIZE_MESSAGES, maxMessages)
                        .with(ADDRESS_FULL_POLICY, policy))));
        broker.settle();
    }

    private List<RecordingCallback<Void>> publish(TestClient client, String queue, int count) {
        List<RecordingCallback<Void>> answers = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            answers.add(client.publishesConfirmed(message("", queue, queue + i)));
        }
        return answers;
    }

    private static long done(List<RecordingCallback<Void>> answers) {
        return answers.stream().filter(each -> each.done).count();
    }

    @Test
    void shouldBlockOnlyProducersOfTheFullQueue() {
        first.declares("full", Map.of());
        first.declares("free", Map.of());
        limit("full", AddressFullPolicy.BLOCK, null, 10L);
        List<RecordingCallback<Void>> full = publish(first, "full", 15);
        assertThat(done(full)).isEqualTo(10);
        assertThat(done(publish(first, "free", 15))).isEqualTo(15);
        assertThat(broker.counters().parkedMessages()).isEqualTo(5);
        TestConsumer consumer = second.consumes("full", 100);
        assertThat(consumer.deliveries).hasSize(10);
        for (int i = 0; i < 5; i++) {
            consumer.settles(i, Outcome.ACCEPTED);
        }
        assertThat(done(full)).isEqualTo(15);
        assertThat(consumer.texts().getLast()).isEqualTo("full14");
        assertThat(broker.counters().parkedMessages()).isZero();
        assertThat(broker.counters().get(Counter.PARKED_BYTES)).isZero();
    }

    @Test
    void shouldRefuseOrDropOrRing() {
        first.declares("q", Map.of());
        limit("q", AddressFullPolicy.FAIL, null, 3L);
        List<RecordingCallback<Void>> answers = publish(second, "q", 4);
        assertThat(answers.get(3).error()).isInstanceOf(BrokerError.AddressFull.class);
        limit("q", AddressFullPolicy.DROP, null, 3L);
        assertThat(publish(second, "q", 1).getFirst().error).isNull();
        limit("q", AddressFullPolicy.RING, null, 3L);
        publish(second, "q", 1);
        assertThat(first.consumes("q", 0).texts()).containsExactly("q1", "q2", "q0");
        assertThat(broker.counters().get(Counter.DROPPED_BY_POLICY)).isEqualTo(2);
    }

    @Test
    void shouldTrimAtStartUpToALoweredRingLimit() {
        JournaledTestBroker before = JournaledTestBroker.fresh(2);
        TestClient client = before.connect(0);
        client.declaresDurable("q", Map.of("x-max-priority", 1));
        for (int i = 0; i < 6; i++) {
            int priority = i == 0 ? 1 : 0;
            client.publishesConfirmed(message("", "q", "q" + i, true, priority, Message.NO_TTL)).result();
        }
        AddressSettings ring = new AddressSettings(
                List.of(AddressRule.of("q")
                        .with(MAX_SIZE_MESSAGES, 3L)
                        .with(ADDRESS_FULL_POLICY, AddressFullPolicy.RING)));
        JournaledTestBroker after = before.stopAndReopen(before.setup.withAddressSettings(ring));
        assertThat(after.connect(0).depth("q")).isEqualTo(3);
        assertThat(after.counters().get(Counter.DROPPED_BY_POLICY)).isEqualTo(3);
        assertThat(after.retainedRecords()).isEqualTo(3);
        JournaledTestBroker without = after.stopAndReopen(before.setup);
        assertThat(without.connect(1).consumes("q", 0).texts()).containsExactly("q0", "q4", "q5");
    }

    @Test
    void shouldTrimOverSeveralIterationsWhileAcceptingPublishes() {
        first.declares("q", Map.of());
        second.does(() -> {
            for (int i = 0; i < 20_000; i++) {
                second.client.producers().publish(message("", "q", "m" + i), null);
            }
        });
        assertThat(first.depth("q")).isEqualTo(20_000);
        AddressSettings ring = new AddressSettings(
                List.of(AddressRule.of("q")
                        .with(MAX_SIZE_MESSAGES, 5L)
                        .with(ADDRESS_FULL_POLICY, AddressFullPolicy.RING)));
        broker.engine.addressSettings(ring);
        List<Integer> dropped = new ArrayList<>();
        for (int before = 20_000, turns = 0; before > 5; turns++) {
            if (turns == 2) {
                second.loop.execute(() -> second.client.producers().publish(message("", "q", "new"), null));
            }
            for (int i = 0; i < 2; i++) {
                if (broker.loops.get(i).isReady()) {
                    broker.loops.get(i).runIteration();
                }
            }
            int after = queue("q").gauges().ready();
            if (after != before) {
                dropped.add(before - after);
            }
            before = after;
        }
        assertThat(dropped).hasSizeGreaterThanOrEqualTo(5).allSatisfy(each -> assertThat(each).isBetween(1, 4_096));
        assertThat(first.consumes("q", 0).texts()).hasSize(5).contains("new");
    }

    private Queue queue(String name) {
        return IntStream.range(0, 2).boxed()
                .flatMap(i -> broker.engine.context(i).queues().all().stream())
                .filter(each -> each.name().equals(name))
                .findFirst()
                .orElseThrow();
    }

    /** Three unacknowledged messages become ready again in addition to the queue's limit of three. */
    private static JournaledTestBroker withTooMuchAfterACrash(Map<String, Object> arguments) {
        JournaledTestBroker before = JournaledTestBroker.fresh(2);
        TestClient client = before.connect(0);
        client.declaresDurable("letters", Map.of());
        client.declaresDurable("q", arguments);
        client.consumes("q", 3);
        for (int i = 0; i < 6; i++) {
            client.publishesConfirmed(JournaledTestBroker.persistent("q", "q" + i)).result();
        }
        assertThat(before.queue("q").gauges().ready()).isEqualTo(3);
        return before.crashAndReopen();
    }

    @Test
    void shouldDropOverflowAtStartUp() {
        JournaledTestBroker after = withTooMuchAfterACrash(Map.of("x-max-length", 3));
        assertThat(after.counters().get(Counter.DROPPED_BY_LIMIT)).isEqualTo(3);
        assertThat(after.connect(0).consumes("q", 0).texts()).containsExactly("q3", "q4", "q5");
        JournaledTestBroker once = withTooMuchAfterACrash(Map.of("x-max-length-bytes", 6));
        assertThat(once.connect(0).depth("q")).isEqualTo(3);
        assertThat(once.crashAndReopen().connect(1).consumes("q", 0).texts()).containsExactly("q3", "q4", "q5");
    }

    @Test
    void shouldDeadLetterOverflowAtStartUp() {
        JournaledTestBroker after = withTooMuchAfterACrash(Map.of(
                "x-max-length", 3, "x-dead-letter-exchange", "", "x-dead-letter-routing-key", "letters"));
        TestConsumer letters = after.connect(1).consumes("letters", 0);
        assertThat(letters.texts()).containsExactly("q0", "q1", "q2");
        assertThat(letters.deliveries.getFirst().message().deaths().getFirst().reason())
                .isEqualTo(DeadLetterEvent.Reason.MAX_LENGTH);
        assertThat(after.connect(0).consumes("q", 0).texts()).containsExactly("q3", "q4", "q5");
    }

    @Test
    void shouldKeepOverflowAtStartUpUnderRejectPublish() {
        JournaledTestBroker after = withTooMuchAfterACrash(
                Map.of("x-max-length", 3, "x-overflow", "reject-publish"));
        TestClient client = after.connect(0);
        assertThat(client.depth("q")).isEqualTo(6);
        assertThat(client.publishesConfirmed(JournaledTestBroker.persistent("q", "more")).error())
                .isInstanceOf(BrokerError.LimitReached.class);
    }
}
