package io.sluicemq.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.sluicemq.store.disk.DiskFullException;
import io.sluicemq.store.disk.FileSystemDisk;
import io.sluicemq.testkit.LogCapture;
import io.sluicemq.testkit.TestDeadline;
import io.sluicemq.testkit.ThreadLoop;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Uses a small tmpfs as a real full disk. Tests that need it are skipped if mounting is not permitted. */
@Tag("full")
class JournalDiskFullIT {

    private static final int MEBIBYTE = 1 << 20;
    private static final JournalOptions OPTIONS = JournalOptions.defaults()
            .withSegmentBytes(MEBIBYTE)
            .withBuffers(4, 64 << 10)
            .withMaxRecordBytes(64 << 10);

    @TempDir
    Path temp;

    private LogCapture capture;
    private Path mounted;
    private Path directory;

    @BeforeEach
    void capture() throws IOException {
        capture = new LogCapture();
        mounted = null;
        directory = Files.createDirectory(temp.resolve("log"));
    }

    @AfterEach
    void release() throws Exception {
        capture.close();
        if (mounted != null) {
            assertThat(command("umount", mounted.toString())).isEmpty();
        }
    }

    @Test
    void shouldAcceptOnlyReservedRecordsOnAFullDiskAndResume() throws Exception {
        mountSmallDisk(8);
        Path ballast = mounted.resolve("ballast");
        fill(ballast, 3 * MEBIBYTE);
        try (Appender journal = new Appender(OPTIONS)) {
            while (journal.state() == JournalState.Kind.OPEN) {
                journal.append(1, 10_000);
            }
            journal.awaitState(JournalState.Kind.FULL);
            assertThat(journal.journal.state().reason()).contains("not enough disk space in " + directory);
            assertThat(journal.append(1, 10)).isEqualTo(JournalClient.NO_CAPACITY);
            long settlement = journal.appendReserved(2, 100);
            assertThat(settlement).isPositive();
            journal.awaitDurable(settlement);
            // A failed allocation leaves no temporary file.
            assertThat(namesIn(directory)).noneMatch(name -> name.endsWith(".new"));

            Files.delete(ballast);

            journal.awaitState(JournalState.Kind.OPEN);
            long admitted = journal.append(1, 10);
            assertThat(admitted).isPositive();
            journal.awaitDurable(admitted);
            assertThat(journal.capacityEvents).isNotEmpty();
        }
        assertThat(recovered().payloads()).hasSameSizeAs(appended);
    }

    @Test
    void shouldKeepCheckpointsWhenANewOneDoesNotFit() throws Exception {
        mountSmallDisk(8);
        try (Appender journal = new Appender(OPTIONS)) {
            long first = journal.append(1, 10);
            assertThat(journal.checkpoint(10)).isNull();
            journal.awaitDurable(first);
            journal.awaitSegments(2);
            fill(mounted.resolve("ballast"), Long.MAX_VALUE);

            assertThat(journal.checkpoint(MEBIBYTE)).isInstanceOf(DiskFullException.class);

            assertThat(namesIn(directory)).noneMatch(name -> name.endsWith(".new"));
            Files.delete(mounted.resolve("ballast"));
            assertThat(journal.checkpoint(MEBIBYTE)).isNull();
        }
        assertThat(recovered().checkpoint).hasSize(1);
    }

    @Test
    void shouldLeaveNoFilesWhenTheFirstSegmentDoesNotFit() throws Exception {
        mountSmallDisk(2);
        fill(mounted.resolve("ballast"), 2 * MEBIBYTE - (256 << 10));

        assertThatThrownBy(() -> new Appender(OPTIONS))
                .isInstanceOf(DiskFullException.class)
                .hasMessage("no space left in " + directory);

        assertThat(directory).isEmptyDirectory();
    }

    /** Needs no tmpfs: the limit exceeds the size of any disk. */
    @Test
    void shouldRejectAppendsBelowTheDiskFreeLimit() throws Exception {
        try (Appender journal = new Appender(OPTIONS.withDiskFreeLimitBytes(Long.MAX_VALUE / 2))) {
            journal.awaitState(JournalState.Kind.FULL);
            assertThat(journal.append(1, 10)).isEqualTo(JournalClient.NO_CAPACITY);
            assertThat(journal.appendReserved(2, 10)).isPositive();
            assertThat(capture.messages(ch.qos.logback.classic.Level.WARN))
                    .singleElement()
                    .asString()
                    .startsWith("Journal is full; not accepting messages: ");
        }
    }

