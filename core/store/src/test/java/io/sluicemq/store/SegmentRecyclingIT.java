package io.sluicemq.store;

import static io.sluicemq.store.SimulatedJournal.ID;
import static io.sluicemq.store.SimulatedJournal.SMALL;
import static io.sluicemq.store.SimulatedJournal.bytes;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.store.disk.Disk;
import io.sluicemq.store.disk.DiskFile;
import io.sluicemq.store.disk.FileSystemDisk;
import io.sluicemq.store.sim.RecyclingJournal;
import io.sluicemq.store.sim.SimulatedDisk;
import io.sluicemq.testkit.LogCapture;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.function.Consumer;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Segment 3 is the first that is recycled, and has the file of segment 0. */
@Tag("full")
class SegmentRecyclingIT {
    private static final int SEGMENT = SMALL.segmentBytes();
    private static final String RECYCLED = SegmentHeader.fileName(3L * SEGMENT);
    private static final byte[] FILLER = bytes("f".repeat(1900));

    @AutoClose
    private final LogCapture log = new LogCapture();

    private final SimulatedDisk disk = new SimulatedDisk();

    private static RecyclingJournal recycled(Disk disk, JournalOptions options, byte[] filler) throws IOException {
        var journal = new RecyclingJournal(disk, options, ID);
        journal.fillUntilSegment(3, filler);
        assertThat(header(disk, 3L * options.segmentBytes()).previousStart()).isZero();
        return journal;
    }

    private static SegmentHeader header(Disk disk, long start) throws IOException {
        try (DiskFile file = disk.openReadOnly(SegmentHeader.fileName(start))) {
            return SegmentHeader.read(file, disk.location(), file.name());
        }
    }

    private SimulatedDisk edited(Consumer<byte[]> edit) {
        SimulatedDisk copy = disk.copy();
        byte[] content = copy.content(RECYCLED);
        edit.accept(content);
        copy.put(RECYCLED, content);
        return copy;
    }

    @Test
    void shouldFindACleanEndAfterEveryRecordOfSeveralGenerations() throws IOException {
        RecyclingJournal writer = recycled(disk, SMALL, FILLER);
        for (int segment = 4; segment < 12; segment++) {
            writer.fillUntilSegment(segment, bytes("g".repeat(170 * segment)));
            for (int i = 0; i < 3; i++) {
                SimulatedDisk killed = disk.copy();
                for (int restart = 0; restart < 2; restart++) {
                    RecoveryReport report = new SimulatedJournal(killed, SMALL).journal.recovery();
                    assertThat(report.end()).isEqualTo(writer.journal.end());
                    assertThat(report.truncatedBytes()).isZero();
                }
                writer.append(bytes("h".repeat(300 * i)));
            }
        }
    }

    @Test
    void shouldReportATornTail() throws IOException {
        RecyclingJournal writer = recycled(disk, SMALL, FILLER);
        writer.append(bytes("kept"));
        byte[] before = disk.content(RECYCLED);
        int cut = (int) writer.append(bytes("t".repeat(1500))) % SEGMENT + 512;

        var again = new SimulatedJournal(edited(now -> System.arraycopy(before, cut, now, cut, SEGMENT - cut)), SMALL);

        assertThat(again.recovered.payloads()).containsExactly("kept");
        assertThat(again.journal.recovery().truncatedBytes()).isBetween(512L, 512L + FILLER.length);
    }

    @Test
    void shouldDetectThatASyncedRecordWasChangedZeroedOrNeverStored() throws IOException {
        RecyclingJournal writer = recycled(disk, SMALL, FILLER);
        byte[] before = disk.content(RECYCLED);
        int from = (int) writer.append(bytes("a".repeat(6000))) % SEGMENT;
        int to = (int) writer.append(bytes("the only proof")) % SEGMENT;

        for (SimulatedDisk corrupt : Arrays.asList(
                edited(now -> now[from + 100] ^= 1),
                edited(now -> Arrays.fill(now, from, to, (byte) 0)),
                edited(now -> System.arraycopy(before, from, now, from, to - from)))) {
            assertThatThrownBy(() -> new SimulatedJournal(corrupt, SMALL))
                    .isInstanceOf(CorruptJournalException.class)
                    .hasMessageContaining("shows that it was synced");
        }
    }

    @Test
    void shouldDetectACorruptPreviousStart() throws IOException {
        recycled(disk, SMALL, FILLER);

        assertThatThrownBy(() -> new SimulatedJournal(edited(now -> now[46] ^= 1), SMALL))
                .hasMessageContaining("invalid segment header");
    }

