package io.sluicemq.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.store.disk.FileSystemDisk;
import io.sluicemq.testkit.TestDeadline;
import io.sluicemq.testkit.ThreadLoop;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Concurrent appends, syncs and reads with real threads and files. */
@Tag("full")
class JournalConcurrencyIT {

    private static final int LOOPS = 4;
    private static final int RECORDS = 20_000;

    private static final JournalOptions OPTIONS = JournalOptions.defaults()
            .withSegmentBytes(512 << 10)
            .withBuffers(3, 16 << 10)
            .withMaxRecordBytes(100_000)
            .withReads(2, 8, 16 << 10, 4096);

    @TempDir
    Path directory;

    /** Appends at full speed, reads some records, and completes when all are durable. */
    private static final class Producer implements JournalListener {

        private final ThreadLoop loop;
        private final CountDownLatch done = new CountDownLatch(1);
        private final Random random;
        private final List<Long> positions = new ArrayList<>();
        private JournalClient client;
        private Journal journal;
        private long completed;
        private int next;
        private int rooms;
        private int wrongReads;
        private int reads;

        Producer(int index) {
            loop = new ThreadLoop(index);
            random = new Random(index);
        }

        void go() {
            int turn = 0;
            while (next < RECORDS && turn++ < 100) {
                int length = next % 1000 == 999 ? 20_000 + random.nextInt(60_000) : random.nextInt(300);
                long position = client.claim(length + 8);
                if (position == JournalClient.NO_CAPACITY) {
                    break;
                }
                ByteBuffer payload = client.payload();
                payload.putInt(loop.index()).putInt(next);
                while (payload.hasRemaining()) {
                    payload.put((byte) next);
                }
                client.commit(1 + loop.index());
                positions.add(position);
                next++;
            }
            await();
            if (turn > 100) {
                loop.execute(this::go);
            }
            if (!positions.isEmpty() && random.nextInt(4) == 0) {
                read(random.nextInt(positions.size()));
            }
        }

        private void read(int number) {
            long[] wanted = {positions.get(number)};
            client.read(wanted, 0, 1, new JournalReadCallback() {
                @Override
                public void onRecord(long position, int type, ByteBuffer payload) {
                    reads++;
                    boolean right = type == 1 + loop.index() && payload.getInt() == loop.index()
                            && payload.getInt() == number;
                    wrongReads += right ? 0 : 1;
                }

                @Override
                public void onComplete(int records, IOException failure) {
                    wrongReads += records == 1 && failure == null ? 0 : 1;
                }
            });
        }

        private void await() {
            while (completed < positions.size() && !client.await(positions.get((int) completed))) {
                completed++;
            }
            if (completed == RECORDS) {
                done.countDown();
            }
        }

        @Override
        public void onDurable(long position) {
            while (completed < positions.size() && positions.get((int) completed) < position) {
                completed++;
            }
            await();
        }

        @Override
        public void onCapacity() {
            rooms++;
            go();
        }

        @Override
        public void onStateChanged(JournalState state) {}
    }

    @Test
    void shouldKeepAllRecordsOfConcurrentLoops() throws Exception {
        Journal journal = Journal.open(new FileSystemDisk(directory), OPTIONS, new ThreadWorkerScheduler("test-"),
                new SimulatedJournal.Recovered());
        List<Producer> producers = new ArrayList<>();
        for (int i = 0; i < LOOPS; i++) {
            Producer producer = new Producer(i);
            producer.journal = journal;
            producer.client = journal.attach(producer.loop, producer);
            producers.add(producer);
        }
        journal.start(null);
        producers.forEach(producer -> producer.loop.execute(producer::go));
        for (Producer producer : producers) {
            assertThat(producer.done.await(TestDeadline.SECONDS, TimeUnit.SECONDS)).as("loop %s", producer.loop.index())
                    .isTrue();
            producer.loop.close();
            assertThat(producer.loop.failures().last()).isNull();
            assertThat(producer.wrongReads).isZero();
            assertThat(producer.reads).isPositive();
        }
        journal.close();

        Map<Long, Integer> expected = new HashMap<>();
        producers.forEach(producer -> producer.positions
                .forEach(position -> expected.put(position, producer.loop.index())));
        assertThat(expected).hasSize(LOOPS * RECORDS);
        int[] nextOf = new int[LOOPS];
        Journal again = Journal.open(new FileSystemDisk(directory), OPTIONS, new ThreadWorkerScheduler("test-"),
                new JournalReplayVisitor() {
                    @Override
                    public void checkpoint(long position, ByteBuffer chunk) {}

                    @Override
                    public void record(long position, int type, ByteBuffer payload) {
                        assertThat(expected.remove(position)).isEqualTo(type - 1);
                        assertThat(payload.getInt()).isEqualTo(type - 1);
                        assertThat(payload.getInt()).isEqualTo(nextOf[type - 1]++);
                        while (payload.hasRemaining()) {
                            assertThat(payload.get()).isEqualTo((byte) (nextOf[type - 1] - 1));
                        }
                    }

                    @Override
                    public void moved(long from, long to, int type, ByteBuffer payload) {}
                });
        assertThat(expected).isEmpty();
        assertThat(again.recovery().truncatedBytes()).isZero();
        assertThat(producers.stream().mapToInt(producer -> producer.rooms).sum()).isPositive();
    }
}
