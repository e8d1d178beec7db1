package io.sluicemq.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.sluicemq.store.disk.DiskFile;
import io.sluicemq.store.replica.Replica;
import io.sluicemq.store.sim.SimulatedDisk;
import io.sluicemq.store.sim.SimulatedDisk.Loss;
import io.sluicemq.testkit.LogCapture;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** A process that starts after a failed sync reads data from the cache that the device does not have. */
class FailedSyncTest {

    private final LogCapture log = new LogCapture();
    private final SimulatedDisk disk = new SimulatedDisk();
    private final Random random = new Random(1);

    @AfterEach
    void releaseLog() {
        log.close();
    }

    /** Enough to reach the syncs of records, seals and spares in three segments. */
    static IntStream syncs() {
        return IntStream.rangeClosed(1, 36);
    }

    private void runUntilSyncFails(int sync) throws IOException {
        SimulatedJournal journal = SimulatedJournal.started(disk);
        disk.failSync(sync);
        for (int i = 0; !journal.journal.state().isFinal(); i++) {
            journal.append(1, i + "x".repeat(1200));
            journal.run();
        }
        disk.crash(random, Loss.NONE);
    }

    @ParameterizedTest
    @MethodSource("syncs")
    void shouldKeepRecoveredAndLaterRecordsThroughPowerFailure(int sync) throws IOException {
        runUntilSyncFails(sync);
        SimulatedJournal restarted = SimulatedJournal.started(disk);
        List<String> expected = new ArrayList<>(restarted.recovered.payloads());
        expected.add("confirmed after the restart");
        restarted.appendWithRetry(1, expected.getLast());
        restarted.run();

        disk.crash(random, Loss.ALL);

        assertThat(new SimulatedJournal(disk, SimulatedJournal.SMALL).recovered.payloads()).isEqualTo(expected);
    }

    @ParameterizedTest
    @MethodSource("syncs")
    @Tag("full")
    void shouldCreateReplicaOnlyFromDurableData(int sync) throws IOException {
        runUntilSyncFails(sync);
        Replica.create(disk, new SimulatedDisk(), Map.of());
        List<String> adopted = new SimulatedJournal(disk.copy(), SimulatedJournal.SMALL).recovered.payloads();

        disk.crash(random, Loss.ALL);

        assertThat(new SimulatedJournal(disk, SimulatedJournal.SMALL).recovered.payloads()).isEqualTo(adopted);
    }

    @Test
    void shouldNotResurrectTornRecordsAfterTheSyncOfRecoveryFailed() throws IOException {
        SimulatedJournal journal = SimulatedJournal.started(disk);
        long lost = journal.append(1, "lost");
        journal.append(1, "torn");
        journal.run();
        try (DiskFile file = disk.open(SegmentHeader.fileName(0))) {
            file.write(ByteBuffer.allocate(Long.BYTES), lost);
            file.sync();
        }
        disk.crash(random, Loss.ALL);
        disk.failSync(1);
        assertThatIOException().isThrownBy(() -> new SimulatedJournal(disk, SimulatedJournal.SMALL));
        disk.crash(random, Loss.NONE);
        SimulatedJournal restarted = SimulatedJournal.started(disk);
        assertThat(restarted.append(1, "next")).isEqualTo(lost);
        restarted.run();

        disk.crash(random, Loss.ALL);

        assertThat(new SimulatedJournal(disk, SimulatedJournal.SMALL).recovered.payloads()).containsExactly("next");
    }
}