    @Test
    void shouldStayWithinTheMaximumSize() throws Exception {
        try (Appender journal = new Appender(OPTIONS.withMaxBytes(4 * MEBIBYTE))) {
            while (journal.state() == JournalState.Kind.OPEN) {
                journal.append(1, 10_000);
            }
            assertThat(journal.journal.state().reason()).contains("storage.max-size 4194304");
            assertThat(journal.append(1, 10)).isEqualTo(JournalClient.NO_CAPACITY);
            journal.awaitDurable(journal.appendReserved(2, 10));
            journal.awaitSegments(4); // closing would abandon the allocation of the last one
        }
        long bytes = 0;
        for (String name : namesIn(directory)) {
            bytes += Files.size(directory.resolve(name));
        }
        assertThat(bytes).isEqualTo(4 * MEBIBYTE);
        assertThat(recovered().payloads()).hasSameSizeAs(appended);
    }

    private void mountSmallDisk(int mebibytes) throws Exception {
        Path point = Files.createDirectory(temp.resolve("small"));
        String error;
        try {
            error = command("mount", "-t", "tmpfs", "-o", "size=" + mebibytes + "m", "none", point.toString());
        } catch (IOException e) {
            error = e.getMessage();
        }
        assumeTrue(error.isEmpty(),
                "Missing prerequisite: permission to mount a tmpfs (Debian package mount): " + error);
        mounted = point;
        directory = Files.createDirectory(point.resolve("log"));
    }

    /** Runs a command and returns its output, which is empty on success. */
    private static String command(String... words) throws IOException, InterruptedException {
        Process process = new ProcessBuilder(words).redirectErrorStream(true).start();
        String output = new String(process.getInputStream().readAllBytes());
        return process.waitFor() == 0 ? "" : "exit code " + process.exitValue() + ": " + output.strip();
    }

    /** Writes a file of this size, or until the disk is full. */
    private static void fill(Path file, long bytes) throws IOException {
        ByteBuffer chunk = ByteBuffer.allocate(4096);
        try (FileChannel channel =
                FileChannel.open(file, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
            for (long at = 0; at < bytes; at += chunk.capacity()) {
                channel.write(chunk.clear(), at);
            }
        } catch (IOException e) {
            assertThat(bytes).as("bytes requested when the disk filled").isEqualTo(Long.MAX_VALUE);
        }
    }

    private static List<String> namesIn(Path directory) throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            return files.map(file -> file.getFileName().toString()).toList();
        }
    }

    private SimulatedJournal.Recovered recovered() throws IOException {
        SimulatedJournal.Recovered recovered = new SimulatedJournal.Recovered();
        Journal.open(new FileSystemDisk(directory), OPTIONS, new ThreadWorkerScheduler("full-"), recovered);
        return recovered;
    }

    private final List<Long> appended = new ArrayList<>();

    /** A journal and the event loop that writes to it. */
    private final class Appender implements JournalListener, AutoCloseable {

        private final Journal journal;
        private final ThreadLoop loop = new ThreadLoop(0);
        private final JournalClient client;
        private final Queue<String> capacityEvents = new ConcurrentLinkedQueue<>();

        Appender(JournalOptions options) throws IOException {
            journal = Journal.open(
                    new FileSystemDisk(directory), options, new ThreadWorkerScheduler("full-"),
                    new SimulatedJournal.Recovered());
            client = journal.attach(loop, this);
            journal.start(null);
        }

        long append(int type, int bytes) throws Exception {
            return append(type, bytes, false);
        }

        long appendReserved(int type, int bytes) throws Exception {
            return append(type, bytes, true);
        }

        private long append(int type, int bytes, boolean reserved) throws Exception {
            CompletableFuture<Long> position = new CompletableFuture<>();
            loop.execute(
                    () -> position.complete(SimulatedJournal.append(client, type, "f".repeat(bytes), reserved)));
            long at = position.get(TestDeadline.SECONDS, TimeUnit.SECONDS);
            if (at != JournalClient.NO_CAPACITY) {
                appended.add(at);
            }
            return at;
        }

        /** Writes a single-chunk checkpoint; returns the failure, or null. */
        IOException checkpoint(int bytes) throws Exception {
            CompletableFuture<IOException> outcome = new CompletableFuture<>();
            Checkpoint checkpoint = journal.beginCheckpoint(journal.end());
            checkpoint.append(ByteBuffer.allocate(bytes));
            checkpoint.commit(loop, outcome::complete);
            return outcome.get(TestDeadline.SECONDS, TimeUnit.SECONDS);
        }

        JournalState.Kind state() {
            return journal.state().kind();
        }

        void awaitState(JournalState.Kind kind) {
            await().until(this::state, kind::equals);
        }

        void awaitDurable(long position) {
            await().until(() -> journal.durable() > position);
        }

        /** Waits until the journal has allocated this many segments. */
        void awaitSegments(int count) {
            await()
                    .until(() -> namesIn(directory).stream().filter(name -> name.endsWith(".log")).count() == count);
        }

        @Override
        public void onDurable(long position) {}

        @Override
        public void onCapacity() {
            capacityEvents.add("room");
        }

        @Override
        public void onStateChanged(JournalState state) {}

        @Override
        public void close() {
            journal.close();
            try {
                loop.close();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
