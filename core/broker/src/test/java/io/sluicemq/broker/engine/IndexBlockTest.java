package io.sluicemq.broker.engine;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.admin.AdminCaller;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.admin.MessageAction;
import io.sluicemq.api.admin.MessageAdmin;
import io.sluicemq.api.admin.MessageSelection;
import io.sluicemq.api.admin.MessageView;
import io.sluicemq.api.auth.UserAccess;
import io.sluicemq.api.auth.UserPrincipal;
import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.diagnosis.IncidentCause;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.Producer;
import io.sluicemq.base.resource.Resource;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.engine.TestBroker.TestConsumer;
import io.sluicemq.store.disk.Disk;
import io.sluicemq.testkit.ExceedsLimit;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Queues whose index is stored in the journal. With segments of 64 KiB, a leaf has eight entries. */
@Tag("full")
class IndexBlockTest {

    private static final AdminCaller ANN = new AdminCaller(UserPrincipal.named("ann", UserAccess.ALL), "test");
    private static final long HOUR_MILLIS = 3_600_000;
    private static final int COUNT = 1_000;

    private JournaledTestBroker broker;
    private TestClient client;

    private void start(Map<String, Object> arguments) {
        use(JournaledTestBroker
                .open(new JournaledTestBroker.Setup(2, JournaledTestBroker.SMALL.withCompaction(0.25, 1 << 30))
                        .withMemory(256 << 10)));
        client.declaresDurable("q", arguments);
        client.declaresDurable("other", Map.of());
    }

    private void use(JournaledTestBroker next) {
        broker = next;
        client = broker.connect(0);
    }

    private static Message plain(int number) {
        return JournaledTestBroker.persistent("q", Integer.toString(number));
    }

    /** Scatters the due times, and gives ten messages the same one. */
    private static int delayOf(int number) {
        return number * 37 % 100;
    }

    private Message scheduled(int number) {
        return plain(number).notBefore(client.loop.currentTimeMillis() + HOUR_MILLIS + delayOf(number));
    }

    private void fill(int count, IntFunction<Message> messages) {
        for (int first = 0; first < count; first += 50) {
            IntStream batch = IntStream.range(first, first + 50);
            client.does(() -> batch.forEach(i -> client.client.producers().publish(messages.apply(i), null)));
        }
        assertThat(broker.indexBlocks()).isPositive();
    }

    private static List<String> numbers(int from, int to) {
        return IntStream.range(from, to).mapToObj(Integer::toString).toList();
    }

    private TestConsumer drain(String queue) {
        TestConsumer consumer = new TestConsumer(client);
        consumer.onDelivery = (to, delivery) -> {
            to.port.written(delivery.windowBytes());
            delivery.settle(Delivery.Outcome.ACCEPTED);
        };
        return client.subscribes(new ConsumerSpec(queue, "tag", false, false, false, 10, false, 0, Map.of()), consumer);
    }

    private void pass(long millis) {
        broker.loops.passTime(TimeUnit.MILLISECONDS.toNanos(millis));
        broker.settle();
    }

    private List<MessageView> browse() {
        List<MessageView> all = new ArrayList<>();
        for (String after = ""; after != null;) {
            var page = broker.engine.operations(null).browse(ANN, "/", "q",
                    new MessageAdmin.Browse(MessageSelection.ALL.first(70), after, 0, 0, 100, Duration.ofDays(1)));
            broker.settle();
            all.addAll(page.resultNow().messages());
            after = page.resultNow().next();
        }
        return all;
    }

    private static String text(MessageView view) {
        return new String(view.message().body(), UTF_8);
    }

