package io.sluicemq.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.store.sim.SimulatedDisk;
import io.sluicemq.testkit.LogCapture;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.TreeMap;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Tag;
import net.jqwik.api.lifecycle.AfterTry;
import net.jqwik.api.lifecycle.BeforeTry;

/**
 * After seeded faults and crashes, recovery must yield a prefix of the appended records that includes all durable ones.
 */
@Tag("full")
class JournalCrashIT {

    private LogCapture capture;

    /** Simulated failures would otherwise log stack traces. */
    @BeforeTry
    void capture() {
        capture = new LogCapture();
    }

    @AfterTry
    void release() {
        capture.close();
    }

    /** An independent model of the journal's contents. */
    private final TreeMap<Long, String> appended = new TreeMap<>();
    private long confirmed;

    @Property(tries = 100)
    void shouldRecoverDurableRecordsAfterCrashes(@ForAll long seed) throws IOException {
        appended.clear();
        confirmed = 0;
        Random random = new Random(seed);
        SimulatedDisk disk = new SimulatedDisk();
        for (int life = 0; life < 6; life++) {
            SimulatedJournal journal = new SimulatedJournal(disk, SimulatedJournal.SMALL);
            check(journal);
            journal.journal.start(null);
            live(journal, random);
            confirmed = journal.journal.durable();
            journal.crash(random, SimulatedDisk.Loss.values()[random.nextInt(4)]);
        }
    }

    private void check(SimulatedJournal journal) {
        List<SimulatedJournal.Recovered.Found> found = journal.recovered.records;
        List<Long> positions = new ArrayList<>(appended.keySet());
        assertThat(found).extracting(SimulatedJournal.Recovered.Found::position)
                .isEqualTo(positions.subList(0, found.size()));
        for (SimulatedJournal.Recovered.Found each : found) {
            assertThat(each.payload()).isEqualTo(appended.get(each.position()));
        }
        assertThat(found).hasSizeGreaterThanOrEqualTo(appended.headMap(confirmed).size());
        // Drop lost records from the model, because their positions will be reused.
        positions.subList(found.size(), positions.size()).forEach(appended::remove);
    }

    private void live(SimulatedJournal journal, Random random) {
        if (random.nextInt(4) == 0) {
            journal.disk.failSync(random.nextInt(1, 20));
        }
        JournalClient other = journal.journal.attach(journal.loops.get(1), JournalTest.Quiet.INSTANCE);
        for (int i = random.nextInt(300); i > 0; i--) {
            switch (random.nextInt(10)) {
                case 0, 1, 2, 3 -> append(journal, 0, journal.client, random);
                case 4, 5 -> append(journal, 1, other, random);
                case 6 -> journal.loops.advance(random.nextInt(30_000_000));
                default -> journal.step(random);
            }
        }
    }

    private void append(SimulatedJournal journal, int loop, JournalClient client, Random random) {
        journal.loops.get(loop).run(() -> {
            for (int i = random.nextInt(1, 5); i > 0; i--) {
                int length = random.nextInt(50) == 0 ? random.nextInt(20_000) : random.nextInt(700);
                String payload = appended.size() + "p".repeat(length);
                long position = SimulatedJournal.append(client, 1 + random.nextInt(5), payload, random.nextInt(5) == 0);
                if (position != JournalClient.NO_CAPACITY) {
                    appended.put(position, payload);
                }
            }
        });
    }

    @Property(tries = 75)
    void shouldRecoverFromCheckpointsThroughCrashes(@ForAll long seed) throws IOException {
        appended.clear();
        confirmed = 0;
        Random random = new Random(seed);
        SimulatedDisk disk = new SimulatedDisk();
        for (int life = 0; life < 6; life++) {
            SimulatedJournal journal = new SimulatedJournal(disk, SimulatedJournal.SMALL);
            checkWithCheckpoint(journal);
            journal.journal.start(null);
            for (int round = 0; round < 4; round++) {
                live(journal, random);
                checkpoint(journal, random);
            }
            live(journal, random);
            confirmed = journal.journal.durable();
            journal.crash(random, SimulatedDisk.Loss.values()[random.nextInt(4)]);
        }
    }

    /** The test checkpoint lists all earlier positions, eight bytes each. */
    private void checkpoint(SimulatedJournal journal, Random random) {
        if (journal.journal.isCheckpointing() || journal.journal.state().isFinal()) {
            return;
        }
        long position = journal.journal.end();
        Checkpoint checkpoint = journal.journal.beginCheckpoint(position);
        for (long each : appended.headMap(position).keySet()) {
            checkpoint.append(ByteBuffer.allocate(8).putLong(each).flip());
        }
        if (random.nextInt(5) == 0) {
            checkpoint.abandon();
        } else {
            checkpoint.commit(journal.loop, failure -> {});
        }
    }

    private void checkWithCheckpoint(SimulatedJournal journal) {
        List<Long> positions = new ArrayList<>();
        for (String chunk : journal.recovered.checkpoint) {
            positions.add(ByteBuffer.wrap(SimulatedJournal.bytes(chunk)).getLong());
        }
        for (SimulatedJournal.Recovered.Found each : journal.recovered.records) {
            positions.add(each.position());
            assertThat(each.payload()).isEqualTo(appended.get(each.position()));
        }
        List<Long> all = new ArrayList<>(appended.keySet());
        assertThat(positions).isEqualTo(all.subList(0, positions.size()));
        assertThat(positions).hasSizeGreaterThanOrEqualTo(appended.headMap(confirmed).size());
        all.subList(positions.size(), all.size()).forEach(appended::remove);
    }
}
