package io.sluicemq.broker.engine;

import static io.sluicemq.broker.engine.JournaledTestBroker.persistent;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.session.BrokerSession.Transaction;
import io.sluicemq.api.session.XaId;
import io.sluicemq.api.session.XaResult;
import io.sluicemq.api.session.XaSession;
import io.sluicemq.api.session.XaSession.EndMode;
import io.sluicemq.api.session.XaSession.StartMode;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueStatus;
import io.sluicemq.base.resource.Holder;
import io.sluicemq.broker.engine.JournaledTestBroker.Setup;
import io.sluicemq.broker.engine.TestBroker.RecordingCallback;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.engine.TestBroker.TestConsumer;
import io.sluicemq.broker.eventloop.AtomicJob;
import io.sluicemq.testkit.ExceedsLimit;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongSupplier;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Long work is spread over loop iterations, which these tests run one by one, and keeps its atomicity and order. */
@Tag("full")
class SlicedWorkTest {

    private static final int COUNT = 5 * AtomicJob.MAX_IN_FLIGHT;
    private static final int LAST_VALUE_KEY_BYTES = 128;
    private static final XaId XID = XaId.parse("1-aa-01");

    private JournaledTestBroker broker;
    private TestClient client;
    private XaSession xa;

    @BeforeEach
    void open() {
        use(JournaledTestBroker.open(new Setup(2, JournaledTestBroker.SMALL
                .withSegmentBytes(4 << 20).withBuffers(8, 1 << 20).withMaxRecordBytes(1 << 20))));
        client.declaresDurable("a", Map.of());
        client.declaresDurable("b", Map.of());
    }

    private void use(JournaledTestBroker next) {
        broker = next;
        client = broker.connect(0);
        xa = client.client.openXa();
    }

    /** Runs the broker until it is idle, and checks that the value changed by {@code total}, in small steps. */
    private void assertSliced(LongSupplier value, long total) {
        broker.schedule = new SplittableRandom(1);
        long start = value.getAsLong();
        for (long before = start; broker.stepRandomly(); before = value.getAsLong()) {
            assertThat(Math.abs(value.getAsLong() - before)).isLessThanOrEqualTo(2L * AtomicJob.MAX_IN_FLIGHT);
        }
        assertThat(value.getAsLong() - start).isEqualTo(total);
    }

    private LongSupplier counter(Counter counter) {
        return () -> IntStream.range(0, broker.loops.size())
                .mapToLong(i -> broker.engine.context(i).metrics().snapshot().values().get(counter)).sum();
    }

    private static List<String> texts(int count) {
        return IntStream.range(0, count).mapToObj(Integer::toString).toList();
    }

    private Transaction transaction(String exchange, String key, List<String> texts) {
        Transaction[] opened = new Transaction[1];
        client.does(() -> {
            opened[0] = client.client.beginTransaction();
            texts.forEach(text -> opened[0].publish(TestBroker.persistent(exchange, key, text)));
        });
        return opened[0];
    }

    private void prepare(List<String> texts, List<Delivery> acknowledged) {
        client.does(() -> {
            xa.start(XID, StartMode.NEW, 0, _ -> {});
            texts.forEach(text -> xa.publish(XID, persistent("b", text)));
            xa.acknowledge(XID, acknowledged, _ -> false);
            xa.end(XID, EndMode.SUCCESS, _ -> {});
        });
        assertThat(client.<XaResult>asks(reply -> xa.prepare(XID, reply::onSuccess)).result()).isEqualTo(XaResult.OK);
    }

    private TestConsumer consume(String queue) {
        TestConsumer consumer = new TestConsumer(client);
        consumer.onDelivery = (_, delivery) -> consumer.port.written(delivery.windowBytes());
        return client.subscribes(new ConsumerSpec(queue, "tag", false, false, false, 0, false, 0, Map.of()), consumer);
    }