    private LongStream fileSizes(String part) {
        return broker.disk.list().stream().filter(each -> each.name().contains(part)).mapToLong(Disk.Entry::sizeBytes);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    @ExceedsLimit({"A queue's ready messages in memory", "The index of a queue's paged",
        "The index of a queue's scheduled"})
    void shouldKeepMemoryAndCheckpointsSmallAsTheBacklogGrows(boolean scheduled) {
        start(Map.of());
        fill(20 * COUNT, i -> scheduled ? scheduled(i) : JournaledTestBroker.persistent("q", "x".repeat(delayOf(i))));
        assertThat(broker.messageBytes()).isLessThan(48 << 10);
        broker.assertBystanderProceeds();

        use(broker.stopAndReopen());

        assertThat(fileSizes("checkpoint").max().orElseThrow()).isLessThan(4 << 10);
        assertThat(broker.messageBytes()).isLessThan(16 << 10);
        assertThat(broker.queue("q").account().usedMessages()).isEqualTo(20 * COUNT);
        assertThat(broker.retainedRecords()).isEqualTo(20 * COUNT);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shouldBrowseDeleteAndDeliverInOrderAcrossARestart(boolean scheduled) {
        start(Map.of());
        fill(COUNT, i -> scheduled ? scheduled(i) : plain(i));
        List<String> expected = new ArrayList<>(numbers(0, COUNT));
        expected.sort(Comparator.comparingInt(each -> scheduled ? delayOf(Integer.parseInt(each)) : 0));
        use(broker.stopAndReopen());

        List<MessageView> views = browse();
        assertThat(views.stream().map(IndexBlockTest::text).toList()).isEqualTo(expected);
        MessageSelection chosen = MessageSelection.ALL.withIds(Set.of(views.get(300).id(), views.get(700).id()));
        var _ = broker.engine.operations(null).apply(ANN, "/", "q", chosen,
                MessageAction.of(MessageAction.Kind.DELETE));
        broker.settle();
        expected.remove(700);
        expected.remove(300);
        use(broker.crashAndReopen());
        pass(2 * HOUR_MILLIS);

        assertThat(drain("q").texts()).isEqualTo(expected);
        assertThat(broker.indexBlocks()).isZero();
    }

    @Test
    void shouldDeadLetterExpiredMessagesInOrder() {
        start(Map.of("x-message-ttl", 1000, "x-dead-letter-exchange", "", "x-dead-letter-routing-key", "other"));
        fill(COUNT, IndexBlockTest::plain);

        pass(2000);

        assertThat(client.depth("q")).isZero();
        assertThat(drain("other").texts()).isEqualTo(numbers(0, COUNT));
    }

    @Test
    void shouldDropTheOldestMessagesAtTheLengthLimit() {
        start(Map.of("x-max-length", 400));
        fill(COUNT, IndexBlockTest::plain);

        assertThat(drain("q").texts()).isEqualTo(numbers(COUNT - 400, COUNT));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shouldCompactSegmentsWhoseMessagesAreInBlocks(boolean scheduled) {
        start(Map.of());
        fill(COUNT,
                i -> i % 2 == 1
                        ? JournaledTestBroker.persistent("other", "x".repeat(2000))
                        : scheduled ? scheduled(i) : plain(i));
        assertThat(fileSizes(".log").count()).isGreaterThan(16);

        purgeAndCompact("other");

        assertThat(fileSizes(".log").count()).isLessThan(6);
        use(broker.crashAndReopen());
        pass(2 * HOUR_MILLIS);
        assertThat(drain("q").texts()).hasSize(COUNT / 2).doesNotHaveDuplicates();
        assertThat(client.depth("other")).isZero();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shouldReadAndWriteEachBlockAFewTimesToCompactALongQueue(boolean scheduled) {
        start(Map.of());
        fill(12 * COUNT,
                i -> i % 2 == 1
                        ? JournaledTestBroker.persistent("other", "x".repeat(400))
                        : scheduled ? scheduled(i / 2) : plain(i));
        long segments = fileSizes(".log").count();
        long reads = broker.counters().get(Counter.INDEX_BLOCK_READS);
        long writes = broker.counters().get(Counter.INDEX_BLOCK_WRITES);

        purgeAndCompact("other");

        assertThat(fileSizes(".log").count()).isLessThan(segments / 2);
        assertThat(broker.counters().get(Counter.INDEX_BLOCK_READS) - reads).isLessThan(10 * broker.indexBlocks());
        assertThat(broker.counters().get(Counter.INDEX_BLOCK_WRITES) - writes).isLessThan(4 * broker.indexBlocks());
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shouldRebuildABlockWithoutAnIntactCopyOnlyIfItsOrderIsKnown(boolean withTransient) {
        start(Map.of());
        fill(COUNT, i -> withTransient ? TestBroker.message("", "q", i + " ".repeat(2000)) : plain(i));
        long position = broker.queue("q").persistence().storedIndexes().getFirst().references().getFirst().position();
        broker.checkpoint();
        JournalDamage.flipAll(broker.disk, JournalDamage.MIRROR);
        JournalDamage.flipRecord(broker.disk, position);

        TestConsumer consumer = drain("q");
        pass(6000);
        if (withTransient) {
            assertThat(broker.reasonOf("q").cause()).isEqualTo(IncidentCause.UNREADABLE_INDEX);
            JournalDamage.flipRecord(broker.disk, position);
            pass(6000);
        }

        assertThat(consumer.texts()).map(String::strip).isEqualTo(numbers(0, COUNT));
        assertThat(broker.counters().get(Counter.INDEX_BLOCKS_RESTORED)).isEqualTo(withTransient ? 0 : 1);
        assertThat(broker.queue("q").account().usedBytes()).isZero();
        assertThat(broker.retainedRecords()).isZero();
    }

    @Test
    void shouldPurgeAQueueWithACorruptBlock() {
        start(Map.of());
        fill(COUNT, IndexBlockTest::plain);
        broker.checkpoint();
        JournalDamage.flipAll(broker.disk, JournalDamage.MIRROR);
        JournalDamage.flipRecord(broker.disk,
                broker.queue("q").persistence().storedIndexes().getFirst().references().getFirst().position());

        client.<Long>asks(reply -> client.client.topology().purgeQueue("q", reply)).result();
        use(broker.crashAndReopen());

        assertThat(client.depth("q")).isZero();
        assertThat(broker.retainedRecords()).isZero();
    }

    @Test
    void shouldCompactAndFreeOtherQueuesBesideACorruptBlock() {
        start(Map.of());
        client.declaresDurable("bulk", Map.of());
        IntFunction<Message> bulk = _ -> JournaledTestBroker.persistent("bulk", "x".repeat(2000));
        fill(3 * COUNT / 2,
                i -> i % 3 == 0 ? plain(i) : i % 3 == 1 ? JournaledTestBroker.persistent("other", "x") : bulk.apply(i));
        broker.checkpoint();
        JournalDamage.flipAll(broker.disk, JournalDamage.MIRROR);
        JournalDamage.flipRecord(broker.disk,
                broker.queue("q").persistence().storedIndexes().getFirst().references().getFirst().position());
        purgeAndCompact("bulk");
        long segments = fileSizes(".log").count();

        fill(COUNT / 2, bulk);
        purgeAndCompact("bulk");

        assertThat(fileSizes(".log").count()).isLessThan(segments + 4);
        assertThat(drain("other").texts()).hasSize(COUNT / 2);
    }

    @Test
    void shouldFreeDrainedSegmentsOnADiskWithoutSpaceForACheckpoint() {
        start(Map.of());
        use(broker.stopAndReopen(new JournaledTestBroker.Setup(2).withMemory(256 << 10)));
        for (int i = 0; i < 2; i++) {
            fill(COUNT, _ -> JournaledTestBroker.persistent("q", "x".repeat(100)));
            broker.checkpoint();
        }
        long full = broker.disk.usedBytes();
        broker.disk.setCapacityBytes(full);

        assertThat(drain("q").texts()).hasSize(2 * COUNT);
        for (int i = 0; i < 60; i++) {
            pass(1000);
        }

        assertThat(broker.disk.usedBytes()).isLessThan(full / 2);
        use(broker.crashAndReopen());
        assertThat(client.depth("q")).isZero();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    @Tag("extended")
    void shouldMoveABacklogWhoseIndexExceedsTheMemoryOfBothBrokers(boolean scheduled) {
        start(Map.of());
        fill(20 * COUNT, i -> scheduled ? scheduled(i) : plain(i));
        List<String> expected = new ArrayList<>(numbers(0, 20 * COUNT));
        expected.sort(Comparator.comparingInt(each -> scheduled ? delayOf(Integer.parseInt(each)) : 0));
        client.<Void>asks(client.client::close).result();

        use(broker.moveToNewBroker());

        assertThat(broker.messageBytes()).isLessThan(48 << 10);
        assertThat(broker.retainedRecords()).isEqualTo(20 * COUNT);
        use(broker.crashAndReopen());
        pass(2 * HOUR_MILLIS);
        assertThat(drain("q").texts()).isEqualTo(expected);
        assertThat(broker.indexBlocks()).isZero();
    }

    @Test
    void shouldThrottleAProducerUntilTheDropsHaveCaughtUp() {
        start(Map.of("x-max-length", 400));
        fill(COUNT, IndexBlockTest::plain);
        List<Boolean> throttled = new ArrayList<>();
        Producer producer = new Producer(client.loop) {
            @Override
            protected void onThrottleChanged(boolean throttle) {
                throttled.add(throttle);
            }

            @Override
            public String description() {
                return "test";
            }

            @Override
            protected void onParkedChanged() {}

            @Override
            public void onRejected(BrokerError error) {
                throw new AssertionError(error);
            }
        };

        broker.pauseDisk();
        client.does(() -> IntStream.range(COUNT, COUNT + 100)
                .forEach(i -> client.client.producers().publish(plain(i), null, producer)));
        assertThat(throttled).containsExactly(true);
        broker.resumeDisk();

        assertThat(throttled).containsExactly(true, false);
        assertThat(drain("q").texts()).isEqualTo(numbers(COUNT - 300, COUNT + 100));
    }

    @Test
    void shouldPageInTheMessagesOfALargeFanOut() {
        use(JournaledTestBroker.fresh(1));
        for (int i = 0; i < 100; i++) {
            client.declaresDurable("q" + i, Map.of());
            client.binds("amq.fanout", "q" + i);
        }
        numbers(0, 5).forEach(text -> client.does(
                () -> client.client.producers().publish(JournaledTestBroker.persistent("amq.fanout", "", text), null)));
        use(broker.stopAndReopen());

        assertThat(drain("q7").texts()).isEqualTo(numbers(0, 5));
        assertThat(broker.counters().get(Counter.PAGED_IN_BYTES)).isBetween(1L, 100L * Long.BYTES);
    }

    @Test
    @Tag("extended")
    void shouldKeepRedeliveredFlagsWithoutAMarkForEachCompactedMessage() {
        start(Map.of("x-max-priority", 1));
        use(broker.stopAndReopen(broker.setup.withMemory(16 << 20)));
        fill(60 * COUNT, i -> i % 2 == 0 ? plain(i) : JournaledTestBroker.persistent("other", "x".repeat(400)));
        client.does(() -> client.client.producers()
                .publish(TestBroker.message("", "q", "last", true, 1, Message.NO_TTL), null));
        int delivered = 20 * COUNT;
        broker.engine.context(0).memory().budget().of(Resource.UNACKNOWLEDGED_MEMORY).capacity(64 << 20);
        TestConsumer holder = new TestConsumer(client);
        holder.onDelivery = (to, delivery) -> to.port.written(delivery.windowBytes());
        client.subscribes(new ConsumerSpec("q", "tag", false, false, false, delivered, false, 0, Map.of()), holder);
        assertThat(holder.deliveries.size()).isEqualTo(delivered);
        use(broker.stopAndReopen());
        long segments = fileSizes(".log").count();

        purgeAndCompact("other");
        for (long i = 0; i < 3 * segments; i++) {
            pass(1000); // compaction pauses after each batch
        }
        broker.checkpoint(); // the next two checkpoints list the latest moves, which are not marks
        broker.checkpoint();
        use(broker.stopAndReopen());

        assertThat(fileSizes(".log").count()).isLessThan(segments / 4);
        assertThat(fileSizes("checkpoint").max().orElseThrow()).isLessThan(256 << 10);
        assertThat(drain("q").deliveries.stream().map(Delivery::redelivered))
                .isEqualTo(IntStream.rangeClosed(0, 30 * COUNT).mapToObj(i -> i < delivered).toList());
    }

    @Test
    void shouldHoldBackALargeFanOutUntilTheCheckpointIsWritten() {
        use(JournaledTestBroker
                .open(new JournaledTestBroker.Setup(1, JournaledTestBroker.SMALL.withSegmentBytes(1 << 20))
                        .withMemory(8 << 20)));
        for (int i = 0; i < 128; i++) {
            client.declaresDurable("q" + i, Map.of());
            client.binds("amq.fanout", "q" + i);
        }
        broker.pauseDisk();
        var _ = broker.engine.finalCheckpoint();
        broker.settle();

        for (String text : numbers(0, 520)) {
            client.does(() -> client.client.producers().publish(JournaledTestBroker.persistent("amq.fanout", "", text),
                    null));
            for (int i = 0; i < 4; i++) {
                broker.stepWriter();
            }
        }

        assertThat(broker.queue("q7").gauges().ready()).isEqualTo(65_536 / 128);
        broker.resumeDisk();
        assertThat(drain("q7").texts()).isEqualTo(numbers(0, 520));
    }

    private void purgeAndCompact(String queue) {
        broker.checkpoint();
        client.<Long>asks(reply -> client.client.topology().purgeQueue(queue, reply)).result();
        broker.checkpoint(); // only segments that two checkpoints cover are compacted
        for (int i = 0; i < 200; i++) {
            pass(1000);
        }
    }
}
