package io.sluicemq.store.replica;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.store.SnapshotSource;
import io.sluicemq.store.disk.Disk;
import io.sluicemq.store.disk.DiskFullException;
import io.sluicemq.store.sim.ManualWorkerScheduler;
import io.sluicemq.store.sim.SimulatedDisk;
import io.sluicemq.store.sim.SimulatedFaultException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** A follower has six files. Meanwhile the leader has deleted five of them, and has written five others. */
class SmallDiskCatchUpTest {

    private static final int FILE_BYTES = 2000;

    private final List<byte[]> log = new ArrayList<>();
    private final Node leader = new Node();
    private final Epoch epoch = leader.replica.beginEpoch(leader).join();
    private final int entriesOfFollower;
    private final Map<String, ByteBuffer> oldFiles;

    /** Lacks the leader's last changes, and therefore has a file that the leader has deleted. */
    private final Node otherFollower = new Node();

    SmallDiskCatchUpTest() throws IOException {
        write(0, 6);
        entriesOfFollower = log.size();
        oldFiles = leader.contents();
        for (int i = 1; i < 5; i++) {
            epoch.disk().delete(name(i));
        }
        write(6, 10);
        otherFollower.applyUpTo(log.size());
        epoch.disk().delete(name(0));
        write(10, 11);
    }

    private final class Node implements ReplicaListener, ConsensusLog {
        final SimulatedDisk files = new SimulatedDisk();
        final SimulatedDisk meta = new SimulatedDisk();
        Replica replica;

        Node() throws IOException {
            Replica.create(files, meta, Map.of());
            open();
        }

        void open() throws IOException {
            replica = Replica.open(files, meta, new ManualWorkerScheduler(() -> 0), this);
        }

        void applyUpTo(int end) throws IOException {
            for (int index = (int) replica.applied().index() + 1; index < end; index++) {
                replica.apply(1, index, ByteBuffer.wrap(log.get(index)));
            }
        }

        Map<String, ByteBuffer> contents() throws IOException {
            replica.flush();
            Map<String, ByteBuffer> all = new TreeMap<>();
            for (Disk.Entry file : files.list()) {
                all.put(file.name(), ByteBuffer.wrap(files.content(file.name())));
            }
            return all;
        }

        void catchUpFrom(Node source) throws IOException {
            try (SnapshotSource snapshot = source.replica.openSnapshot()) {
                replica.install(snapshot);
            }
        }

        @Override
        public void propose(byte[] entry, Consumer<Throwable> onFailure) {
            log.add(entry);
            try {
                applyUpTo(log.size());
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
        public void onFailure(IOException cause) {}
    }

    private static String name(int number) {
        return "%016x.log".formatted(number * 4096);
    }

    private void write(int from, int to) throws IOException {
        for (int i = from; i < to; i++) {
            byte[] bytes = new byte[FILE_BYTES];
            new SplittableRandom(i).nextBytes(bytes);
            epoch.disk().create(name(i) + ".new").write(ByteBuffer.wrap(bytes), 0);
            epoch.disk().rename(name(i) + ".new", name(i));
        }
    }

    private Node follower(int capacityInFiles) throws IOException {
        Node follower = new Node();
        follower.applyUpTo(entriesOfFollower);
        follower.replica.flush();
        follower.files.setCapacityBytes((long) capacityInFiles * FILE_BYTES);
        return follower;
    }

    /** Fails the last read of a catch-up from the leader. */
    private void interruptCatchUp(Node follower) throws IOException {
        try (SnapshotSource snapshot = leader.replica.openSnapshot()) {
            assertThatThrownBy(() -> follower.replica.install(new SnapshotSource() {
                @Override
                public byte[] marker() throws IOException {
                    return snapshot.marker();
                }

                @Override
                public byte[] read(long fileId, long offset, int length) throws IOException {
                    if (fileId == 10) {
                        throw new SimulatedFaultException("the leader is lost");
                    }
                    return snapshot.read(fileId, offset, length);
                }

                @Override
                public void close() {}
            })).isInstanceOf(SimulatedFaultException.class);
        }
    }

    @Test
    void shouldKeepTheOldStateWhileBothFit() throws IOException {
        Node follower = follower(11);

        interruptCatchUp(follower);

        follower.open();
        assertThat(follower.replica.isComplete()).isTrue();
        assertThat(follower.contents()).isEqualTo(oldFiles);
    }

    @Test
    void shouldDeleteOnlyWhatIsNeededAndThenNeitherApplyNorLeadNorServe() throws IOException {
        Node follower = follower(9);

        interruptCatchUp(follower);

        follower.open();
        assertThat(follower.contents()).containsOnlyKeys(name(2), name(3), name(4), name(5));
        assertThat(follower.replica.isComplete()).isFalse();
        assertThat(follower.replica.beginEpoch(follower)).isCompletedExceptionally();
        assertThatThrownBy(follower.replica::openSnapshot).hasMessageContaining("incomplete");
        assertThatThrownBy(() -> follower.applyUpTo(log.size())).hasMessageContaining("incomplete");
    }

    @Test
    void shouldDeleteNothingIfTheSourceDoesNotFit() throws IOException {
        write(11, 13);
        Node follower = follower(7);

        assertThatThrownBy(() -> follower.catchUpFrom(leader)).isInstanceOf(DiskFullException.class);

        follower.open();
        assertThat(follower.replica.isComplete()).isTrue();
        assertThat(follower.contents()).isEqualTo(oldFiles);
    }

    @Test
    void shouldResumeFromAMemberThatStillHasADeletedFile() throws IOException {
        Node follower = follower(6);
        interruptCatchUp(follower);

        follower.catchUpFrom(otherFollower);

        assertThat(follower.replica.isComplete()).isTrue();
        assertThat(follower.contents()).isEqualTo(otherFollower.contents());
    }

    @ParameterizedTest
    @EnumSource
    void shouldLoseNothingInACrashAtAnyStepThatIsFollowedByTheLossOfTheLeader(SimulatedDisk.Loss loss)
            throws IOException {
        int incomplete = 0;
        for (boolean inMarker : List.of(false, true)) {
            for (int step = 0, steps = 1; step < steps; step++) {
                Node follower = follower(7);
                (inMarker ? follower.meta : follower.files).haltAfter(step);
                try {
                    follower.catchUpFrom(leader);
                } catch (SimulatedFaultException e) {
                    steps++;
                }
                SplittableRandom random = new SplittableRandom(step);
                follower.files.crash(random, loss);
                follower.meta.crash(random, loss);
                follower.open();

                assertThat(follower.replica.applied().index()).isGreaterThanOrEqualTo(entriesOfFollower - 1);
                if (follower.replica.isComplete()) {
                    assertThat(follower.contents()).as("step " + step).isIn(oldFiles, leader.contents());
                } else {
                    incomplete++;
                }
                follower.catchUpFrom(otherFollower);
                follower.files.setCapacityBytes(Long.MAX_VALUE);
                follower.applyUpTo(log.size());
                assertThat(follower.contents()).as("step " + step).isEqualTo(leader.contents());
            }
        }
        assertThat(incomplete).isGreaterThan(20);
    }
}
