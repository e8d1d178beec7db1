package io.sluicemq.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.store.sim.SimulatedDisk;
import io.sluicemq.store.sim.SimulatedDisk.Loss;
import io.sluicemq.testkit.LogCapture;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.TreeSet;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Tag;
import net.jqwik.api.lifecycle.AfterTry;
import net.jqwik.api.lifecycle.BeforeTry;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Runs seeded appends, removals, checkpoints, compaction, disk faults and crashes. The recovered state must match a
 * prefix of the operations that includes all durable ones, and every live record must be readable.
 */
class CompactionCrashIT {

    private static final int LIVES = 6;
    private static final JournalOptions OPTIONS = SimulatedJournal.SMALL;

    private LogCapture capture;

    /** Simulated failures would otherwise log stack traces. */
    @BeforeEach
    @BeforeTry
    void capture() {
        capture = new LogCapture();
    }

    @AfterEach
    @AfterTry
    void release() {
        capture.close();
    }

    /** An operation and its journal position. Payloads are unique. */
    private sealed interface Operation {
        long position();

        record Add(long position, String payload) implements Operation {}

        record Remove(long position, String payload) implements Operation {}
    }

    /** Counts the scenarios exercised, to verify coverage. */
    private static final class Coverage {
        private int moves;
        private int full;
        private int resumed;
        private int deleted;
        private int cut;
        private int recycledCut;
        private int checkpoints;
        private int failedCheckpoints;
        private int failures;
    }

    private final Coverage coverage = new Coverage();
    /** All operations not lost in a crash, ordered by position. */
    private final List<Operation> operations = new ArrayList<>();
    private int payloads;

    @Property(tries = 100)
    @Tag("full")
    void shouldRecoverExactlyAPrefixOfTheOperations(@ForAll long seed) throws IOException {
        run(seed, new SyncMode.Always(), List.of(Loss.values()));
    }

    @Property(tries = 40)
    @Tag("full")
    void shouldLoseNothingInAnySyncModeWhenTheProcessIsKilled(@ForAll long seed) throws IOException {
        run(seed, lazyMode(seed), List.of(Loss.NONE));
    }

    /**
     * In these modes a power loss may lose a removal whose target was already deleted. No other recovered position may
     * be missing.
     */
    @Property(tries = 40)
    @Tag("full")
    void shouldKeepSyncedRecordsInAnySyncModeAfterPowerLoss(@ForAll long seed) throws IOException {
        run(seed, lazyMode(seed), List.of(Loss.values()));
    }

    private static SyncMode lazyMode(long seed) {
        return (seed & 1) == 0 ? new SyncMode.Interval(50) : new SyncMode.Os();
    }

    @Test
    @org.junit.jupiter.api.Tag("full")
    void shouldCoverAllScenariosWithinAFewSeeds() throws IOException {
        for (long seed = 0; seed < 30; seed++) {
            run(seed, new SyncMode.Always(), List.of(Loss.values()));
        }
        assertThat(coverage.moves).as("moves").isPositive();
        assertThat(coverage.full).as("full disks").isPositive();
        assertThat(coverage.resumed).as("disks with space freed").isPositive();
        assertThat(coverage.deleted).as("deleted segments").isPositive();
        assertThat(coverage.cut).as("torn tails").isPositive();
        assertThat(coverage.recycledCut).as("torn tails in recycled segments").isPositive();
        assertThat(coverage.checkpoints).as("checkpoints").isPositive();
        assertThat(coverage.failedCheckpoints).as("checkpoints on a full disk").isPositive();
        assertThat(coverage.failures).as("failed journals").isPositive();
    }

    private void run(long seed, SyncMode mode, List<Loss> losses) throws IOException {
        operations.clear();
        Random random = new Random(seed);
        SimulatedDisk disk = new SimulatedDisk();
        long confirmed = 0;
        for (int life = 0; life < LIVES; life++) {
            RecordOwner owner = new RecordOwner(new SimulatedJournal(disk, OPTIONS.withSync(mode)));
            owner.recover();
            List<Long> gone = check(owner, confirmed);
            if (mode instanceof SyncMode.Always) {
                assertThat(gone).as("deleted too early").isEmpty();
            }
            owner.start();
            owner.settle(gone);
            checkReads(owner);
            owner.live(random);
            Loss loss = losses.get(random.nextInt(losses.size()));
            confirmed = loss == Loss.NONE ? owner.journal.journal.durable() : owner.journal.journal.synced();
            owner.journal.crash(random, loss);
        }
    }

