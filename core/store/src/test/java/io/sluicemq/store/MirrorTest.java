package io.sluicemq.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.store.sim.SimulatedDisk;
import io.sluicemq.testkit.LogCapture;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class MirrorTest implements MirrorListener {

    private static final int TYPE = 15;
    private static final String FIRST = SegmentHeader.fileName(0);

    private final LogCapture log = new LogCapture();
    private final SimulatedDisk disk = new SimulatedDisk();
    private final SimulatedJournal journal = new SimulatedJournal(disk, SimulatedJournal.SMALL);
    private final List<String> unprotected = new ArrayList<>();

    MirrorTest() throws IOException {
        journal.journal.setReadFailureListener(_ -> {});
        journal.journal.setMirrorListener(this);
        journal.journal.start(null);
        journal.run();
    }

    @AfterEach
    void releaseLog() {
        log.close();
    }

    @Override
    public boolean isMirrored(int type) {
        return type == TYPE;
    }

    @Override
    public void onUnprotected(long position, ByteBuffer payload, CorruptJournalException damage) {
        unprotected.add(SimulatedJournal.text(payload) + (damage == null ? "" : " is corrupt"));
    }

    @Override
    public void onCheckpointCorrupt() {
        unprotected.add("checkpoint");
    }

    private long append(String text) {
        long position = journal.loop
                .call(() -> journal.client.appendMirrored(TYPE, ByteBuffer.wrap(SimulatedJournal.bytes(text)), false));
        journal.journal.retain(position, text.length(), 1);
        journal.run();
        return position;
    }

    private void pass(long nanos) {
        journal.advanceMillis(TimeUnit.NANOSECONDS.toMillis(nanos));
    }

    /** Lets the delay pass, and returns the position of the mirror that follows the padding. */
    private long awaitMirror() throws IOException {
        pass(MirrorWriter.MAX_DELAY_NANOS);
        journal.appendWithRetry(1, "later");
        journal.run();
        var scanner = new SegmentScanner(disk.open(FIRST), new JournalSegment(0, disk.content(FIRST).length),
                journal.journal.journalId(), 0);
        while (scanner.next() == SegmentScanner.ScanResult.RECORD) {
            if (scanner.type() == JournalRecordFormat.MIRROR) {
                return scanner.position();
            }
        }
        throw new AssertionError("no mirror was written");
    }

    private void flip(long position) throws IOException {
        int offset = (int) position + JournalRecordFormat.HEADER_BYTES;
        disk.open(FIRST).write(ByteBuffer.wrap(new byte[] {(byte) (disk.content(FIRST)[offset] ^ 1)}), offset);
    }

    private void scrub() {
        pass(JournalScrubber.PASS_INTERVAL_NANOS);
        for (int i = 0; i < 3 * journal.journal.segmentUsage().size(); i++) {
            pass(JournalScrubber.STEP_NANOS);
        }
    }

    private void fillSegment() {
        while (journal.journal.segmentUsage().size() == 1) {
            journal.appendWithRetry(1, "x".repeat(500));
            journal.run();
        }
    }

    @Test
    void shouldReadTheMirrorOfARecordWhoseWholeSectorIsUnreadable() throws IOException {
        long position = append("block");
        awaitMirror();
        for (int at = 0; at < 4096; at += SimulatedDisk.SECTOR_BYTES) {
            disk.failSector(FIRST, position + at, true);
        }
        List<String> read = new ArrayList<>();

        journal.loop.run(() -> journal.client.read(new long[] {position, position}, 0, 2, new JournalReadCallback() {
            @Override
            public boolean isMirrored() {
                return true;
            }

            @Override
            public void onRecord(long at, int type, ByteBuffer payload) {
                read.add(type + SimulatedJournal.text(payload));
            }

            @Override
            public void onComplete(int records, IOException failure) {}
        }));
        journal.run();

        assertThat(read).containsExactly("15block", "15block");
        assertThat(unprotected).containsExactly("block is corrupt");
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shouldReplayPastEitherCopyButNotPastBoth(boolean mirrorFirst) throws IOException {
        long position = append("block");
        long mirror = awaitMirror();

        flip(mirrorFirst ? mirror : position);
        assertThat(new SimulatedJournal(disk.copy(), SimulatedJournal.SMALL).recovered.payloads())
                .containsExactly("block", "later");

        flip(mirrorFirst ? position : mirror);
        assertThatThrownBy(() -> new SimulatedJournal(disk.copy(), SimulatedJournal.SMALL))
                .isInstanceOf(CorruptJournalException.class);
    }

    @ParameterizedTest
    @ValueSource(ints = {JournalRecordFormat.DESCRIPTION, JournalRecordFormat.MIRROR, JournalRecordFormat.MOVED, 122})
    void shouldReplayPastAnyFlippedBitOfMetadataButOfNoOtherRecord(int type) throws IOException {
        long position = journal.append(1, "twelve bytes");
        journal.run();
        journal.appendWithRetry(1, "later");
        journal.run();
        byte[] content = disk.content(FIRST);
        ByteBuffer record =
                JournalRecordFormat.encodeSynced(type, ByteBuffer.allocate(12), position, journal.journal.journalId());
        record.get(0, content, (int) position, record.capacity());

        for (int bit = 0; bit < Byte.SIZE * (JournalRecordFormat.HEADER_BYTES + 1); bit++) {
            SimulatedDisk damaged = new SimulatedDisk();
            byte[] flipped = content.clone();
            flipped[(int) position + bit / Byte.SIZE] ^= (byte) (1 << bit % Byte.SIZE);
            damaged.put(FIRST, flipped);
            if (type == JournalRecordFormat.DESCRIPTION || type == JournalRecordFormat.MIRROR) {
                assertThat(new SimulatedJournal(damaged, SimulatedJournal.SMALL).recovered.payloads())
                        .containsExactly("later");
            } else {
                assertThatThrownBy(() -> new SimulatedJournal(damaged, SimulatedJournal.SMALL))
                        .isInstanceOf(CorruptJournalException.class);
            }
        }
    }

    /** A gap would fail every backup, and would make a repair doubt the transactions before it. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shouldSalvageWithoutAGapUnlessBothCopiesAreCorrupt(boolean mirrorFirst, @TempDir Path directory)
            throws IOException {
        long position = append("block");
        long mirror = awaitMirror();

        flip(mirrorFirst ? mirror : position);
        Files.write(directory.resolve(FIRST), disk.content(FIRST));
        JournalSalvage salvage = JournalSalvage.scan(directory);
        assertThat(salvage.findings()).hasSize(1);
        assertThat(salvage.hasGapAfter(0)).isFalse();

        flip(mirrorFirst ? position : mirror);
        Files.write(directory.resolve(FIRST), disk.content(FIRST));
        assertThat(JournalSalvage.scan(directory).hasGapAfter(0)).isTrue();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void shouldFindARecordWithOneIntactCopyInTheBackground(boolean mirrorIsCorrupt) throws IOException {
        long position = append("block");
        long mirror = awaitMirror();
        fillSegment();
        scrub();
        assertThat(unprotected).isEmpty();

        flip(mirrorIsCorrupt ? mirror : position);
        scrub();

        assertThat(unprotected).containsExactly(mirrorIsCorrupt ? "block" : "block is corrupt");
    }

    @Test
    void shouldFindACorruptCheckpointInTheBackground() {
        long position = journal.journal.end();
        journal.journal.beginCheckpoint(position).commit(journal.loop, _ -> {});
        journal.run();
        scrub();
        assertThat(unprotected).isEmpty();

        disk.failSector(CheckpointFile.fileName(position), 0, true);
        scrub();

        assertThat(unprotected).containsExactly("checkpoint");
    }

    @Test
    void shouldReportARecordWithoutAMirrorOnce() {
        journal.journal.retain(journal.append(TYPE, "old"), 3, 1);
        fillSegment();

        scrub();
        scrub();

        assertThat(unprotected).containsExactly("old");
    }

    @Test
    void shouldReportAMirrorThatMissesTheSegmentOfItsOriginal() {
        append("block");
        fillSegment();

        pass(MirrorWriter.MAX_DELAY_NANOS);

        assertThat(unprotected).containsExactly("block");
    }
}
