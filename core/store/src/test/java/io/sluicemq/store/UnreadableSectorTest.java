package io.sluicemq.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.sluicemq.store.sim.SimulatedDisk;
import io.sluicemq.testkit.LogCapture;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class UnreadableSectorTest {

    private static final String FIRST = SegmentHeader.fileName(0);
    private static final String PAYLOAD = "x".repeat(1500);

    private final LogCapture log = new LogCapture();
    private final SimulatedDisk disk = new SimulatedDisk();
    private final SimulatedJournal journal = new SimulatedJournal(disk, SimulatedJournal.SMALL);
    private final List<IOException> reported = new ArrayList<>();
    private final List<Long> positions = new ArrayList<>();

    UnreadableSectorTest() throws IOException {
        journal.journal.setReadFailureListener(reported::add);
        journal.journal.start(null);
        append(3);
    }

    @AfterEach
    void releaseLog() {
        log.close();
    }

    private void append(int count) {
        for (int i = 0; i < count; i++) {
            positions.add(journal.appendWithRetry(1, PAYLOAD));
            journal.journal.retain(positions.getLast(), PAYLOAD.length(), 1);
            journal.run();
        }
    }

    private void failRecord(int index, boolean fail) {
        disk.failSector(FIRST, positions.get(index) + PAYLOAD.length() / 2, fail);
    }

    /** Returns the failure, or null. */
    private IOException read(int index) {
        IOException[] result = {null};
        journal.loop.run(() -> journal.client.read(new long[] {positions.get(index)}, 0, 1, new JournalReadCallback() {
            @Override
            public void onRecord(long position, int type, ByteBuffer payload) {}

            @Override
            public void onComplete(int records, IOException failure) {
                result[0] = failure;
            }
        }));
        journal.run();
        return result[0];
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void shouldReportCorruptionOnlyIfTheSectorKeepsFailing(boolean permanent) {
        failRecord(1, true);
        assertThat(read(1)).isExactlyInstanceOf(IOException.class);
        assertThat(read(0)).isNull();
        assertThat(read(2)).isNull();

        failRecord(1, permanent);
        journal.advanceMillis(TimeUnit.NANOSECONDS.toMillis(JournalReader.UNREADABLE_GRACE_NANOS));

        if (permanent) {
            assertThat(read(1)).isInstanceOf(CorruptJournalException.class);
        } else {
            assertThat(read(1)).isNull();
        }
    }

    @Test
    void shouldNotTruncateAnUnreadableLastRecordAsATornTail() {
        disk.crash(new Random(1), SimulatedDisk.Loss.ALL);
        failRecord(2, true);

        assertThatThrownBy(() -> new SimulatedJournal(disk, SimulatedJournal.SMALL))
                .isInstanceOf(CorruptJournalException.class);
    }

    @Test
    void shouldOverwriteAnUnreadableSectorAfterTheLastRecord() throws IOException {
        disk.crash(new Random(1), SimulatedDisk.Loss.ALL);
        long unused = positions.getLast() + 3 * PAYLOAD.length();
        disk.failSector(FIRST, unused, true);

        assertThat(new SimulatedJournal(disk, SimulatedJournal.SMALL).recovered.records).hasSize(3);
        assertThat(disk.open(FIRST).isUnreadable(unused, 1)).isFalse();
    }

    private void scrubOnce() {
        journal.advanceMillis(TimeUnit.NANOSECONDS.toMillis(JournalScrubber.PASS_INTERVAL_NANOS));
        for (int i = 0; i < journal.journal.segmentUsage().size(); i++) {
            journal.advanceMillis(TimeUnit.NANOSECONDS.toMillis(JournalScrubber.STEP_NANOS));
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 20})
    void shouldFindDamageInTheBackgroundAndReportItOnce(int laterRecords) {
        append(laterRecords);
        JournalScrubber scrubber = journal.journal.scrubber();
        scrubOnce();
        assertThat(scrubber.verifiedBytes()).isGreaterThan((long) positions.size() * PAYLOAD.length());
        assertThat(scrubber.corruptSegments()).isZero();

        failRecord(1, true);
        scrubOnce();
        scrubOnce();

        assertThat(scrubber.corruptSegments()).isOne();
        assertThat(reported).singleElement().isInstanceOfSatisfying(CorruptJournalException.class,
                corrupt -> assertThat(corrupt.offset()).isEqualTo(positions.get(1)));
    }
}
