package io.sluicemq.broker.engine;

import static io.sluicemq.broker.engine.JournaledTestBroker.persistent;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.api.diagnosis.IncidentCause;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFilter;
import io.sluicemq.api.session.XaId;
import io.sluicemq.api.session.XaSession;
import io.sluicemq.broker.engine.JournaledTestBroker.Setup;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.engine.TestBroker.TestConsumer;
import io.sluicemq.broker.journal.JournalRecordType;
import io.sluicemq.broker.queue.index.IndexBlock;
import io.sluicemq.broker.queue.index.StoredIndex;
import io.sluicemq.broker.settings.AddressConfigKeys;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.store.disk.Disk;
import io.sluicemq.store.sim.SimulatedDisk;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Damages all index blocks of every kind of queue, whose messages compaction has moved. A leaf has four entries. */
@Tag("full")
class IndexDamageTest {

    private static final int COUNT = 160;
    private static final long HOUR_MILLIS = 3_600_000;
    private static final Setup SETUP = new Setup(2,
            JournaledTestBroker.SMALL.withSegmentBytes(32 << 10).withCompaction(0.25, 1 << 30))
            .withMemory(256 << 10).withAddressSettings(new AddressSettings(
                    List.of(AddressRule.of("classic").with(AddressConfigKeys.HISTORY_MAX_AGE, Duration.ofDays(1)))));

    /** The operation that detects the corruption. */
    enum Finder {
        CONSUMER,
        START,
        COMPACTION,
        REPAIR
    }

    @TempDir
    private Path directory;

    private JournaledTestBroker broker;
    private TestClient client;
    private String sessionQueue;

    private void use(JournaledTestBroker next) {
        broker = next;
        client = broker.connect(0);
    }

    private void pass(long millis) {
        broker.loops.passTime(TimeUnit.MILLISECONDS.toNanos(millis));
        broker.settle();
    }

    private static int delayOf(int number) {
        return number * 37 % 50;
    }

    /** Each message lies between those of two other queues, so that two compactions can move it. */
    private void fill() {
        use(JournaledTestBroker.open(SETUP));
        List.of("classic", "scheduled", "committed", "first", "second")
                .forEach(queue -> client.declaresDurable(queue, Map.of()));
        client.declaresDurable("priority", Map.of("x-max-priority", 1));
        client.declaresDurable("last-value", Map.of("x-last-value-key", "header"));
        client.declaresDurable("stream", Map.of("x-queue-type", "stream"));
        TestResumableClient device = TestResumableClient.resume(broker, "device");
        sessionQueue = device.subscribes(TestResumableClient.atLeastOnce("topic"));
        device.disconnects();
        TestClient other = broker.connect(1);
        XaSession xa = client.client.openXa();
        for (int i = 0; i < COUNT; i++) {
            String text = Integer.toString(i);
            List<Message> messages = List.of(persistent("classic", text), persistent("stream", text),
                    persistent("scheduled", text).notBefore(client.loop.currentTimeMillis() + HOUR_MILLIS + delayOf(i)),
                    TestBroker.message("", "priority", text, true, i % 2, Message.NO_TTL),
                    TestBroker.grouped("last-value", text, text, true), TestResumableClient.toTopic("topic", text),
                    persistent("first", "x".repeat(5000)));
            TestClient producer = i % 2 == 0 ? client : other;
            producer.does(() -> messages.forEach(each -> producer.client.producers().publish(each, null)));
            client.publishes(persistent("second", "x".repeat(i < COUNT / 2 ? 1000 : 1)));
            XaId id = XaId.parse("1-aa-%02x".formatted(i));
            client.does(() -> xa.start(id, XaSession.StartMode.NEW, 0, _ -> {}));
            client.does(() -> xa.publish(id, persistent("committed", text)));
            client.does(() -> xa.end(id, XaSession.EndMode.SUCCESS, _ -> {}));
            client.does(() -> xa.commit(id, true, _ -> {}));
        }
        use(broker.stopAndReopen()); // pages all messages
        purgeAndCompact("first");
        broker.checkpoint();
        IntStream.range(0, 12).forEach(_ -> pass(1000)); // a mirror follows its block after a delay
    }

    private void purgeAndCompact(String queue) {
        client.<Long>asks(reply -> client.client.topology().purgeQueue(queue, reply)).result();
        client.does(broker.engine.requestedCompaction()::start);
        IntStream.range(0, 12).forEach(_ -> pass(1000));
    }

    private List<IndexBlock> topBlocks() {
        return broker.queues().flatMap(queue -> queue.persistence().storedIndexes().stream())
                .flatMap(index -> index.references().stream()).toList();
    }