    private List<Delivery> receiveAll() {
        client.asks(transaction("", "a", texts(COUNT))::commit).result();
        TestConsumer consumer = consume("a");
        client.<Void>asks(consumer.port::cancel).result();
        return consumer.deliveries;
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void shouldDeadLetterTheRejectionsThatPrecedeTheEndOfATemporaryQueue(boolean exclusive) {
        client.<QueueStatus>asks(reply -> client.client.topology().declareQueue(new QueueSpec("temporary", false,
                exclusive, !exclusive, Map.of("x-dead-letter-exchange", "", "x-dead-letter-routing-key", "b")), reply))
                .result();
        client.asks(transaction("", "temporary", texts(COUNT))::commit).result();
        TestConsumer consumer = consume("temporary");

        client.<Void>asks(reply -> {
            consumer.deliveries.forEach(each -> each.settle(Delivery.Outcome.REJECTED));
            client.client.close(reply);
        }).result();

        assertThat(broker.queue("b").gauges().ready()).isEqualTo(COUNT);
    }

    @ParameterizedTest
    @ValueSource(strings = {"a", "b"})
    void shouldApplyCommitsInSlicesAndInOrder(String queue) {
        Transaction large = transaction("", queue, texts(COUNT));
        Transaction next = transaction("", queue, List.of(Integer.toString(COUNT)));
        RecordingCallback<Void> committed = client.asksLater(large::commit);
        client.asksLater(next::commit);

        assertSliced(counter(Counter.READY_MESSAGES), COUNT + 1);
        committed.result();
        assertThat(consume(queue).texts()).isEqualTo(texts(COUNT + 1));
    }

    @Test
    void shouldNotLetAPublishOvertakeASmallCommitOnABusyLoop() {
        Transaction small = transaction("", "a", texts(2));
        client.does(() -> {
            assertThat(client.loop.jobs(Holder.BROKER).hasTimeFor(COUNT)).isFalse();
            small.commit(new RecordingCallback<>());
            client.client.producers().publish(persistent("a", "2"), null);
        });
        assertThat(consume("a").texts()).isEqualTo(texts(3));
    }

    @Test
    void shouldAcknowledgeInSlices() {
        List<Delivery> received = receiveAll();
        Transaction transaction = transaction("", "a", List.of());
        client.does(() -> transaction.settle(received, Delivery.Outcome.ACCEPTED));
        client.asksLater(transaction::commit);

        assertSliced(counter(Counter.UNSETTLED_MESSAGES), -COUNT);
    }

    @Test
    void shouldRollBackInSlices() {
        use(broker.stopAndReopen(broker.setup.withMemory(8 << 20)));
        Transaction transaction = transaction("", "a", texts(COUNT));
        long records = broker.retainedRecords();
        assertThat(records).isGreaterThan(COUNT / 2);
        client.loop.execute(transaction::rollback);

        assertSliced(broker::retainedRecords, -records);
        assertThat(broker.messageBytes()).isZero();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void shouldCompleteAnXaBranchInSlices(boolean commit) {
        prepare(texts(COUNT), receiveAll());
        client.loop.execute(() -> {
            if (commit) {
                xa.commit(XID, false, _ -> {});
            } else {
                xa.rollback(XID, _ -> {});
            }
        });

        assertSliced(counter(Counter.READY_MESSAGES), COUNT);
        assertThat(consume(commit ? "b" : "a").texts()).isEqualTo(texts(COUNT));
        assertThat(broker.retainedRecords()).isEqualTo(COUNT);
    }

    /** The checkpoint starts before the commit or after its first slice. The power fails when it is complete. */
    @ParameterizedTest
    @CsvSource({"true, true", "true, false", "false, true", "false, false"})
    void shouldRecoverAWholeCommitFromACheckpointBetweenSlices(boolean isXa, boolean checkpointFirst) {
        Transaction local = transaction("", "b", isXa ? List.of() : texts(COUNT));
        if (isXa) {
            prepare(texts(COUNT), List.of());
        }
        CompletableFuture<Void> checkpoint = checkpointFirst ? broker.beginCheckpoint() : null;
        client.<Void>asksLater(isXa ? _ -> xa.commit(XID, false, _ -> {}) : local::commit);
        broker.schedule = new SplittableRandom(1);
        while (counter(Counter.READY_MESSAGES).getAsLong() == 0) {
            assertThat(broker.stepRandomly()).isTrue();
        }
        checkpoint = checkpointFirst ? checkpoint : broker.beginCheckpoint();
        while (!checkpoint.isDone()) {
            assertThat(broker.stepRandomly()).isTrue();
        }
        use(broker.crashAndReopen());

        assertThat(consume("b").texts()).isEqualTo(texts(COUNT));
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void shouldFanOutToAThousandQueuesInSlices(boolean deadLetters) {
        IntStream.range(0, 1000).forEach(i -> client.binds("amq.fanout", client.declares("q" + i, Map.of())));
        client.declares("expiring", Map.of("x-message-ttl", 0, "x-dead-letter-exchange", "amq.fanout"));
        client.asksLater(transaction(deadLetters ? "" : "amq.fanout", "expiring", texts(20))::commit);

        assertSliced(counter(Counter.READY_MESSAGES), 20_000);
        assertThat(consume("q999").texts()).isEqualTo(texts(20));
    }

    @ParameterizedTest
    @CsvSource({"true, true", "true, false", "false, true", "false, false"})
    void shouldPurgeAndDeleteInSlices(boolean delete, boolean durable) {
        client.does(() -> texts(COUNT).forEach(text -> client.client.producers()
                .publish(TestBroker.message("", "a", text, durable, 0, Message.NO_TTL), null)));
        RecordingCallback<Long> removed = client.asksLater(delete
                ? reply -> client.client.topology().deleteQueue("a", false, false, reply)
                : reply -> client.client.topology().purgeQueue("a", reply));

        if (durable) {
            broker.settle();
            assertThat(broker.retainedRecords()).isZero();
        } else {
            int size = TestBroker.message("", "a", "1000").sizeBytes();
            assertSliced(() -> Math.round((double) counter(Counter.MESSAGE_BYTES).getAsLong() / size / 100) * 100,
                    -COUNT / 100 * 100);
        }
        assertThat(removed.result()).isEqualTo(COUNT);
        assertThat(broker.messageBytes()).isZero();
        assertThat(broker.crashAndReopen().counters().values().get(Counter.READY_MESSAGES)).isZero();
    }

    private void publishKeys(List<String> keys) {
        keys.stream().map(key -> key.getBytes(StandardCharsets.UTF_8))
                .map(key -> new Message(TestBroker.TestFormat.INSTANCE, "", "latest", List.of(), key, key, false, 0,
                        Message.NO_TTL, null))
                .forEach(message -> client.client.producers().publish(message, null));
    }

    /** Returns the number of keys in an emptied last-value queue whose sweep has begun. */
    private LongSupplier purgeLastValues() {
        client.declares("latest", Map.of("x-last-value-key", "header"));
        client.does(() -> publishKeys(texts(COUNT)));
        var gauges = broker.queue("latest").gauges();
        client.<Long>asksLater(reply -> client.client.topology().purgeQueue("latest", reply));
        broker.schedule = new SplittableRandom(1);
        LongSupplier keys = () -> gauges.memoryBytes() / LAST_VALUE_KEY_BYTES;
        while (gauges.ready() > 0 || keys.getAsLong() >= COUNT) {
            assertThat(broker.stepRandomly()).isTrue();
        }
        assertThat(keys.getAsLong()).isGreaterThan(COUNT / 2);
        return keys;
    }

    @Test
    void shouldSweepTheKeysOfALastValueQueueInSlices() {
        LongSupplier keys = purgeLastValues();

        assertSliced(keys, -keys.getAsLong());
        assertThat(broker.messageBytes()).isZero();
    }

    @Test
    void shouldSweepAgainIfKeysBecomeStaleDuringASweep() {
        purgeLastValues();
        client.does(() -> {
            publishKeys(texts(100));
            client.client.topology().purgeQueue("latest", new RecordingCallback<>());
        });

        assertThat(broker.messageBytes()).isZero();
    }

    @Test
    void shouldKeepTheKeysThatArePublishedDuringASweep() {
        purgeLastValues();
        client.does(() -> publishKeys(texts(100)));
        client.does(() -> publishKeys(texts(100)));

        assertThat(consume("latest").texts()).isEqualTo(texts(100));
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void shouldPurgeAndDeleteASmallQueueWhileALargeOneIsDiscarded(boolean delete) {
        use(broker.stopAndReopen(new Setup(1, JournaledTestBroker.SMALL
                .withSegmentBytes(4 << 20).withBuffers(8, 1 << 20).withMaxRecordBytes(1 << 20))));
        client.declares("large", Map.of());
        client.declares("small", Map.of());
        client.does(() -> texts(4 * COUNT)
                .forEach(text -> client.client.producers().publish(TestBroker.message("", "large", text), null)));
        RecordingCallback<Long> large = client.asksLater(reply -> client.client.topology().purgeQueue("large", reply));
        RecordingCallback<Long> small = client.asksLater(delete
                ? reply -> client.client.topology().deleteQueue("small", false, false, reply)
                : reply -> client.client.topology().purgeQueue("small", reply));
        broker.schedule = new SplittableRandom(1);
        while (!small.done) {
            assertThat(broker.stepRandomly()).isTrue();
        }

        assertThat(counter(Counter.MESSAGE_BYTES).getAsLong()).isPositive();
        broker.settle();
        assertThat(small.result()).isZero();
        assertThat(large.result()).isEqualTo(4 * COUNT);
    }

    @Test
    @ExceedsLimit({"The jobs of all holders", "Work that requests begin", "Applying a commit"})
    void shouldConfirmOthersWhileALargeCommitIsApplied() {
        use(JournaledTestBroker.open(new Setup(1, broker.setup.options())));
        client.declares("large", Map.of());
        Transaction large = transaction("", "large", texts(2 * COUNT));
        RecordingCallback<Void> committed = new RecordingCallback<>();

        broker.assertBystanderOvertakes(() -> large.commit(committed), counter(Counter.READY_MESSAGES));

        committed.result();
        assertThat(client.depth("large")).isEqualTo(2 * COUNT);
    }
}
