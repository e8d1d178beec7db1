package io.sluicemq.simulation.cluster;

import io.sluicemq.store.CorruptJournalException;
import io.sluicemq.store.SnapshotSource;
import io.sluicemq.store.disk.Disk;
import io.sluicemq.store.disk.DiskFullException;
import io.sluicemq.store.replica.Epoch;
import io.sluicemq.store.replica.LogPosition;
import io.sluicemq.store.replica.Replica;
import io.sluicemq.store.replica.ReplicaListener;
import io.sluicemq.store.sim.RecyclingJournal;
import io.sluicemq.store.sim.SimulatedDisk;
import io.sluicemq.store.sim.SimulatedFaultException;
import io.sluicemq.testkit.ClusterHistory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;

/** One node: a real replica on simulated disks, and a broker engine for as long as the node believes that it leads. */
final class SimulatedMember {
    final SimulatedDisk files = new SimulatedDisk();
    Replica replica;
    SimulatedLeader engine;

    private final ClusterSimulation simulation;
    private final SimulatedConsensus log;
    private final SplittableRandom random;
    private final int id;
    private final SimulatedDisk meta = new SimulatedDisk();
    private NestedWorkerScheduler workers;
    private FailureListener listener;
    private CompletableFuture<Epoch> epoch;
    private long epochTerm;
    private long partitionedUntil;
    private boolean failed;

    SimulatedMember(ClusterSimulation simulation, int id) throws IOException {
        this.simulation = simulation;
        this.log = simulation.log;
        this.random = simulation.random;
        this.id = id;
        if (simulation.adoptsJournal) {
            try (var single = new RecyclingJournal(files, SimulatedLeader.OPTIONS, SimulatedLeader.JOURNAL_ID)) {
                single.fillUntilSegment(3, "stale".repeat(200).getBytes(StandardCharsets.US_ASCII));
            }
        }
        Replica.create(files, meta, Map.of());
        open();
    }

    private void open() throws IOException {
        failed = false;
        listener = new FailureListener();
        workers = new NestedWorkerScheduler(simulation);
        Disk markerDisk = new ForwardingDisk(meta) {
            @Override
            public void syncDirectory() throws IOException {
                super.syncDirectory();
                if (simulation.worker.equals("replica")) {
                    apply(random.nextInt(8)); // entries arrive while a marker is being written
                }
            }
        };
        replica = Replica.open(files, markerDisk, workers, listener);
    }

    void crash() throws IOException {
        demote();
        SimulatedDisk.Loss loss = SimulatedDisk.Loss.values()[random.nextInt(SimulatedDisk.Loss.values().length)];
        files.crash(random, loss);
        meta.crash(random, loss);
        open();
    }

    /** Causes a crash in the middle of a later entry, marker or catch-up. */
    void failDisk() {
        SimulatedDisk disk = random.nextBoolean() ? files : meta;
        if (random.nextBoolean()) {
            disk.failSync(random.nextInt(1, 4));
        } else {
            disk.failWrite(random.nextInt(1, 4));
        }
    }

    void partition() {
        partitionedUntil = simulation.steps + random.nextInt(800);
    }

    void step() throws IOException {
        if (failed) {
            crash();
        }
        if (!replica.isComplete()) {
            demote();
            if (simulation.steps >= partitionedUntil && random.nextInt(10) == 0) {
                catchUpFrom(simulation.anyMember());
            }
        } else if (simulation.steps >= partitionedUntil || id == log.leader) {
            apply(random.nextInt(6));
            updateRole();
        }
        workers.step();
        if (engine != null) {
            engine.step();
        }
    }

    void apply(int count) throws IOException {
        if (!replica.isComplete()) {
            return;
        }
        long first = replica.applied().index() + 1;
        for (long index = first; index < Math.min(first + count, log.committed.size()) && !failed; index++) {
            SimulatedConsensus.Entry entry = log.committed.get((int) index);
            replica.apply(entry.term(), index, ByteBuffer.wrap(entry.bytes()));
        }
    }

    private void updateRole() throws IOException {
        if (epoch == null) {
            if (id == log.leader) {
                epochTerm = log.term;
                epoch = replica.beginEpoch(log.logOf(id));
            }
        } else if (engine == null && hasBegun()) {
            startEngine(epoch.join());
        } else if (isDeposed() && random.nextInt(10) == 0) {
            demote();
        }
    }

    /** Like the server, tolerates that a catch-up has ended the epoch and written a part of its files. */
    private void startEngine(Epoch begun) throws IOException {
        engine = new SimulatedLeader(simulation, begun);
        try {
            engine.start();
        } catch (CorruptJournalException e) {
            if (!begun.ended().isDone()) {
                throw e;
            }
            replica.verify(e.file());
        }
    }

    private boolean hasBegun() {
        return epoch != null && epoch.isDone() && !epoch.isCompletedExceptionally();
    }

    private boolean isDeposed() {
        return epochTerm != log.term
                || epoch.isCompletedExceptionally()
                || hasBegun() && epoch.join().ended().isDone();
    }

    private void demote() {
        replica.endEpoch("demoted");
        if (hasBegun()) {
            epoch.join().close();
            String reason = epoch.join().ended().join();
            ClusterHistory.check(!reason.startsWith(Epoch.DATA_LOST), reason, "member " + id);
        }
        epoch = null;
        engine = null;
    }

    /** Copies from a member that keeps applying entries, over a connection that may fail. */
    void catchUpFrom(SimulatedMember source) throws IOException {
        if (source == this || id == log.leader || !source.replica.isComplete()) {
            return;
        }
        boolean wasComplete = replica.isComplete();
        try (SnapshotSource snapshot = source.replica.openSnapshot()) {
            long capacity = simulation.hasSmallDisks ? source.files.usedBytes() : Long.MAX_VALUE;
            replica.install(new SnapshotSource() {
                @Override
                public byte[] marker() throws IOException {
                    return snapshot.marker();
                }

                @Override
                public byte[] read(long fileId, long offset, int length) throws IOException {
                    source.apply(random.nextInt(4));
                    source.replica.flush();
                    if (simulation.injects(8)) {
                        throw new SimulatedFaultException("simulated connection failure");
                    }
                    return snapshot.read(fileId, offset, length);
                }

                @Override
                public void close() {}
            }, () -> capacity - files.usedBytes());
        } catch (DiskFullException e) {
            // Later writes can make this member's files longer than the source's. The final phase requires that it fits.
            ClusterHistory.check(simulation.hasSmallDisks, "a large disk is full", e);
        } finally {
            simulation.incompleteCopies += wasComplete && !replica.isComplete() ? 1 : 0;
        }
    }

    private final class FailureListener implements ReplicaListener {
        @Override
        public void onMarker(LogPosition position) {}

        @Override
        public void onDocumentsChanged() {}

        @Override
        public void onFailure(IOException cause) {
            // A worker that was waiting when its process crashed still finishes its step, on files that have changed.
            if (listener == this) {
                failed = true;
                simulation.onError(cause);
            }
        }
    }
}