    private Map<String, Long> sizes() {
        Map<String, Long> sizes = new HashMap<>();
        broker.queues().filter(each -> !each.name().equals("second") && !each.name().endsWith(".events"))
                .forEach(each -> sizes.put(each.name(), each.account().usedMessages()));
        return sizes;
    }

    private List<Delivery> drain(TestClient by, String queue) {
        TestConsumer consumer = new TestConsumer(by) {
            @Override
            public BrokerError checkStream(ConsumerSpec spec, String virtualHost) {
                return null;
            }
        };
        consumer.onDelivery = (to, delivery) -> {
            to.port.written(delivery.windowBytes());
            delivery.settle(Delivery.Outcome.ACCEPTED);
        };
        Map<String, Object> arguments = queue.equals("stream") ? Map.of(ConsumerSpec.STREAM_OFFSET, "first") : Map.of();
        by.subscribes(new ConsumerSpec(queue, "tag", false, false, false, 10, false, 0, arguments), consumer);
        pass(6000); // a failed read is repeated after five seconds
        return consumer.deliveries;
    }

    private static List<String> numbers(Comparator<Integer> order) {
        return IntStream.range(0, COUNT).boxed().sorted(order).map(Object::toString).toList();
    }

    private void assertUnchanged() {
        assertThat(assertReadyUnchangedAndDrainScheduled())
                .isEqualTo(numbers(Comparator.comparingInt(IndexDamageTest::delayOf)));
    }

    private List<String> assertReadyUnchangedAndDrainScheduled() {
        List<String> ascending = numbers(Comparator.naturalOrder());
        for (String queue : List.of("classic", "committed", "last-value")) {
            assertThat(drain(client, queue)).as(queue).noneMatch(Delivery::redelivered).map(TestBroker::text)
                    .isEqualTo(ascending);
        }
        assertThat(drain(client, "priority")).map(TestBroker::text)
                .isEqualTo(numbers(Comparator.comparingInt(each -> -(each % 2))));
        assertThat(drain(client, "stream")).allMatch(each -> TestBroker.text(each).equals("" + each.streamOffset()))
                .hasSize(COUNT);
        assertThat(drain(TestResumableClient.resume(broker, "device").client, sessionQueue)).map(TestBroker::text)
                .isEqualTo(ascending);
        assertThat(client.depth("scheduled")).isZero();
        pass(2 * HOUR_MILLIS);
        return drain(client, "scheduled").stream().map(TestBroker::text).toList();
    }

    @ParameterizedTest
    @EnumSource
    void shouldRestoreEveryBlockFromItsMirror(Finder finder) throws IOException {
        fill();
        Map<String, Long> sizes = sizes();
        assertThat(topBlocks()).anyMatch(IndexBlock::isDirectory);
        assertThat(broker.queues().filter(each -> !each.persistence().storedIndexes().isEmpty()).count())
                .as("the queues with blocks, among them a history's streams").isGreaterThanOrEqualTo(8);

        JournalDamage.flipAll(broker.disk, JournalRecordType.INDEX_BLOCK);
        switch (finder) {
            case CONSUMER -> {}
            case START -> use(broker.crashAndReopen());
            case COMPACTION -> purgeAndCompact("second");
            case REPAIR -> {
                broker.store.close();
                assertThat(JournalDamage.repair(broker.disk, directory)).anyMatch(each -> each.startsWith("RESTORED"))
                        .allMatch(each -> each.startsWith("RESTORED") || each.startsWith("CORRUPT"));
                use(broker.crashAndReopen());
            }
        }

        assertThat(sizes()).isEqualTo(sizes);
        assertUnchanged();
        assertThat(broker.counters().get(Counter.INDEX_BLOCKS_RESTORED) > 0).isEqualTo(finder != Finder.REPAIR);
    }

    /** The second compaction moves only the older half, so that the positions no longer tell the order. */
    @ParameterizedTest
    @EnumSource
    void shouldRebuildEveryBlockFromTheCopiesIfItsMirrorIsCorruptToo(Finder finder) throws IOException {
        fill();
        if (finder != Finder.COMPACTION) {
            purgeAndCompact("second");
        }
        broker.checkpoint();
        Map<String, Long> sizes = sizes();
        JournalDamage.flipAll(broker.disk, JournalRecordType.INDEX_BLOCK, JournalDamage.MIRROR);

        switch (finder) {
            case CONSUMER -> {}
            case START -> {
                use(broker.crashAndReopen());
                assertThat(broker.counters().get(Counter.INDEX_BLOCKS_RESTORED)).isPositive();
                use(broker.crashAndReopen());
                assertThat(broker.counters().get(Counter.INDEX_BLOCKS_RESTORED)).isZero();
            }
            case COMPACTION -> {
                purgeAndCompact("second");
                assertThat(broker.counters().get(Counter.INDEX_BLOCKS_RESTORED)).isPositive();
                use(broker.crashAndReopen());
            }
            case REPAIR -> {
                broker.store.close();
                assertThat(JournalDamage.repair(broker.disk, directory))
                        .filteredOn(each -> !each.startsWith("CORRUPT") && !each.startsWith("UNCERTAIN"))
                        .allMatch(each -> each.matches("REBUILT .* messages")).hasSizeGreaterThanOrEqualTo(8);
                use(broker.crashAndReopen());
            }
        }

        assertThat(sizes()).isEqualTo(sizes);
        // Among equal due times, the rebuilt messages follow the others.
        assertThat(assertReadyUnchangedAndDrainScheduled()).hasSize(COUNT).doesNotHaveDuplicates()
                .map(text -> delayOf(Integer.parseInt(text))).isSorted();
    }

