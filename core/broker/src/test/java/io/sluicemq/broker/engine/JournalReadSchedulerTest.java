package io.sluicemq.broker.engine;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.broker.eventloop.LoopStorage;
import io.sluicemq.store.JournalReadCallback;
import io.sluicemq.testkit.ExceedsLimit;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The order of one loop's journal reads. The loop has four reads in flight, and a batch has 64 KiB. */
class JournalReadSchedulerTest {
    private static final long BATCH_BYTES = JournaledTestBroker.SMALL.readBatchBytes();

    private final JournaledTestBroker broker = JournaledTestBroker.fresh(1);
    private final LoopStorage storage = broker.engine.context(0).storage();
    private final List<String> completed = new ArrayList<>();
    private long cold;
    private long recent;

    @BeforeEach
    void fillJournal() {
        cold = append();
        do {
            recent = append();
        } while (recent - cold < 256 << 10);
    }

    private long append() {
        long position = broker.loops.get(0)
                .call(() -> storage.journal().append(TestBroker.persistent("", "q", "x".repeat(4000)), new long[] {1}));
        broker.settle();
        return position;
    }

    private void read(String host, String reader, long memoryBytes, long... positions) {
        broker.loops.get(0).run(() -> storage.reads().read(host, reader, positions, positions.length, memoryBytes,
                new JournalReadCallback() {
                    @Override
                    public void onRecord(long position, int type, ByteBuffer payload) {
                        // Only the order matters.
                    }

                    @Override
                    public void onComplete(int records, IOException failure) {
                        assertThat(failure).isNull();
                        completed.add(reader);
                    }
                }));
    }

    @Test
    @ExceedsLimit("Reads in flight")
    void shouldServeAnotherHostAfterTwoBatchesHoweverManyQueuesWait() {
        for (int i = 0; i < 200; i++) {
            read("scanner", "stream-" + i, BATCH_BYTES, cold);
        }
        read("bystander", "backlog", BATCH_BYTES, cold);
        broker.settle();

        assertThat(completed).as("the bystander's turn").hasSize(201).startsWith("stream-0", "stream-1", "backlog");
    }

    @Test
    void shouldAlternateBetweenTheQueuesOfAHost() {
        for (int i = 0; i < 5; i++) {
            read("/", "a", BATCH_BYTES, cold);
        }
        read("/", "b", BATCH_BYTES, cold);
        read("/", "b", BATCH_BYTES, cold);
        broker.settle();

        assertThat(completed).containsExactly("a", "a", "a", "b", "a", "b", "a");
    }

    @Test
    void shouldAlternateBetweenHostsThatOutnumberTheReadsInFlight() {
        for (String host : List.of("a", "a", "a", "a", "b", "b", "c", "c", "d", "d")) {
            read(host, host, BATCH_BYTES, cold);
        }
        broker.settle();

        assertThat(completed).hasSize(10);
        assertThat(completed.subList(0, 6)).contains("a", "b", "c", "d");
    }

    @Test
    void shouldReadNearTheTailWhileColdReadsHang() {
        broker.pauseDisk();
        for (int i = 0; i < 10; i++) {
            read("host-" + i, "cold", BATCH_BYTES, cold);
        }
        read("host-0", "tail", BATCH_BYTES, recent);
        broker.workers.step("journal-tail-reader");
        broker.settle();

        assertThat(completed).containsExactly("tail");
    }

    @Test
    void shouldRunAReadThatExceedsTheMemoryLimitAlone() {
        long before = broker.messageBytes();
        broker.pauseDisk();
        read("a", "first", 1L << 38, cold);
        read("b", "second", 1L << 38, cold);
        broker.workers.step("journal-reader-0");
        broker.workers.step("journal-reader-0");
        broker.settle();
        assertThat(completed).containsExactly("first");

        broker.resumeDisk();
        assertThat(completed).containsExactly("first", "second");
        assertThat(broker.messageBytes()).isEqualTo(before);
    }

    @Test
    void shouldDiscardOnlyTheWaitingReadsOfACancelledReader() {
        for (int i = 0; i < 4; i++) {
            read("/", "cancelled", BATCH_BYTES, cold);
        }
        read("/", "other", BATCH_BYTES, cold);
        broker.loops.get(0).run(() -> storage.reads().cancel("/", "cancelled"));
        broker.settle();

        assertThat(completed).containsExactly("cancelled", "cancelled", "other");
    }
}
