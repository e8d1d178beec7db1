package io.sluicemq.store;

import io.sluicemq.store.sim.ManualWorkerScheduler;
import io.sluicemq.store.sim.SimulatedDisk;
import io.sluicemq.testkit.ManualLoop;
import io.sluicemq.testkit.ManualLoopGroup;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.random.RandomGenerator;

/** A journal on a simulated disk with manually driven loops and workers. Records listener events for assertions. */
final class SimulatedJournal {

    static final JournalOptions SMALL = JournalOptions.defaults()
            .withSegmentBytes(16 << 10)
            .withBuffers(4, 2048)
            .withMaxRecordBytes(64 << 10)
            .withReads(1, 4, 4096, 1024)
            .withCompaction(0.25, 1 << 30);
    static final UUID ID = new UUID(0x1234, 0x5678);

    final SimulatedDisk disk;
    final JournalOptions options;
    final ManualLoopGroup loops = new ManualLoopGroup(2);
    final ManualLoop loop = loops.get(0);
    /** Runs when a worker reads the clock, to simulate a concurrent thread. */
    Runnable onClock = () -> {
    };
    final ManualWorkerScheduler workers = new ManualWorkerScheduler(() -> {
        onClock.run();
        return loops.nanoTime();
    });
    final Recovered recovered = new Recovered();
    final List<Long> durableEvents = new ArrayList<>();
    final List<JournalState> states = new ArrayList<>();
    int capacityEvents;
    final Journal journal;
    final JournalClient client;

    /** Collects the replayed data. */
    static final class Recovered implements JournalReplayVisitor {
        final List<String> checkpoint = new ArrayList<>();
        final List<Found> records = new ArrayList<>();
        final List<Move> moves = new ArrayList<>();
        /** Records and moves, in replay order. */
        final List<Object> events = new ArrayList<>();

        record Move(long from, long to, String payload) {}

        record Found(long position, int type, String payload) {}

        @Override
        public void checkpoint(long position, ByteBuffer chunk) {
            checkpoint.add(text(chunk));
        }

        @Override
        public void record(long position, int type, ByteBuffer payload) {
            Found found = new Found(position, type, text(payload));
            records.add(found);
            events.add(found);
        }

        @Override
        public void moved(long from, long to, int type, ByteBuffer payload) {
            Move move = new Move(from, to, text(payload));
            moves.add(move);
            events.add(move);
        }

        List<String> payloads() {
            return records.stream().map(Found::payload).toList();
        }
    }

    SimulatedJournal(SimulatedDisk disk, JournalOptions options) throws IOException {
        this.disk = disk;
        this.options = options;
        journal = Journal.open(disk, options, workers, recovered, ID);
        client = journal.attach(loop, new JournalListener() {
            @Override
            public void onDurable(long position) {
                durableEvents.add(position);
            }

            @Override
            public void onCapacity() {
                capacityEvents++;
            }

            @Override
            public void onStateChanged(JournalState state) {
                states.add(state);
            }
        });
    }

    static SimulatedJournal started(SimulatedDisk disk) throws IOException {
        return started(disk, SMALL);
    }

    static SimulatedJournal started(SimulatedDisk disk, JournalOptions options) throws IOException {
        SimulatedJournal journal = new SimulatedJournal(disk, options);
        journal.journal.start(null);
        journal.run();
        return journal;
    }

    static String text(ByteBuffer bytes) {
        byte[] copy = new byte[bytes.remaining()];
        bytes.duplicate().get(copy);
        return new String(copy, java.nio.charset.StandardCharsets.ISO_8859_1);
    }

    static byte[] bytes(String text) {
        return text.getBytes(java.nio.charset.StandardCharsets.ISO_8859_1);
    }

    /** Returns the position, or -1. */
    long append(int type, String payload) {
        return loop.call(() -> append(client, type, payload, false));
    }

    long appendReserved(int type, String payload) {
        return loop.call(() -> append(client, type, payload, true));
    }

    static long append(JournalClient client, int type, String payload, boolean reserved) {
        byte[] bytes = bytes(payload);
        long position = reserved ? client.claimReserved(bytes.length) : client.claim(bytes.length);
        if (position != JournalClient.NO_CAPACITY) {
            client.payload().order(ByteOrder.LITTLE_ENDIAN).put(bytes);
            client.commit(type);
        }
        return position;
    }

    /** Appends, running the workers if there is no capacity. */
    long appendWithRetry(int type, String payload) {
        long position = append(type, payload);
        for (int i = 0; position == JournalClient.NO_CAPACITY && i < 10; i++) {
            run();
            position = append(type, payload);
        }
        if (position == JournalClient.NO_CAPACITY) {
            throw new AssertionError("no capacity: " + journal.state());
        }
        return position;
    }

    /** Runs until idle. */
    void run() {
        boolean busy = true;
        while (busy) {
            loops.runAll();
            busy = workers.runAll();
        }
    }

    void advanceMillis(long millis) {
        loops.advance(millis * 1_000_000);
        run();
    }

    /** Runs one step; returns false if idle. */
    boolean step(RandomGenerator random) {
        loops.runAll(random);
        return workers.step(random);
    }

    void crash(RandomGenerator random, SimulatedDisk.Loss loss) {
        disk.crash(random, loss);
    }
}