    @Test
    void shouldWaitForARepairThatReportsTheAcknowledgedMessagesThatItBringsBack() throws IOException {
        use(JournaledTestBroker.open(SETUP.withFilters(OddNumbers::new)));
        for (String queue : List.of("q", "kept")) {
            client.declaresDurable(queue, Map.of());
            client.binds("amq.fanout", queue);
        }
        numbers(Comparator.naturalOrder()).forEach(text -> client.publishes(persistent("amq.fanout", "", text)));
        client.declaresDurable("first", Map.of());
        client.publishes(persistent("first", "x".repeat(30_000))); // the acknowledgements get a segment of their own
        use(broker.stopAndReopen());
        TestConsumer odd = client.consumes(new ConsumerSpec("q", "tag", false, false, false, 0,
                ConsumerSpec.CreditMode.NONE, 0, false, new OddNumbers(""), Map.of()));
        client.settlesAll(List.copyOf(odd.deliveries), Delivery.Outcome.ACCEPTED).result();
        assertThat(odd.deliveries).hasSize(COUNT / 2);
        client.closes();
        use(broker);
        IntStream.range(0, 40).forEach(_ -> client.publishes(persistent("first", "x".repeat(5000))));
        purgeAndCompact("first");
        broker.checkpoint();
        JournalDamage.flipAll(broker.disk, JournalRecordType.INDEX_BLOCK, JournalDamage.MIRROR);
        SimulatedDisk damaged = broker.disk.copy();

        assertThat(drain(client, "q")).hasSizeLessThan(COUNT / 2);
        assertThat(broker.reasonOf("q").cause()).isEqualTo(IncidentCause.UNREADABLE_INDEX);
        assertThat(drain(client, "kept")).hasSize(COUNT);

        List<String> findings = JournalDamage.repair(damaged, directory);
        use(broker.openOn(damaged));

        List<Delivery> all = drain(client, "q");
        assertThat(all.stream().map(TestBroker::text).filter(text -> Integer.parseInt(text) % 2 == 0))
                .containsExactlyInAnyOrderElementsOf(IntStream.range(0, COUNT / 2).mapToObj(i -> "" + 2 * i).toList());
        assertThat(all).filteredOn(each -> Integer.parseInt(TestBroker.text(each)) % 2 == 1).isNotEmpty()
                .allMatch(Delivery::redelivered);
        assertThat(findings)
                .anyMatch(each -> each.contains("'q'") && each.contains("; " + (all.size() - COUNT / 2) + " of them"));
    }

    private void fillQueueAndStream() {
        use(JournaledTestBroker.open(SETUP));
        client.declaresDurable("q", Map.of("x-message-ttl", HOUR_MILLIS));
        client.declaresDurable("stream", Map.of("x-queue-type", "stream"));
        for (String text : numbers(Comparator.naturalOrder())) {
            client.publishes(persistent("q", text + " q;" + " ".repeat(100)));
            client.publishes(persistent("stream", text + " stream;" + " ".repeat(100)));
        }
        IntStream.range(0, 3).forEach(_ -> pass(1000));
        use(broker.stopAndReopen()); // pages all messages
    }

    private static int numberOf(Delivery delivery) {
        return Integer.parseInt(TestBroker.text(delivery).split(" ")[0]);
    }

