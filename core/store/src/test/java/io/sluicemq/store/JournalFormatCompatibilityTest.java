package io.sluicemq.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.store.disk.FileSystemDisk;
import io.sluicemq.store.sim.SimulatedDisk;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks that format 3 journals stay readable, and runs the inspector on one. */
class JournalFormatCompatibilityTest {

    @TempDir
    Path directory;

    private String output;

    /** Generates the contents of {@code format-3.zip}. Run once per format version. */
    static SimulatedDisk writeGolden() throws IOException {
        SimulatedDisk disk = new SimulatedDisk();
        SimulatedJournal journal = SimulatedJournal.started(disk);
        journal.append(1, "first");
        journal.append(239, "");
        journal.loop.run(() -> {
            journal.client.claim(3);
            journal.client.abort();
        });
        journal.run();
        journal.advanceMillis(100);
        for (int i = 0; i < 15; i++) {
            journal.appendWithRetry(2, i + ":" + "g".repeat(1000));
        }
        Checkpoint checkpoint = journal.journal.beginCheckpoint(journal.journal.end());
        checkpoint.append(ByteBuffer.wrap(SimulatedJournal.bytes("one")));
        checkpoint.append(ByteBuffer.wrap(SimulatedJournal.bytes("two")));
        checkpoint.commit(journal.loop, failure -> {});
        journal.run();
        journal.append(3, "last");
        journal.run();
        journal.journal.close();
        return disk;
    }

    @BeforeEach
    void unpack() throws IOException {
        try (InputStream in = JournalFormatCompatibilityTest.class.getResourceAsStream("format-3.zip");
                ZipInputStream zip = new ZipInputStream(in)) {
            for (ZipEntry entry = zip.getNextEntry(); entry != null; entry = zip.getNextEntry()) {
                Files.write(directory.resolve(Path.of(entry.getName()).getFileName()), zip.readAllBytes());
            }
        }
    }

    @Test
    void shouldReadFormat3() throws IOException {
        SimulatedJournal.Recovered recovered = new SimulatedJournal.Recovered();
        Journal journal = Journal.open(new FileSystemDisk(directory), SimulatedJournal.SMALL,
                new ThreadWorkerScheduler("golden-"), recovered);
        assertThat(journal.id()).isEqualTo(SimulatedJournal.ID);
        assertThat(recovered.checkpoint).containsExactly("one", "two");
        assertThat(recovered.payloads()).containsExactly("last");
        journal.close();
    }

    @Test
    void shouldReadFormat3WithoutItsCheckpoint() throws IOException {
        try (var checkpoints = Files.newDirectoryStream(directory, "checkpoint-*")) {
            for (Path file : checkpoints) {
                Files.delete(file);
            }
        }
        SimulatedJournal.Recovered recovered = new SimulatedJournal.Recovered();
        Journal.open(new FileSystemDisk(directory), SimulatedJournal.SMALL, new ThreadWorkerScheduler("golden-"),
                recovered);
        assertThat(recovered.payloads()).hasSize(18).startsWith("first", "").endsWith("last");
        assertThat(recovered.records.get(1).type()).isEqualTo(239);
    }

    @Test
    void shouldWriteFormat3ByteForByte() throws IOException {
        SimulatedDisk disk = writeGolden();
        for (SimulatedDisk.Entry each : disk.list()) {
            assertThat(directory.resolve(each.name())).hasBinaryContent(disk.content(each.name()));
        }
        try (var files = Files.list(directory)) {
            assertThat(files).hasSize(disk.list().size());
        }
    }

    @Test
    void shouldVerifyAndDump() throws IOException {
        assertThat(verify()).isTrue();
        assertThat(output).contains("preallocated, unused", "the journal ends at offset", "intact")
                .contains("2 chunks, replay starts at");
        assertThat(dump(0, true)).isTrue();
        assertThat(output).contains("4096 type 1, 5 bytes: 6669727374", "pad", "seal, next segment: 16384",
                "mark, synced before: ");
        assertThat(dump(16_384, false)).isTrue();
        assertThat(output).doesNotContain("4096 type 1,", SegmentHeader.fileName(0)).contains("type 3, 4 bytes");
    }

    @Test
    void shouldReportTheLocationOfCorruptionWithoutModifyingFiles() throws IOException {
        Path first = directory.resolve(SegmentHeader.fileName(0));
        byte[] bytes = Files.readAllBytes(first);
        bytes[4096 + 14] ^= 1;
        Files.write(first, bytes);
        assertThat(verify()).isFalse();
        assertThat(output).contains("CORRUPT " + first.getFileName() + " at offset 4096");
        assertThat(first).hasBinaryContent(bytes);
    }

    /** All remaining files are intact. */
    @Test
    void shouldNoticeThatAFileIsMissing() throws IOException {
        Files.delete(directory.resolve(SegmentHeader.fileName(16_384)));
        assertThat(verify()).isFalse();
        assertThat(output)
                .contains(
                        "CORRUPT 0000000000004000.log at offset 0: the segment containing replay position 23528 ");
    }

    @Test
    void shouldReportForeignFiles() throws IOException {
        Files.writeString(directory.resolve("notes.txt"), "mine");
        assertThat(verify()).isFalse();
        assertThat(output).contains("UNSUPPORTED", "notes.txt is not a journal file");
    }

    @Test
    void shouldFailToVerifyADirectoryWithoutAJournal() throws IOException {
        assertThat(JournalInspector.hasSegments(directory)).isTrue();
        Path empty = Files.createDirectory(directory.resolve("empty"));
        assertThat(JournalInspector.hasSegments(empty)).isFalse();
        assertThatThrownBy(() -> JournalInspector.verify(
                empty, new SimulatedJournal.Recovered(), new PrintWriter(new StringWriter())))
                .isInstanceOf(IOException.class)
                .hasMessage("no journal in " + empty + ": no .log file found");
    }

    private boolean verify() throws IOException {
        return run(out -> JournalInspector.verify(directory, new SimulatedJournal.Recovered(), out));
    }

    private boolean dump(long from, boolean payloads) throws IOException {
        return run(out -> JournalInspector.dump(directory, from, payloads, (type, payload) -> "", out));
    }

    private interface Inspection {
        boolean at(PrintWriter out) throws IOException;
    }

    private boolean run(Inspection look) throws IOException {
        StringWriter text = new StringWriter();
        try (PrintWriter out = new PrintWriter(text)) {
            return look.at(out);
        } finally {
            output = text.toString();
        }
    }
}
