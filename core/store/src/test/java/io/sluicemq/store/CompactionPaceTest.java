package io.sluicemq.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.store.sim.SimulatedDisk;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Compaction beside writers that saturate the disk. The disk makes one write and one sync per round, and the writers take
 * the free append buffers before compaction can. Sizes are 1/256 of the defaults.
 */
@Tag("full")
class CompactionPaceTest implements CompactionListener {

    private static final int SEGMENT_BYTES = 256 << 10;
    private static final int BUFFER_BYTES = 16 << 10;
    /** The slack of the bound, the two checkpoint intervals, the segments being compacted and written, and the spare. */
    private static final int EXTRA_SEGMENTS = 8;
    private static final JournalOptions OPTIONS = JournalOptions.defaults()
            .withSegmentBytes(SEGMENT_BYTES)
            .withBuffers(8, BUFFER_BYTES)
            .withCompaction(JournalOptions.defaults().compactionThreshold(), 64 << 10);
    private static final String PAYLOAD = "x".repeat(1000);

    private final SimulatedDisk disk = new SimulatedDisk();
    /** The retained bytes of each slow record. */
    private final Map<Long, Integer> slow = new HashMap<>();
    private final ArrayDeque<Long> busy = new ArrayDeque<>();
    private SimulatedJournal journal;
    private long appended;
    private long copies;
    private long lastCheckpoint;
    private long mostExtraBytes;
    private boolean isSearchHeld;
    private LiveRecordSearch heldSearch;

    private void start() throws IOException {
        journal = new SimulatedJournal(disk, OPTIONS);
        journal.journal.start(this);
        journal.run();
    }

    /** Appends records, of which one in {@code slowEvery} stays and accounts for {@code retainedBytes}. */
    private void run(int records, int perRound, int slowEvery, int retainedBytes) {
        for (long end = appended + records, rounds = 0; appended < end; rounds++) {
            assertThat(rounds).as("rounds").isLessThan(records);
            for (int i = 0; i < perRound && append(appended % slowEvery == 0, retainedBytes); i++) {
                appended++;
            }
            runRound();
            long live = (long) slow.size() * JournalRecordFormat.recordBytes(PAYLOAD.length());
            mostExtraBytes = Math.max(mostExtraBytes, heldBytes() - live * 3 / 2);
        }
    }

    private boolean append(boolean stays, int retainedBytes) {
        long position = journal.append(1, PAYLOAD);
        if (position != JournalClient.NO_CAPACITY) {
            journal.journal.retain(position, stays ? retainedBytes : PAYLOAD.length(), 1);
            if (stays) {
                slow.put(position, retainedBytes);
            } else {
                busy.add(position);
            }
        }
        return position != JournalClient.NO_CAPACITY;
    }

    private void runRound() {
        for (int i = 0; i < 16; i++) {
            journal.workers.step("journal-housekeeper");
            journal.workers.step("journal-checkpoints");
            journal.loops.runAll();
        }
        journal.workers.step("journal-writer");
        journal.workers.step("journal-writer");
        journal.loops.advance(1_000_000);
        while (!busy.isEmpty() && busy.peek() < journal.journal.durable()) {
            journal.journal.release(busy.remove(), PAYLOAD.length(), 1);
        }
        if (journal.journal.end() - lastCheckpoint >= SEGMENT_BYTES / 8 && !journal.journal.isCheckpointing()) {
            lastCheckpoint = journal.journal.end();
            journal.journal.beginCheckpoint(lastCheckpoint).commit(journal.loop,
                    failure -> assertThat(failure).isNull());
        }
    }

    private long heldBytes() {
        return (journal.journal.segmentUsage().size() + 1L) * SEGMENT_BYTES;
    }

    @ParameterizedTest
    @CsvSource({"10, 8, 3", "10, 1000, 2.5", "3, 1000, 1.2", "2, 1000, 1.2", "100, 1000, 10"})
    void shouldKeepTheBoundBesideBusyWriters(int slowEvery, int perRound, double maxCopiesPerRecord)
            throws IOException {
        start();

        run(Math.min(80_000, 10_000 * slowEvery), perRound, slowEvery, PAYLOAD.length());

        assertThat(mostExtraBytes).isLessThanOrEqualTo((long) EXTRA_SEGMENTS * SEGMENT_BYTES);
        assertThat((double) copies / slow.size()).isLessThan(maxCopiesPerRecord);
    }

    /** A record of ten queues looks nine tenths dead once nine of them have released it. */
    @Test
    void shouldNotCopyRecordsThatOnlyLookSparse() throws IOException {
        start();

        run(4_000, 1000, 1, PAYLOAD.length() / 10);

        assertThat(copies).isZero();
    }

    @Test
    void shouldReadOnlyLiveRecordsAndSyncThemTogether() throws IOException {
        start();
        isSearchHeld = true;
        run(8_000, 1000, 100, PAYLOAD.length());
        journal.run();
        long read = disk.readBytes();
        long syncs = journal.journal.syncBytes().count();

        isSearchHeld = false;
        findLive(heldSearch);
        for (int i = 0; i < 200; i++) {
            journal.advanceMillis(10);
        }

        assertThat(copies).isGreaterThan(70);
        assertThat(disk.readBytes() - read).isLessThanOrEqualTo(copies * 2 * 4096);
        assertThat(journal.journal.syncBytes().count() - syncs).isLessThan(copies / 4);
    }

    @Override
    public void findLive(LiveRecordSearch search) {
        heldSearch = search;
        if (!isSearchHeld) {
            slow.keySet().forEach(search::add);
            search.complete();
        }
    }

    @Override
    public boolean prepareMove(long position, int type, ByteBuffer payload) {
        assertThat(SimulatedJournal.text(payload)).isEqualTo(PAYLOAD);
        return true;
    }

    @Override
    public void onMoved(RecordRelocations moves) {
        for (int i = 0; i < moves.size(); i++) {
            int bytes = slow.remove(moves.from(i));
            slow.put(moves.to(i), bytes);
            journal.journal.retain(moves.to(i), bytes, 1);
            journal.journal.release(moves.from(i), bytes, 1);
            copies++;
        }
        moves.markApplied();
    }
}
