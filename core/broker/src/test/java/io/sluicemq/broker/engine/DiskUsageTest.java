package io.sluicemq.broker.engine;

import static io.sluicemq.broker.engine.TestBroker.persistent;
import static io.sluicemq.broker.settings.AddressConfigKeys.HISTORY_MAX_AGE;
import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.api.consumer.Delivery;
import io.sluicemq.broker.checkpoint.RequestedCompaction;
import io.sluicemq.broker.engine.JournaledTestBroker.Setup;
import io.sluicemq.broker.engine.TestBroker.RecordingCallback;
import io.sluicemq.broker.engine.TestBroker.TestClient;
import io.sluicemq.broker.engine.TestBroker.TestConsumer;
import io.sluicemq.broker.settings.AddressRule;
import io.sluicemq.broker.settings.AddressSettings;
import io.sluicemq.store.Journal;
import io.sluicemq.store.JournalOptions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The disk space and the writes that long-lived messages cost beside a busy queue. The sizing guide quotes the figures. */
@Tag("full")
class DiskUsageTest {

    private static final int SEGMENT_BYTES = 1 << 20;
    /** As in the bound. With segments this small, two checkpoint intervals are two of them. */
    private static final int EXTRA_SEGMENTS = 8;
    private static final JournalOptions OPTIONS =
            JournalOptions.defaults().withSegmentBytes(SEGMENT_BYTES).withBuffers(8, 64 << 10);
    private static final int RECORD_OVERHEAD_BYTES = 100;
    private static final String BUSY_BODY = "b".repeat(16 << 10);

    private JournaledTestBroker broker;
    private TestClient client;
    private final List<TestConsumer> consumers = new ArrayList<>();
    private long mostExtraBytes;

    private void start(JournalOptions options, AddressRule... rules) {
        broker = JournaledTestBroker.open(
                new Setup(2, options).withMemory(8 << 20).withAddressSettings(new AddressSettings(List.of(rules))));
        client = broker.connect(0);
        client.declaresDurable("busy", Map.of());
    }

    private void drain(String queue) {
        consumers.add(client.consumes(queue, 250));
    }

    private static void acknowledge(TestConsumer consumer) {
        List<Delivery> deliveries = List.copyOf(consumer.deliveries);
        consumer.deliveries.clear();
        consumer.client.does(() -> deliveries.forEach(each -> consumer.port.written(each.windowBytes())));
        consumer.client.settlesAll(deliveries, Delivery.Outcome.ACCEPTED);
    }

    private static String slowBody(int number, int bytes) {
        return "%08d".formatted(number) + "s".repeat(bytes - 8);
    }

    /** In each round of a millisecond, the busy queue and then the slow queue receive messages. */
    private void publish(int rounds, int busyPerRound, int slowPerRound, int slowBytes) {
        for (int round = 0; round < rounds; round++) {
            List<RecordingCallback<Void>> confirms = new ArrayList<>();
            int first = round * slowPerRound;
            client.does(() -> {
                for (int i = 0; i < busyPerRound + slowPerRound; i++) {
                    confirms.add(new RecordingCallback<>());
                    client.publish(i < busyPerRound
                            ? persistent("", "busy", BUSY_BODY)
                            : persistent("", "slow", slowBody(first + i - busyPerRound, slowBytes)),
                            confirms.getLast());
                }
            });
            consumers.forEach(DiskUsageTest::acknowledge);
            broker.advanceMillis(1);
            confirms.forEach(RecordingCallback::result);
            // The retained bytes would omit the part of a record that the history shared with its queue.
            long slowRecordBytes = (round + 1L) * slowPerRound * (slowBytes + RECORD_OVERHEAD_BYTES);
            mostExtraBytes = Math.max(mostExtraBytes, heldBytes() - slowRecordBytes * 3 / 2);
        }
    }

    private long heldBytes() {
        return (broker.log().segmentUsage().size() + 1L) * SEGMENT_BYTES;
    }

    private long liveBytes() {
        return broker.log().segmentUsage().stream().mapToLong(Journal.SegmentUsage::retainedBytes).sum();
    }