    /** Returns the positions of removed records whose segments were deleted. */
    private List<Long> check(RecordOwner owner, long confirmed) {
        RecoveryReport report = owner.journal.journal.recovery();
        coverage.cut += report.truncatedBytes() > 0 ? 1 : 0;
        if (report.truncatedFile() instanceof String torn
                && owner.journal.disk.content(torn)[8] == SegmentHeader.RECYCLED_FORMAT) {
            coverage.recycledCut++;
        }
        assertThat(report.end()).isGreaterThanOrEqualTo(confirmed);
        TreeSet<String> everRemoved = new TreeSet<>();
        for (Operation operation : operations) {
            if (operation instanceof Operation.Remove(long position, String payload)) {
                everRemoved.add(payload);
            }
        }
        operations.removeIf(each -> each.position() >= report.end());
        TreeSet<String> expected = new TreeSet<>();
        for (Operation operation : operations) {
            switch (operation) {
                case Operation.Add(long position, String payload) -> expected.add(payload);
                case Operation.Remove(long position, String payload) -> expected.remove(payload);
            }
        }
        assertThat(new TreeSet<>(owner.records.values())).isEqualTo(expected);
        assertThat(owner.records).hasSameSizeAs(expected);
        List<Long> gone = owner.records.keySet().stream()
                .filter(position -> !owner.journal.journal.contains(position))
                .toList();
        assertThat(everRemoved).containsAll(gone.stream().map(owner.records::get).toList());
        return gone;
    }

    /** Reads each record, retrying at the new position after a concurrent move. */
    private static void checkReads(RecordOwner owner) {
        for (String payload : List.copyOf(owner.records.values())) {
            long position;
            List<String> seen;
            do {
                position = owner.positionOf(payload);
                long[] positions = {position};
                seen = new ArrayList<>();
                JournalReadCallback batch = JournalTest.collect(seen);
                owner.journal.loop.run(() -> assertThat(owner.journal.client.read(positions, 0, 1, batch)).isTrue());
                owner.journal.run();
            } while (seen.getFirst().startsWith("done") && position != owner.positionOf(payload));
            assertThat(seen).containsExactly(payload, "done 1");
        }
    }

    /** Owns records on one loop and releases each only after its removal is durable. */
    private final class RecordOwner implements CompactionListener {

        private record Removed(long by, long position, int payloadBytes) {}

        private final SimulatedJournal journal;
        private final TreeMap<Long, String> records = new TreeMap<>();
        private final ArrayDeque<Removed> removed = new ArrayDeque<>();

        RecordOwner(SimulatedJournal journal) {
            this.journal = journal;
        }

        /** A removal written before a move was applied uses the old position. */
        void recover() {
            for (String chunk : journal.recovered.checkpoint) {
                int bar = chunk.indexOf('|');
                records.put(Long.parseLong(chunk.substring(0, bar)), chunk.substring(bar + 1));
            }
            Map<Long, Long> movedTo = new HashMap<>();
            for (Object event : journal.recovered.events) {
                switch (event) {
                    case SimulatedJournal.Recovered.Move(long from, long to, String payload) -> {
                        movedTo.put(from, to);
                        if (records.remove(from) != null) {
                            records.put(to, payload);
                        }
                    }
                    case SimulatedJournal.Recovered.Found(long position, int type, String payload) when type == 1 ->
                        records.put(position, payload);
                    case SimulatedJournal.Recovered.Found(long position, int type, String payload) -> {
                        Long at = Long.valueOf(payload);
                        while (at != null) {
                            records.remove(at);
                            at = movedTo.get(at);
                        }
                    }
                    default -> throw new AssertionError(event);
                }
            }
        }

        long positionOf(String payload) {
            return records.entrySet().stream()
                    .filter(each -> each.getValue().equals(payload))
                    .findFirst()
                    .orElseThrow()
                    .getKey();
        }

        void start() {
            records.forEach((position, payload) -> {
                if (journal.journal.contains(position)) {
                    journal.journal.retain(position, payload.length(), 1);
                }
            });
            journal.journal.start(this);
        }

        /** Drops records whose segments were deleted. */
        void settle(List<Long> gone) {
            for (long position : gone) {
                long by = journal.appendReserved(2, Long.toString(position));
                assertThat(by).isPositive();
                operations.add(new Operation.Remove(by, records.remove(position)));
            }
        }

