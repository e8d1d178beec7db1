package io.sluicemq.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.store.disk.DiskFile;
import io.sluicemq.store.disk.DiskFullException;
import io.sluicemq.store.sim.RecyclingJournal;
import io.sluicemq.store.sim.SimulatedDisk;
import io.sluicemq.store.sim.SimulatedFaultException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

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
                copy.fetch(wanted, snapshot, 0);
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
            assertThatThrownBy(() -> new JournalCopy(target, null).fetch(snapshot.manifest(), snapshot, 0))
                    .isInstanceOf(IOException.class);
            assertThatThrownBy(() -> snapshot.read(0, snapshot.manifest().end(), 1)).isInstanceOf(IOException.class);
        }
    }

    /** Returns the manifest that it has committed. */
    private JournalManifest advance(JournalCopy copy) throws IOException {
        try (JournalSnapshot snapshot = source.journal.openSnapshot(0)) {
            while (!copy.fetch(snapshot.manifest(), snapshot, 0)) {
                assertThat(copy.defect()).isPresent();
            }
            copy.commit(snapshot.manifest());
            return snapshot.manifest();
        }
    }

    private void fillSegments(int count) {
        while (source.journal.segmentUsage().size() < count) {
            source.append(new byte[1500]);
        }
    }

    private static void verifyAll(JournalCopy copy) throws IOException {
        for (int i = 0; i < copy.files(); i++) {
            copy.verify(i);
        }
        assertThat(copy.defect()).isEmpty();
    }

    /** Copies six segments, and replaces them at the source. */
    private JournalManifest copyAndRefill(int newSegments) throws IOException {
        fillSegments(6);
        JournalManifest old = advance(new JournalCopy(target, null));
        source.fillUntilSegment(8, new byte[1500]);
        fillSegments(newSegments);
        return old;
    }

    @ParameterizedTest
    @EnumSource
    void shouldCatchUpOnADiskThatHoldsOneStateAfterACrashAtAnyStep(SimulatedDisk.Loss loss) throws IOException {
        JournalManifest old = copyAndRefill(6);
        int incomplete = 0;
        for (int step = 0, steps = 1; step < steps; step++) {
            SimulatedDisk small = target.copy();
            small.setCapacityBytes(small.usedBytes() * 100 / 55);
            small.haltAfter(step);
            JournalManifest stored = old;
            try (JournalSnapshot snapshot = source.journal.openSnapshot(0)) {
                JournalCopy copy = new JournalCopy(small, old);
                while (!copy.fetch(snapshot.manifest(), snapshot, 0)) {
                    assertThat(old.fileNames()).filteredOn(name -> !small.exists(name)).hasSize(1);
                }
                stored = snapshot.manifest();
                copy.commit(stored);
            } catch (SimulatedFaultException e) {
                steps++;
            }
            small.crash(new Random(step), loss);

            JournalCopy restarted = new JournalCopy(small, stored);
            if (restarted.defect().isPresent()) {
                incomplete++;
            } else {
                verifyAll(restarted);
            }
            long end = advance(restarted).end();
            verifyAll(restarted);
            restarted.finish();
            small.setCapacityBytes(Long.MAX_VALUE);
            assertThat(new SimulatedJournal(small, SimulatedJournal.SMALL).journal.recovery().end())
                    .isGreaterThanOrEqualTo(end);
        }
        assertThat(incomplete > 0).as("only a crash that loses the deletions never leaves a defect")
                .isEqualTo(loss != SimulatedDisk.Loss.ALL);
    }

    @Test
    void shouldNeedNoSpaceForTheSegmentsThatAnEarlierProcessHasFetched() throws IOException {
        fillSegments(4);
        advance(new JournalCopy(target, null));
        target.setCapacityBytes(target.usedBytes());
        JournalCopy restarted = new JournalCopy(target, null);

        advance(restarted);

        verifyAll(restarted);
    }

    @Test
    void shouldKeepItsCopyIfTheSourceDoesNotFit() throws IOException {
        JournalCopy copy = new JournalCopy(target, copyAndRefill(9));
        target.setCapacityBytes(target.usedBytes() * 8 / 6);

        assertThatThrownBy(() -> advance(copy)).isInstanceOf(DiskFullException.class);

        verifyAll(copy);
    }

    private static void flip(SimulatedDisk disk, String name, int offset) throws IOException {
        try (DiskFile file = disk.open(name)) {
            file.write(ByteBuffer.wrap(new byte[] {(byte) (disk.content(name)[offset] ^ 1)}), offset);
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {20, SegmentHeader.BYTES, SegmentHeader.BYTES + 1000})
    void shouldCopyEverythingButTheDamageOfItsSource(int offset) throws IOException {
        fillSegments(3);
        String name = SegmentHeader.fileName(0);
        flip(origin, name, offset);
        JournalCopy copy = new JournalCopy(target, null);

        JournalManifest committed = advance(copy);

        assertThat(target.content(name)).isEqualTo(origin.content(name));
        assertThat(source.journal.scrubber().corruptSegments()).isOne();
        assertThat(copy.damage()).hasSize(1)
                .allSatisfy((from, to) -> assertThat(to - from).isLessThanOrEqualTo(SegmentHeader.BYTES));
        verifyAll(new JournalCopy(target, committed, copy.damage()));
    }

    @ParameterizedTest
    @ValueSource(strings = {"flip", "delete", "truncate"})
    void shouldRepairEachOfItsOwnFilesFromTheSource(String how) throws IOException {
        source.checkpoint();
        fillSegments(3);
        JournalCopy copy = new JournalCopy(target, null);
        List<String> names = advance(copy).fileNames();
        for (String name : names) {
            byte[] intact = target.content(name);
            switch (how) {
                case "flip" -> flip(target, name, JournalFiles.isSegment(name) ? SegmentHeader.BYTES + 5 : 20);
                case "delete" -> target.delete(name);
                default -> target.put(name, Arrays.copyOf(intact, intact.length / 2));
            }
            assertThatThrownBy(() -> copy.verify(names.indexOf(name))).isInstanceOf(CorruptJournalException.class);
            assertThat(copy.defect().orElseThrow()).startsWith(name);

            advance(copy);

            verifyAll(copy);
            assertThat(target.content(name)).isEqualTo(intact);
            assertThat(copy.damage()).isEmpty();
        }
    }
}