    @Test
    void shouldIgnoreAValidRecordInAStaleBody() throws IOException {
        var writer = new RecyclingJournal(disk, SMALL, ID);
        for (int i = 0; i < 3; i++) {
            writer.append(FILLER);
        }
        ByteBuffer forged = JournalRecordFormat.encodeSynced(
                1, ByteBuffer.wrap(bytes("forged")), 3L * SEGMENT + writer.journal.end() + 16,
                SegmentHeader.maskOf(ID));
        writer.append(ByteBuffer.allocate(100).position(4).put(forged).array());
        writer.fillUntilSegment(3, FILLER);
        assertThat(disk.content(RECYCLED)).containsSequence(bytes("forged"));

        assertThat(SalvagedSegment.scan(disk, new JournalSegment(3L * SEGMENT, 4L * SEGMENT), ID).holes).isEmpty();
        assertThat(new SimulatedJournal(disk.copy(), SMALL).recovered.records).isEmpty();
    }

    @Test
    void shouldReadLongRecordsWithoutTrustingAStaleLength() throws IOException {
        int size = 3 << 20;
        JournalOptions options = SMALL.withSegmentBytes(size).withMaxRecordBytes(size);
        RecyclingJournal writer = recycled(disk, options, bytes("f".repeat(700_000)));
        int offset = (int) writer.append(bytes("l".repeat(1_100_000))) % size;
        var again = new SimulatedJournal(disk.copy(), options);
        assertThat(again.recovered.records).hasSize(1);
        assertThat(again.journal.recovery().truncatedBytes()).isZero();

        var segment = new JournalSegment(3L * size, 4L * size);
        try (DiskFile file = disk.open(segment.fileName())) {
            file.write(ByteBuffer.allocate(4).order(ByteOrder.LITTLE_ENDIAN).putInt(0, 2 << 20), offset);
            var scanner = new SegmentScanner(file, segment, SegmentHeader.maskOf(ID), segment.start + offset);
            scanner.setAllocator(bytes -> {
                assertThat(bytes).isLessThanOrEqualTo(SegmentScanner.WINDOW_BYTES);
                return ByteBuffer.allocate(bytes);
            });
            assertThat(scanner.next()).isEqualTo(SegmentScanner.ScanResult.NONE);
        }
    }

    private static void freeASegment(RecyclingJournal writer) {
        writer.append(FILLER);
        writer.checkpoint();
        assertThat(writer.journal.recyclableBytes()).isEqualTo(SEGMENT);
    }

    @Test
    void shouldDeleteKeptFilesWhenIdle() throws IOException {
        RecyclingJournal writer = recycled(disk, SMALL, FILLER);
        freeASegment(writer);

        writer.advance(SegmentRecycler.RETENTION_NANOS);

        assertThat(disk.list()).noneMatch(file -> JournalFiles.isTemporary(file.name()));
    }

    @Test
    void shouldDeleteKeptFilesInsteadOfBecomingFull() throws IOException {
        RecyclingJournal writer = recycled(disk, SMALL.withDiskFreeLimitBytes(SEGMENT), FILLER);
        freeASegment(writer);

        disk.setCapacityBytes(disk.usedBytes() + 1);
        writer.advance(1_000_000_000);

        assertThat(writer.journal.recyclableBytes()).isZero();
        assertThat(writer.journal.isFull()).isFalse();
    }

    @Test
    void shouldNotOverwriteAFileThatABackupHasOpened(@TempDir Path source, @TempDir Path target) throws IOException {
        Disk files = new FileSystemDisk(source);
        try (RecyclingJournal writer = recycled(files, SMALL, FILLER)) {
            writer.append(bytes("saved"));
            JournalBackup.copy(source, target, (_, _) -> writer.fillUntilSegment(8, FILLER));
            assertThat(header(files, 8L * SEGMENT).isRecycled()).as("later files are recycled").isTrue();
        }
        assertHoldsTheSavedRecord(target);
    }

    @Test
    void shouldNotOverwriteAFileWithAHardLink(@TempDir Path source, @TempDir Path links) throws IOException {
        Disk files = new FileSystemDisk(source);
        try (RecyclingJournal writer = recycled(files, SMALL, FILLER)) {
            Path link = Files.createLink(links.resolve(RECYCLED), source.resolve(RECYCLED));
            writer.fillUntilSegment(4, FILLER);
            byte[] sealed = Files.readAllBytes(link);

            writer.fillUntilSegment(9, FILLER);

            assertThat(source.resolve(RECYCLED)).doesNotExist();
            assertThat(header(files, 9L * SEGMENT).isRecycled()).as("later files are recycled").isTrue();
            assertThat(link).hasBinaryContent(sealed);
        }
    }

    private static void assertHoldsTheSavedRecord(Path backup) throws IOException {
        var recovered = new SimulatedJournal.Recovered();
        var output = new StringWriter();
        assertThat(JournalInspector.verify(backup, recovered, new PrintWriter(output))).as("%s", output).isTrue();
        assertThat(recovered.payloads()).containsExactly("saved");
    }
}