        void live(Random random) {
            if (random.nextInt(4) == 0) {
                journal.disk.failSync(random.nextInt(1, 60));
            }
            boolean busy = random.nextBoolean(); // fast enough, and with enough space, to recycle segments
            int segments = journal.journal.segmentUsage().size();
            for (int i = random.nextInt(100, 600); i > 0; i--) {
                switch (random.nextInt(16)) {
                    case 0, 1, 2 -> add(random);
                    case 3, 4, 5 -> remove(random);
                    case 6 -> checkpoint(random);
                    case 7 -> journal.loops.advance(random.nextInt(30_000_000));
                    case 8 -> journal.loops.advance(random.nextInt(busy ? 30_000_000 : 1_500_000_000));
                    case 9 -> {
                        if (!busy || random.nextInt(20) == 0) {
                            changeRoom(random);
                        }
                    }
                    default -> {
                        for (int steps = random.nextInt(12); steps >= 0; steps--) {
                            journal.step(random);
                        }
                    }
                }
                releaseDurable();
                int now = journal.journal.segmentUsage().size();
                coverage.deleted += now < segments ? 1 : 0;
                segments = now;
            }
            if (busy) { // end during a write
                add(random);
                journal.workers.step("journal-writer");
            }
            journal.disk.setCapacityBytes(Long.MAX_VALUE);
            coverage.failures += journal.journal.state().kind() == JournalState.Kind.FAILED ? 1 : 0;
            for (int i = 1; i < journal.states.size(); i++) {
                coverage.resumed += journal.states.get(i).kind() == JournalState.Kind.OPEN ? 1 : 0;
            }
            coverage.full += (int) journal.states.stream()
                    .filter(each -> each.kind() == JournalState.Kind.FULL)
                    .count();
        }

        private void add(Random random) {
            for (int i = random.nextInt(1, 6); i > 0; i--) {
                int length = random.nextInt(40) == 0 ? random.nextInt(20_000) : random.nextInt(900);
                String payload = payloads++ + ":" + "a".repeat(length);
                long position = journal.append(1, payload);
                if (position == JournalClient.NO_CAPACITY) {
                    return;
                }
                journal.journal.retain(position, payload.length(), 1);
                records.put(position, payload);
                operations.add(new Operation.Add(position, payload));
            }
        }

        /** Removes most records, so that segments become sparse. */
        private void remove(Random random) {
            for (long position : List.copyOf(records.keySet())) {
                if (random.nextInt(3) != 0) {
                    continue;
                }
                String payload = records.get(position);
                long by = journal.appendReserved(2, Long.toString(position));
                if (by == JournalClient.NO_CAPACITY) {
                    return;
                }
                records.remove(position);
                removed.add(new Removed(by, position, payload.length()));
                operations.add(new Operation.Remove(by, payload));
            }
        }

        private void releaseDurable() {
            while (!removed.isEmpty() && removed.peek().by < journal.journal.durable()) {
                Removed next = removed.poll();
                journal.journal.release(next.position, next.payloadBytes, 1);
            }
        }

        private void checkpoint(Random random) {
            if (journal.journal.isCheckpointing() || journal.journal.state().isFinal()) {
                return;
            }
            Checkpoint checkpoint = journal.journal.beginCheckpoint(journal.journal.end());
            records.forEach((position, payload) -> checkpoint
                    .append(ByteBuffer.wrap(SimulatedJournal.bytes(position + "|" + payload))));
            if (random.nextInt(8) == 0) {
                checkpoint.abandon();
                return;
            }
            checkpoint.commit(journal.loop, failure -> {
                if (failure == null) {
                    coverage.checkpoints++;
                } else if (journal.journal.state().kind() != JournalState.Kind.FAILED) {
                    coverage.failedCheckpoints++;
                }
            });
        }

        private void changeRoom(Random random) {
            journal.disk.setCapacityBytes(
                    random.nextInt(3) == 0 ? journal.disk.usedBytes() + random.nextInt(20_000) : Long.MAX_VALUE);
        }

        @Override
        public void findLive(LiveRecordSearch search) {
            journal.loop.execute(() -> {
                records.keySet().forEach(search::add);
                search.complete();
            });
        }

        @Override
        public void onMoved(RecordRelocations moves) {
            journal.loop.execute(() -> {
                for (int i = 0; i < moves.size(); i++) {
                    coverage.moves++;
                    String payload = records.remove(moves.from(i));
                    if (payload != null) {
                        records.put(moves.to(i), payload);
                        journal.journal.retain(moves.to(i), payload.length(), 1);
                        journal.journal.release(moves.from(i), payload.length(), 1);
                    }
                }
                moves.markApplied();
            });
        }
    }
}
