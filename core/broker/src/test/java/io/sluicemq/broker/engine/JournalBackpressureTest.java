package io.sluicemq.broker.engine;

import static io.sluicemq.broker.engine.JournaledTestBroker.persistent;
import static io.sluicemq.broker.engine.TestBroker.message;
import static io.sluicemq.broker.engine.TestBroker.persistent;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.consumer.Delivery.Outcome;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.api.topology.TopologyOperations;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueStatus;
import io.sluicemq.broker.engine.TestBroker.RecordingCallback;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.engine.TestBroker.TestConsumer;
import io.sluicemq.store.JournalState;
import io.sluicemq.testkit.ExceedsLimit;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Behaviour when the journal's buffers are full, the disk is full, or the disk has failed. */
class JournalBackpressureTest {

    private static final JournaledTestBroker.Setup TIGHT = new JournaledTestBroker.Setup(
            2, JournaledTestBroker.SMALL.withBuffers(2, 1024).withSegmentBytes(8 << 10).withMaxRecordBytes(4096));
    private static final String PADDING = "x".repeat(100);

    private final JournaledTestBroker broker = JournaledTestBroker.open(TIGHT);
    private final TestClient producer = broker.connect(0);
    private final TestClient taker = broker.connect(1);

    private static List<String> numbered(String prefix, int count) {
        List<String> texts = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            texts.add(prefix + i + PADDING);
        }
        return texts;
    }

    // ---- full buffers

    @Test
    void shouldParkPublishesInOrderAndResume() {
        producer.declaresDurable("q", Map.of());
        broker.pauseDisk();
        List<RecordingCallback<Void>> answers = new ArrayList<>();
        producer.does(() -> {
            for (String text : numbered("m", 100)) {
                RecordingCallback<Void> answer = new RecordingCallback<>();
                answers.add(answer);
                // Every third message is transient and is not journaled, but must not overtake.
                producer.publish(answers.size() % 3 == 0 ? message("", "q", text) : persistent("q", text), answer);
            }
        });
        assertThat(broker.engine.context(0).storage().journalBackpressure().hasWaitingWrites()).isTrue();
        boolean[] congested = new boolean[1];
        int[] resumed = new int[1];
        producer.does(() -> congested[0] = producer.producers().flow().congestion(() -> resumed[0]++) != null);
        assertThat(congested[0]).isTrue();
        assertThat(resumed[0]).isZero();
        broker.resumeDisk();
        assertThat(resumed[0]).isEqualTo(1);
        producer.does(() -> congested[0] = producer.producers().flow().congestion(() -> {}) != null);
        assertThat(congested[0]).isFalse();
        assertThat(answers).allMatch(answer -> answer.done && answer.error == null);
        assertThat(taker.consumes("q", 0).texts()).isEqualTo(numbered("m", 100));
        assertThat(producer.lowCalls).isZero();
    }

    /** A transient queue receives a parked fanout message before later messages published only to it. */
    @Test
    void shouldKeepOrderInATransientQueueThatSharesAParkedMessage() {
        producer.declaresDurable("q", Map.of());
        producer.declares("t", Map.of());
        producer.declares("alone", Map.of());
        producer.binds("amq.fanout", "q");
        producer.binds("amq.fanout", "t");
        broker.pauseDisk();
        producer.does(() -> {
            for (String text : numbered("m", 50)) {
                producer.client.producers().publish(persistent("amq.fanout", "", text), null);
            }
            producer.client.producers().publish(message("", "t", "last"), null);
            producer.client.producers().publish(persistent("", "alone", "free"), null);
        });
        assertThat(broker.engine.context(0).storage().journalBackpressure().hasWaitingWrites()).isTrue();
        broker.resumeDisk();
        List<String> expected = numbered("m", 50);
        expected.add("last");
        assertThat(taker.consumes("t", 0).texts()).isEqualTo(expected);
        assertThat(taker.consumes("alone", 0).texts()).containsExactly("free");
    }

    @Test
    @ExceedsLimit("Unwritten bytes")
    void shouldNotDelayTransientQueuesWhileOthersWaitForTheJournal() {
        producer.declaresDurable("q", Map.of());
        producer.declares("t", Map.of());
        broker.pauseDisk();
        producer.does(() -> numbered("m", 50)
                .forEach(text -> producer.client.producers().publish(persistent("q", text), null)));
        assertThat(broker.engine.context(0).storage().journalBackpressure().hasWaitingWrites()).isTrue();
        broker.assertBystanderProceeds("/", false);
        assertThat(producer.publishesConfirmed(message("", "t", "now")).done).isTrue();
        assertThat(taker.consumes("t", 0).texts()).containsExactly("now");
        broker.resumeDisk();
    }

    @ParameterizedTest
    @ValueSource(longs = {1, 2, 3, 4, 5, 6})
    void shouldKeepTheOrderWhateverTheScheduleOfTheDisk(long seed) {
        SplittableRandom random = new SplittableRandom(seed);
        producer.declaresDurable("q", Map.of());
        producer.declares("t", Map.of());
        producer.binds("amq.fanout", "q");
        producer.binds("amq.fanout", "t");
        broker.schedule = random;
        List<RecordingCallback<Void>> answers = new ArrayList<>();
        List<String> inQ = new ArrayList<>();
        List<String> inT = new ArrayList<>();
        for (int i = 0; i < 300; i++) {
            String text = i + PADDING;
            boolean durable = random.nextInt(3) > 0;
            String key = List.of("q", "t", "").get(random.nextInt(3));
            if (!key.equals("t")) {
                inQ.add(text);
            }
            if (!key.equals("q")) {
                inT.add(text);
            }
            answers.add(producer.asksLater(reply -> producer.publish(
                    message(key.isEmpty() ? "amq.fanout" : "", key, text, durable, 0, -1), reply)));
            for (int steps = random.nextInt(3); steps > 0; steps--) {
                broker.stepRandomly();
            }
        }
        broker.settle();
        assertThat(answers).allMatch(answer -> answer.done && answer.error == null);
        assertThat(taker.consumes("q", 0).texts()).isEqualTo(inQ);
        assertThat(taker.consumes("t", 0).texts()).isEqualTo(inT);
    }

    /** Removals also wait for capacity and complete once durable. */
    @Test
    void shouldWriteSettlementsAndTopologyChangesWhenCapacityReturns() {
        producer.declaresDurable("q", Map.of());
        for (String text : numbered("m", 5)) {
            producer.publishes(persistent("q", text));
        }
        TestConsumer consumer = taker.consumes("q", 0);
        broker.pauseDisk();
        producer.does(() -> numbered("n", 50)
                .forEach(text -> producer.client.producers().publish(persistent("q", text), null)));
        RecordingCallback<Void> accepted =
                taker.settlesAll(List.copyOf(consumer.deliveries.subList(0, 5)), Outcome.ACCEPTED);
        List<RecordingCallback<QueueStatus>> declared = new ArrayList<>();
        for (int i = 0; i < 20; i++) {
            String name = "new-" + i + PADDING;
            declared.add(producer.asks(reply -> producer.declareDurable(name, Map.of(), reply)));
        }
        assertThat(accepted.done).isFalse();
        assertThat(declared).noneMatch(answer -> answer.done);
        broker.resumeDisk();
        assertThat(accepted.done).isTrue();
        assertThat(declared).allMatch(answer -> answer.done && answer.error == null);
        JournaledTestBroker after = broker.crashAndReopen();
        assertThat(after.counters().queues()).isEqualTo(21);
        assertThat(after.counters().readyMessages()).isEqualTo(50);
    }

    // ---- a full disk

    @Test
    void shouldBlockOnlyProducersOnAFullDiskAndResume() {
        producer.declaresDurable("q", Map.of());
        broker.disk.setCapacityBytes(broker.disk.usedBytes() + (20 << 10));
        List<RecordingCallback<Void>> answers = new ArrayList<>();
        int sent = 0;
        while (producer.lowCalls == 0 && sent < 1000) {
            String text = "m" + sent++ + PADDING;
            answers.add(producer.asks(reply -> producer.publish(persistent("q", text), reply)));
        }
        assertThat(producer.lowReason).contains("not enough disk space");
        producer.declaresDurable("other", Map.of());
        taker.publishes(persistent("other", "m"));
        assertThat(taker.lowReason).isEqualTo(producer.lowReason);
        assertThat(broker.states.getLast().kind()).isEqualTo(JournalState.Kind.FULL);
        TestClient late = broker.connect(1);
        late.publishes(persistent("other", "m"));
        assertThat(late.lowReason).isEqualTo(producer.lowReason);
        RecordingCallback<Void> waiting = producer.publishesConfirmed(persistent("q", "waits"));
        assertThat(waiting.done).isFalse();
        // A producer blocked by the alarm is not also reported as congested.
        boolean[] congested = new boolean[1];
        producer.does(() -> congested[0] = producer.producers().flow().congestion(() -> {}) != null);
        assertThat(congested[0]).isFalse();
        assertThat(producer.publishesConfirmed(message("", "amq.none", "unroutable")).done).isTrue();

        TestConsumer consumer = taker.consumes("q", 0);
        int taken = consumer.deliveries.size();
        assertThat(consumer.texts()).isEqualTo(numbered("m", sent).subList(0, taken));
        for (int i = 0; i < taken - 1; i++) {
            assertThat(taker.settles(consumer.deliveries.get(i), Outcome.ACCEPTED).done).as("accept %s", i).isTrue();
        }
        assertThat(taker.<Void>asks(reply -> {
            BrokerSession.Transaction transaction = taker.client.beginTransaction();
            transaction.settle(List.of(consumer.deliveries.get(taken - 1)), Outcome.ACCEPTED);
            transaction.commit(reply);
        }).done).isTrue();
        broker.disk.setCapacityBytes(Long.MAX_VALUE);
        broker.advanceMillis(2000);
        assertThat(producer.recoveredCalls).isEqualTo(1);
        assertThat(waiting.done).isTrue();
        assertThat(answers).allMatch(answer -> answer.done && answer.error == null);
        assertThat(broker.states.getLast().kind()).isEqualTo(JournalState.Kind.OPEN);
        assertThat(TestBroker.text(consumer.deliveries.getLast())).isEqualTo("waits");
        TestClient after = broker.crashAndReopen().connect(0);
        assertThat(after.consumes("q", 0).texts().getLast()).isEqualTo("waits");
    }

    /** Checkpoints are still written below the disk free limit, so empty segments can be deleted. */
    @Test
    void shouldResumeWhenConsumersFreeDiskSpace() {
        JournaledTestBroker small = JournaledTestBroker.open(new JournaledTestBroker.Setup(
                2, TIGHT.options().withDiskFreeLimitBytes(8 << 10)));
        TestClient client = small.connect(0);
        client.declaresDurable("q", Map.of());
        small.disk.setCapacityBytes(small.disk.usedBytes() + (40 << 10));
        int sent = 0;
        while (client.lowCalls == 0 && sent < 1000) {
            client.publishes(persistent("q", "m" + sent++ + PADDING));
            small.advanceMillis(600);
        }
        assertThat(client.lowCalls).isEqualTo(1);
        TestConsumer consumer = client.consumes("q", 0);
        for (int i = 0; i < consumer.deliveries.size(); i++) {
            consumer.settles(i, Outcome.ACCEPTED);
        }
        // The last two checkpoints are kept, with the segments that the older one needs.
        small.checkpoint();
        client.<QueueStatus>asks(reply -> client.declareDurable("other", Map.of(), reply)).result();
        small.checkpoint();
        small.advanceMillis(2000);
        assertThat(client.recoveredCalls).isEqualTo(1);
        assertThat(client.publishesConfirmed(persistent("q", "again")).done).isTrue();
    }

    // ---- a disk that fails

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void shouldNeverConfirmAfterADiskFailure(boolean sync) {
        producer.declaresDurable("q", Map.of());
        producer.publishesConfirmed(persistent("q", "kept")).result();
        if (sync) {
            broker.disk.failSync(1);
        } else {
            broker.disk.failWrite(1);
        }
        RecordingCallback<Void> unsure = producer.publishesConfirmed(persistent("q", "unsure"));
        assertThat(unsure.done).isFalse();
        assertThat(broker.states).singleElement().satisfies(state -> {
            assertThat(state.kind()).isEqualTo(JournalState.Kind.FAILED);
            assertThat(state.reason()).contains("simulated failure");
        });
        assertThat(producer.lowReason).contains("simulated failure");
        RecordingCallback<Void> later = producer.publishesConfirmed(persistent("q", "later"));
        RecordingCallback<QueueStatus> declared =
                producer.asks(reply -> producer.declareDurable("new", Map.of(), reply));
        broker.advanceMillis(12_000);
        assertThat(unsure.done).isFalse();
        assertThat(later.done).isFalse();
        assertThat(declared.error()).isInstanceOf(BrokerError.Unavailable.class);
        assertThat(producer.recoveredCalls).isZero();
        // Transient traffic continues.
        producer.declares("t", Map.of());
        assertThat(producer.publishesConfirmed(message("", "t", "m")).done).isTrue();
        assertThat(taker.consumes("t", 0).texts()).containsExactly("m");
        TestClient after = broker.crashAndReopen().connect(0);
        assertThat(after.consumes("q", 0).texts()).startsWith("kept").doesNotContain("later");
    }

    /** The first operation meets the failing sync, and the journal refuses the records of the others. */
    @ParameterizedTest
    @ValueSource(ints = {0, 1, 2, 3, 4})
    void shouldReportNoChangeAsDoneAfterADiskFailure(int first) {
        producer.declaresDurable("q", Map.of("x-dead-letter-exchange", "amq.direct", "x-dead-letter-strategy",
                "at-least-once"));
        List.of("purged", "deleted").forEach(queue -> producer.declaresDurable(queue, Map.of()));
        List.of("q", "q", "purged").forEach(queue -> producer.publishesConfirmed(persistent(queue, "m")).result());
        List<Delivery> deliveries = List.of(producer.gets("q"), producer.gets("q"));
        TopologyOperations topology = producer.client.topology();
        List<Supplier<RecordingCallback<?>>> operations = List.of(
                () -> producer.settles(deliveries.getFirst(), Outcome.ACCEPTED),
                () -> producer.settles(deliveries.getLast(), Outcome.REJECTED),
                () -> producer.<Void>asks(
                        reply -> topology.bind(new BindingSpec("amq.fanout", "q", false, "", Map.of()), reply)),
                () -> producer.<Long>asks(reply -> topology.purgeQueue("purged", reply)),
                () -> producer.<Long>asks(reply -> topology.deleteQueue("deleted", false, false, reply)));
        broker.disk.failSync(1);

        List<RecordingCallback<?>> responses = new ArrayList<>();
        for (int i = 0; i < operations.size(); i++) {
            responses.add(operations.get((first + i) % operations.size()).get());
            assertThat(broker.log().state().kind()).isEqualTo(JournalState.Kind.FAILED);
        }
        broker.advanceMillis(100);

        assertThat(responses).noneMatch(each -> each.done && each.error == null);
        assertThat(broker.retainedRecords()).isEqualTo(3);
    }
}
