package io.sluicemq.simulation.cluster;

import io.sluicemq.store.replica.ConsensusLog;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/** A consensus log that rejects, delays and truncates uncommitted entries, and reports failures late. */
final class SimulatedConsensus {
    record Entry(long term, byte[] bytes) {}

    final List<Entry> committed = new ArrayList<>();
    long term;
    int leader = -1;

    private final ClusterSimulation simulation;
    private final ArrayDeque<Entry> uncommitted = new ArrayDeque<>();
    private final ArrayDeque<Runnable> delayed = new ArrayDeque<>();
    private int lastBegin;
    private long sequence;

    SimulatedConsensus(ClusterSimulation simulation) {
        this.simulation = simulation;
    }

    ConsensusLog logOf(int node) {
        int writeBytes = simulation.random.nextInt(200, 3000);
        return new ConsensusLog() {
            @Override
            public void propose(byte[] entry, Consumer<Throwable> onFailure) {
                if (simulation.injects(200)) {
                    delayed.add(() -> append(node, entry, onFailure));
                } else {
                    append(node, entry, onFailure);
                }
            }

            @Override
            public long usableBytes() {
                return 1L << 40;
            }

            @Override
            public int maxWriteBytes() {
                return writeBytes;
            }
        };
    }

    private void append(int node, byte[] entry, Consumer<Throwable> onFailure) {
        boolean rejected = node != leader || simulation.injects(200);
        if (!rejected) {
            uncommitted.add(new Entry(term, entry));
        }
        if (rejected || simulation.injects(500)) {
            delayed.add(() -> onFailure.accept(new IOException("simulated rejection or timeout")));
        }
    }

    void step() {
        commitSome();
        if (!delayed.isEmpty() && simulation.random.nextInt(20) == 0) {
            delayed.remove().run();
        }
    }

    boolean hasDelayed() {
        return !delayed.isEmpty();
    }

    void elect(int node) {
        commitSome();
        uncommitted.clear();
        leader = node;
        committed.add(new Entry(++term, new byte[0]));
    }

    private void commitSome() {
        for (int count = simulation.random.nextInt(uncommitted.size() + 1); count > 0; count--) {
            Entry entry = uncommitted.remove();
            committed.add(simulation.fault == PlantedFault.NO_APPLY_RULE ? renumber(entry) : entry);
        }
    }

    /** Rewrites the entry's header so that it passes the apply rule. */
    private Entry renumber(Entry entry) {
        boolean begins = entry.bytes[1] == 0;
        if (begins) {
            lastBegin = committed.size();
            sequence = 0;
            return entry;
        }
        ByteBuffer.wrap(entry.bytes).position(2).putLong(lastBegin).putLong(++sequence);
        return new Entry(committed.get(lastBegin).term, entry.bytes);
    }
}