    private void assertSlowQueueIntactAfterACrash(int messages, int bytes) {
        broker = broker.crashAndReopen();
        TestConsumer consumer = broker.connect(1).consumes("slow", 100);
        List<String> received = new ArrayList<>();
        while (!consumer.deliveries.isEmpty()) {
            received.addAll(consumer.texts());
            acknowledge(consumer);
        }
        assertThat(received.size()).isEqualTo(messages);
        assertThat(received.equals(IntStream.range(0, messages).mapToObj(i -> slowBody(i, bytes)).toList())).isTrue();
    }

    @Test
    void shouldNotLetAFewForgottenMessagesFillTheJournal() {
        start(OPTIONS.withMaxBytes(16L * SEGMENT_BYTES));
        client.declaresDurable("slow", Map.of());
        drain("busy");

        publish(400, 10, 1, 100);

        assertThat(mostExtraBytes).isLessThanOrEqualTo((long) EXTRA_SEGMENTS * SEGMENT_BYTES);
        assertThat(broker.states).isEmpty();
        assertThat(client.lowCalls).isZero();
        assertSlowQueueIntactAfterACrash(400, 100);
    }

    @ParameterizedTest
    @ValueSource(strings = {"queue", "stream", "history"})
    void shouldHoldAtMostOneAndAHalfTimesTheLiveBytes(String kind) {
        AddressRule history = AddressRule.of("slow").with(HISTORY_MAX_AGE, Duration.ofHours(1));
        start(OPTIONS, kind.equals("history") ? history : AddressRule.of("slow"));
        client.declaresDurable("slow", kind.equals("stream") ? Map.of("x-queue-type", "stream") : Map.of());
        drain("busy");
        if (kind.equals("history")) {
            drain("slow");
        }
        int rounds = 1_500;

        publish(rounds, 9, 4, 4 << 10);

        long slowBytes = rounds * 4L * (4 << 10);
        double written =
                (double) (broker.log().end() - rounds * 9L * (BUSY_BODY.length() + RECORD_OVERHEAD_BYTES)) / slowBytes;
        assertThat(mostExtraBytes).isLessThanOrEqualTo((long) EXTRA_SEGMENTS * SEGMENT_BYTES);
        assertThat(heldBytes()).isBetween(slowBytes, slowBytes * 3 / 2 + EXTRA_SEGMENTS * SEGMENT_BYTES);
        assertThat(written).isLessThan(3.5);
        if (kind.equals("queue")) {
            assertSlowQueueIntactAfterACrash(4 * rounds, 4 << 10);
        }
    }

    private void purgeBusyQueue() {
        client.<Long>asks(reply -> client.client.topology().purgeQueue("busy", reply)).result();
    }

    @Test
    void shouldReclaimOnRequestWhatTheBoundAllows() {
        start(OPTIONS);
        client.declaresDurable("slow", Map.of());
        publish(300, 1, 14, 4 << 10);
        purgeBusyQueue();
        broker.advanceMillis(1_000);
        RequestedCompaction compaction = broker.engine.requestedCompaction();
        assertThat(compaction.view().state()).isEqualTo("none");
        assertThat(compaction.view().currentBytes()).isGreaterThan(liveBytes() + 4L * SEGMENT_BYTES);

        compaction.start();
        assertThat(compaction.view().state()).isEqualTo("running");
        broker.advanceMillis(100);

        assertThat(compaction.view().state()).isEqualTo("completed");
        assertThat(compaction.view().currentBytes()).isLessThanOrEqualTo(liveBytes() + 2L * SEGMENT_BYTES);
        assertSlowQueueIntactAfterACrash(4_200, 4 << 10);
    }

    @Test
    void shouldReturnTheSpaceOfAPurgedBacklogThatIsInterleavedWithAnother() {
        start(OPTIONS);
        client.declaresDurable("slow", Map.of());
        publish(400, 3, 8, 4 << 10);
        long before = heldBytes();

        purgeBusyQueue();
        broker.advanceMillis(11_000);

        assertThat(before).isGreaterThan(liveBytes() * 5 / 2);
        assertThat(heldBytes()).isLessThanOrEqualTo(liveBytes() + 6L * SEGMENT_BYTES);
        assertSlowQueueIntactAfterACrash(3_200, 4 << 10);
    }
}
