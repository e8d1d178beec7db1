package io.sluicemq.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.store.sim.RecyclingJournal;
import io.sluicemq.store.sim.SimulatedDisk;
import java.io.IOException;
import java.util.Random;
import org.junit.jupiter.api.Test;

class JournalCopyTest {
    private final SimulatedDisk origin = new SimulatedDisk();
    private final SimulatedDisk target = new SimulatedDisk();
    private final RecyclingJournal source = new RecyclingJournal(origin, SimulatedJournal.SMALL, SimulatedJournal.ID);

    JournalCopyTest() throws IOException {}

    private record Interrupted(JournalSnapshot snapshot, Runnable beforeRead) implements SnapshotSource {
        @Override
        public byte[] marker() throws IOException {
            return snapshot.marker();
        }

        @Override
        public byte[] read(long fileId, long offset, int length) throws IOException {
            beforeRead.run();
            return snapshot.read(fileId, offset, length);
        }

        @Override
        public void close() throws IOException {
            snapshot.close();
        }
    }

    @Test
    void shouldKeepAConsistentCopyWhileSegmentsAreRecycledAndThePowerFails() throws IOException {
        Random random = new Random(1);
        Runnable load = () -> {
            for (int i = random.nextInt(12); i > 0; i--) {
                source.append(new byte[1 + random.nextInt(1500)]);
                if (random.nextInt(8) == 0) {
                    source.checkpoint();
                }
            }
        };
        JournalManifest committed = null;
        JournalCopy copy = new JournalCopy(target, null);
        for (int round = 0; round < 80; round++) {
            load.run();
            try (var snapshot =
                    new Interrupted(source.journal.openSnapshot(committed == null ? 0 : committed.end()), load)) {
                JournalManifest wanted = JournalManifest.decode(snapshot.marker());
                copy.fetch(wanted, snapshot);
                if (committed == null || random.nextInt(3) > 0) {
                    committed = wanted;
                    copy.commit(wanted);
                }
            }
            if (random.nextInt(3) == 0) {
                SimulatedDisk.Loss[] losses = SimulatedDisk.Loss.values();
                target.crash(random, losses[random.nextInt(losses.length)]);
                copy = new JournalCopy(target, committed);
                copy.discardFrom(random.nextBoolean() ? -1 : Long.MAX_VALUE);
            }
            SimulatedDisk promoted = target.copy();
            JournalCopy standby = new JournalCopy(promoted, committed);
            for (int i = 0; i < standby.files(); i++) {
                standby.verify(i);
            }
            standby.finish();
            assertThat(new SimulatedJournal(promoted, SimulatedJournal.SMALL).journal.recovery().end())
                    .isBetween(committed.end(), committed.end() + JournalRecordFormat.recordBytes(0));
        }
        assertThat(origin.exists(SegmentHeader.fileName(0))).isFalse();
    }

    @Test
    void shouldPinOnlyAFewSegmentsForAStandbyThatDoesNotRead() throws IOException {
        while (source.journal.segmentUsage().size() < 12) {
            source.append(new byte[1500]);
        }
        try (JournalSnapshot snapshot = source.journal.openSnapshot(0)) {
            source.fillUntilSegment(20, new byte[1500]);

            assertThat(source.journal.segmentUsage()).hasSizeLessThanOrEqualTo(JournalSnapshot.MAX_PINNED_SEGMENTS + 2);
            assertThat(origin.exists(SegmentHeader.fileName(0))).isTrue();
            assertThatThrownBy(() -> new JournalCopy(target, null).fetch(snapshot.manifest(), snapshot))
                    .isInstanceOf(IOException.class);
            assertThatThrownBy(() -> snapshot.read(0, snapshot.manifest().end(), 1)).isInstanceOf(IOException.class);
        }
    }
}