    @ParameterizedTest
    @CsvSource({"false, false", "false, true", "true, false", "true, true"})
    void shouldLoseOnlyTheMessagesInARangeThatCoversBlocksAndTheirMirrors(boolean restart, boolean unreadable) {
        fillQueueAndStream();
        String file = JournalDamage.records(broker.disk).getFirst().file();
        byte[] content = broker.disk.content(file);
        int from = 12 << 10;
        int to = 28 << 10;
        StringBuilder destroyed = new StringBuilder();
        JournalDamage.records(broker.disk).stream()
                .filter(each -> each.file().equals(file) && each.offset() < to && each.end() > from)
                .forEach(each -> destroyed
                        .append(new String(content, each.offset(), each.end() - each.offset(), ISO_8859_1)));
        for (int at = from; at < to; at += unreadable ? SimulatedDisk.SECTOR_BYTES : 8) {
            if (unreadable) {
                broker.disk.failSector(file, at, true);
            } else {
                JournalDamage.flip(broker.disk, file, at);
            }
        }
        if (restart) {
            use(broker.crashAndReopen());
        }

        for (String queue : List.of("q", "stream")) {
            List<Delivery> delivered = drain(client, queue);
            IntStream.range(0, 6).forEach(_ -> pass(6000));
            assertThat(delivered).map(IndexDamageTest::numberOf).as(queue).hasSizeLessThan(COUNT)
                    .isEqualTo(IntStream.range(0, COUNT).boxed().filter(number -> !Pattern
                            .compile("\\D" + number + " " + queue + ";").matcher(destroyed).find()).toList());
            assertThat(delivered).allMatch(each -> queue.equals("q") || each.streamOffset() == numberOf(each));
        }
        assertThat(broker.counters().get(Counter.INDEX_BLOCKS_RESTORED)).isPositive();
        assertThat(broker.queue("q").account().usedBytes()).isZero();
        assertThat(broker.log().segmentUsage()).allMatch(each -> each.retainedRecords() >= 0);
        use(broker.crashAndReopen());
        assertThat(client.depth("q")).isZero();
    }

    /** A reader may keep the segments of the originals, while those of the first copies are deleted. */
    @Test
    void shouldRestoreAMessageOnceIfOnlyItsOriginalAndItsSecondCopyRemain() throws IOException {
        use(JournaledTestBroker.open(SETUP));
        List.of("q", "first", "second").forEach(queue -> client.declaresDurable(queue, Map.of()));
        for (String text : numbers(Comparator.naturalOrder())) {
            client.publishes(persistent("q", text));
            client.publishes(persistent("first", "x".repeat(1000)));
        }
        use(broker.stopAndReopen());
        SimulatedDisk originals = broker.disk.copy();
        client.publishes(persistent("second", "x".repeat(12_000)));
        purgeAndCompact("first");
        IntStream.range(0, 20).forEach(_ -> client.publishes(persistent("second", "x".repeat(5000))));
        purgeAndCompact("second");
        broker.checkpoint();
        broker.store.close();
        assertThat(JournalDamage.records(broker.disk)).anyMatch(each -> each.type() == JournalDamage.DESCRIPTION);
        originals.list().stream().map(Disk.Entry::name).filter(name -> name.endsWith(".log")).limit(3)
                .filter(name -> !broker.disk.exists(name))
                .forEach(name -> broker.disk.put(name, originals.content(name)));
        JournalDamage.flipAll(broker.disk, JournalRecordType.INDEX_BLOCK, JournalDamage.MIRROR);

        JournalDamage.repair(broker.disk, directory);
        use(broker.crashAndReopen());

        assertThat(drain(client, "q")).map(TestBroker::text).isEqualTo(numbers(Comparator.naturalOrder()));
    }

    @Test
    void shouldRepeatTheReplacementOfABlockAfterAFailedRead() {
        fillQueueAndStream();
        StoredIndex index = broker.queue("q").persistence().storedIndexes().getFirst();
        IndexBlock block = index.references().getFirst();

        broker.disk.failReads(true);
        client.does(() -> broker.queue("q").loop().execute(() -> index.rewrite(block.position(), () -> {})));
        assertThat(index.references()).contains(block);
        broker.disk.failReads(false);
        pass(6000);

        assertThat(index.references()).doesNotContain(block);
    }

    private record OddNumbers(String text) implements MessageFilter {
        @Override
        public boolean matches(Message message) {
            return message.body()[message.body().length - 1] % 2 == 1;
        }
    }

    @Test
    void shouldReplaceARestoredDirectorySoThatItsMirrorMayFailNext() {
        fill();
        List<IndexBlock> damaged = topBlocks().stream().filter(IndexBlock::isDirectory).toList();
        damaged.forEach(each -> JournalDamage.flipRecord(broker.disk, each.position()));

        use(broker.crashAndReopen());

        assertThat(broker.counters().get(Counter.INDEX_BLOCKS_RESTORED)).isEqualTo(damaged.size());
        assertThat(topBlocks()).map(IndexBlock::position)
                .doesNotContainAnyElementsOf(damaged.stream().map(IndexBlock::position).toList());
        use(broker.crashAndReopen());
        assertThat(broker.counters().get(Counter.INDEX_BLOCKS_RESTORED)).isZero();
        assertUnchanged();
    }
}
