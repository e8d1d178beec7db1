package io.sluicemq.store.replica;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.store.SnapshotSource;
import io.sluicemq.store.UnsupportedJournalFormatException;
import io.sluicemq.store.sim.ManualWorkerScheduler;
import io.sluicemq.store.sim.SimulatedDisk;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class ReplicaTest {
    private static final String FILE = "checkpoint-0000000000000001";
    private static final String TEMP = FILE + ".new";

    private final List<byte[]> log = new ArrayList<>();
    private final Node node = new Node();
    private final Epoch epoch = node.replica.beginEpoch(node).join();

    ReplicaTest() throws IOException {}

    /** Commits and applies its proposals immediately. */
    private final class Node implements ReplicaListener, ConsensusLog {
        final SimulatedDisk files = new SimulatedDisk();
        final SimulatedDisk meta = new SimulatedDisk();
        ManualWorkerScheduler workers;
        Replica replica;
        IOException failure;
        long term = 1;
        long nanos;

        Node() throws IOException {
            Replica.create(files, meta, Map.of());
            open();
        }

        void open() throws IOException {
            workers = new ManualWorkerScheduler(() -> nanos);
            replica = Replica.open(files, meta, workers, this);
        }

        @Override
        public void propose(byte[] entry, Consumer<Throwable> onFailure) {
            log.add(entry);
            try {
                replica.apply(term, log.size() - 1, ByteBuffer.wrap(entry));
            } catch (IOException e) {
                onFailure.accept(e);
            }
        }

        @Override
        public long usableBytes() {
            return 1L << 40;
        }

        @Override
        public void onMarker(LogPosition position) {}

        @Override
        public void onDocumentsChanged() {}

        @Override
        public void onFailure(IOException cause) {
            failure = cause;
        }
    }

    private byte[] writeFile(int length) throws IOException {
        byte[] bytes = new byte[length];
        new SplittableRandom(length).nextBytes(bytes);
        epoch.disk().create(TEMP).write(ByteBuffer.wrap(bytes), 0);
        epoch.disk().rename(TEMP, FILE);
        node.replica.flush();
        return bytes;
    }

    private static void damage(SimulatedDisk disk, String name, String how) throws IOException {
        byte[] bytes = disk.content(name);
        switch (how) {
            case "delete" -> disk.delete(name);
            case "unreadable" -> disk.failSector(name, bytes.length / 2, true);
            case "truncate" -> disk.put(name, Arrays.copyOf(bytes, bytes.length - 1));
            default -> {
                bytes[bytes.length / 2] ^= 1;
                disk.put(name, bytes);
            }
        }
    }

    @ParameterizedTest
    @CsvSource({"1, 0, 1, true", "1, 0, 2, false", "1, 0, 0, false", "2, 0, 1, false", "1, 5, 1, false"})
    void shouldApplyOnlyTheNextEntryOfTheCurrentEpochAndTerm(long term, long id, long sequence, boolean counts)
            throws IOException {
        Replica follower = new Node().replica;
        follower.apply(1, 0, ByteBuffer.wrap(log.getFirst()));
        var entry = new ReplicaEntry(ReplicaEntry.Kind.DOCUMENT, id, sequence, 0, "users", ReplicaEntry.EMPTY);

        follower.apply(term, 1, ByteBuffer.wrap(entry.encode()));

        assertThat(follower.documents().containsKey("users")).isEqualTo(counts);
    }

    @Test
    void shouldEndTheEpochWhenItsEntryIsSkipped() {
        node.term++;

        assertThatThrownBy(() -> epoch.putDocument("users", new byte[1])).isInstanceOf(EpochEndedException.class);
        assertThat(epoch.ended()).isDone();
    }

    @Test
    void shouldLeaveChangesUnansweredUntilAnEndedEpochIsClosed() throws IOException {
        LeaderEpoch ended = (LeaderEpoch) epoch;
        ended.end("deposed");

        CompletableFuture<Void> change = ended.propose(ReplicaEntry.Kind.CREATE, TEMP, 0, ReplicaEntry.EMPTY);

        assertThat(change).isNotDone();
        assertThat(log).hasSize(1);
        ended.close();
        assertThatThrownBy(() -> ended.await(change)).isInstanceOf(EpochEndedException.class);
    }

    @Test
    void shouldStopAtAGapInTheLog() {
        assertThatThrownBy(() -> node.replica.apply(1, 2, ReplicaEntry.EMPTY))
                .isInstanceOf(CorruptReplicaException.class);
        assertThat(epoch.ended()).isDone();
    }

    @Test
    void shouldStopAtANewerFormatWithoutReportingCorruption() {
        assertThatThrownBy(() -> node.replica.apply(1, 1, ByteBuffer.wrap(new byte[] {2, 0})))
                .isInstanceOf(UnsupportedJournalFormatException.class);
    }

    @ParameterizedTest
    @CsvSource({"flip, true", "truncate, true", "delete, true", "flip, false", "truncate, false", "delete, false",
        "unreadable, true", "unreadable, false"})
    void shouldRefuseToOpenDamagedFiles(String how, boolean marker) throws IOException {
        writeFile(100);
        damage(marker ? node.meta : node.files, marker ? "marker" : FILE, how);

        assertThatThrownBy(node::open).isInstanceOf(CorruptReplicaException.class);
    }

    @ParameterizedTest
    @ValueSource(strings = {"flip", "truncate", "delete", "unreadable"})
    void shouldFindDamageInTheBackground(String how) throws IOException {
        writeFile(1200 << 10);
        scrub();
        assertThat(node.failure).isNull();

        damage(node.files, FILE, how);
        scrub();

        assertThat(node.failure).isInstanceOf(CorruptReplicaException.class);
    }

    private void scrub() {
        for (int i = 0; i < 15; i++) {
            node.nanos += TimeUnit.MINUTES.toNanos(1);
            node.workers.runAll();
        }
    }

    @Test
    void shouldEndTheEpochOnlyIfTheLocalCopyIsCorrupt() throws IOException {
        writeFile(100);
        node.replica.verify(FILE);
        assertThat(epoch.ended()).isNotDone();

        damage(node.files, FILE, "flip");
        node.replica.verify(FILE);

        assertThat(epoch.ended()).isDone();
    }

    @Test
    void shouldNotReplicateTheTruncationOfLocallyCorruptData() throws IOException {
        writeFile(100);
        damage(node.files, FILE, "flip");
        epoch.ended().thenRun(epoch::close);
        int entries = log.size();

        assertThatThrownBy(() -> epoch.disk().open(FILE).allocateZeros(50, 50)).isInstanceOf(EpochEndedException.class);

        assertThat(log).hasSize(entries);
        assertThat(node.failure).isInstanceOf(CorruptReplicaException.class);
    }

    @Test
    void shouldResumeADownloadOfAFileThatTheSourceHasDeleted() throws IOException {
        byte[] content = writeFile(1200 << 10);
        epoch.putDocument("users", new byte[1]);
        List<Long> offsets = new ArrayList<>();
        SnapshotSource source = observed((offset, bytes) -> {
            offsets.add(offset);
            if (offsets.size() == 2) {
                throw new EOFException();
            }
        });
        epoch.disk().delete(FILE);
        node.replica.flush();
        Node joiner = new Node();

        assertThatThrownBy(() -> joiner.replica.install(source)).isInstanceOf(EOFException.class);
        joiner.replica.install(source);

        assertThat(offsets).containsExactly(0L, 1L << 20, 1L << 20);
        assertThat(joiner.files.content(FILE)).isEqualTo(content);
        assertThat(joiner.replica.documents()).containsKey("users");
    }

    @Test
    void shouldDownloadAFileAgainAfterItsSyncFailed() throws IOException {
        byte[] content = writeFile(100);
        Node joiner = new Node();
        joiner.files.failSync(1);
        assertThatThrownBy(() -> joiner.replica.install(node.replica.openSnapshot())).isInstanceOf(IOException.class);
        joiner.replica.install(node.replica.openSnapshot());

        joiner.files.crash(new SplittableRandom(1), SimulatedDisk.Loss.ALL);
        joiner.open();

        assertThat(joiner.files.content(FILE)).isEqualTo(content);
    }

    @Test
    void shouldKeepEntriesThatAreReplayedAfterAFailedSync() throws IOException {
        epoch.disk().create(TEMP);
        int marker = (int) node.replica.flush().index();
        epoch.disk().open(TEMP).allocateZeros(0, 4);
        epoch.disk().open(TEMP).write(ByteBuffer.wrap(new byte[] {1, 2}), 0);
        node.files.failSync(1);
        assertThatThrownBy(node.replica::flush).isInstanceOf(IOException.class);
        node.open();
        for (int index = marker + 1; index < log.size(); index++) {
            node.replica.apply(1, index, ByteBuffer.wrap(log.get(index)));
        }
        node.replica.flush();

        node.files.crash(new SplittableRandom(1), SimulatedDisk.Loss.ALL);
        node.open();

        assertThat(node.files.content(node.files.list().getFirst().name())).containsExactly(1, 2, 0, 0);
    }

    @Test
    void shouldRejectACorruptDownloadAndAcceptTheNext() throws IOException {
        byte[] content = writeFile(100);
        Node joiner = new Node();

        assertThatThrownBy(() -> joiner.replica.install(observed((offset, bytes) -> bytes[0]++)))
                .hasMessageContaining("checksum");
        assertThat(joiner.replica.applied()).isEqualTo(LogPosition.NONE);

        joiner.replica.install(node.replica.openSnapshot());
        assertThat(joiner.files.content(FILE)).isEqualTo(content);
    }

    @ParameterizedTest
    @ValueSource(ints = {LocalSnapshot.MAX_OPEN_FILES, LocalSnapshot.MAX_OPEN_FILES + 1})
    void shouldKeepOnlyAFewDeletedFilesOpenForASnapshot(int deleted) throws IOException {
        List<String> names = new ArrayList<>();
        for (int i = 0; i < 50; i++) {
            names.add("checkpoint-%016d".formatted(i));
            epoch.disk().create(TEMP).write(ByteBuffer.wrap(new byte[] {(byte) i}), 0);
            epoch.disk().rename(TEMP, names.getLast());
        }
        SnapshotSource snapshot = node.replica.openSnapshot();
        for (String name : names.subList(0, deleted)) {
            epoch.disk().delete(name);
        }
        node.replica.flush();
        Node joiner = new Node();

        if (deleted > LocalSnapshot.MAX_OPEN_FILES) {
            assertThatThrownBy(() -> joiner.replica.install(snapshot)).hasMessageContaining("has been deleted");
            joiner.replica.install(node.replica.openSnapshot());
        } else {
            joiner.replica.install(snapshot);
            assertThat(joiner.files.content(names.getFirst())).containsExactly(0);
        }
        assertThat(joiner.files.content(names.getLast())).containsExactly(49);
    }

    @Test
    void shouldStopASourceWhoseFileDoesNotMatchItsChecksum() throws IOException {
        writeFile(100);
        damage(node.files, FILE, "flip");

        assertThatThrownBy(() -> new Node().replica.install(node.replica.openSnapshot()))
                .hasMessageContaining("checksum");

        assertThat(node.failure).isInstanceOf(CorruptReplicaException.class);
    }

    private interface ReadObserver {
        void onRead(long offset, byte[] bytes) throws IOException;
    }

    private SnapshotSource observed(ReadObserver observer) throws IOException {
        SnapshotSource snapshot = node.replica.openSnapshot();
        return new SnapshotSource() {
            @Override
            public byte[] marker() throws IOException {
                return snapshot.marker();
            }

            @Override
            public byte[] read(long fileId, long offset, int length) throws IOException {
                byte[] bytes = snapshot.read(fileId, offset, length);
                observer.onRead(offset, bytes);
                return bytes;
            }

            @Override
            public void close() throws IOException {
                snapshot.close();
            }
        };
    }
}
