package io.sluicemq.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.store.disk.DiskFile;
import io.sluicemq.store.sim.SimulatedDisk;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class OmittedRangeTest {

    private static final int RANGE_BYTES = 20_000;
    private static final String RANGE = "r".repeat(RANGE_BYTES);

    private final SimulatedDisk disk = new SimulatedDisk();
    private SimulatedJournal journal;

    private static final class Read implements JournalReadCallback, OmittedRange {
        private final List<String> results = new ArrayList<>();

        @Override
        public OmittedRange omittedRange() {
            return this;
        }

        @Override
        public int offset() {
            return 2;
        }

        @Override
        public int length(ByteBuffer prefix) {
            return prefix.get(prefix.position()) == '+' ? RANGE_BYTES : 0;
        }

        @Override
        public void onRecord(long position, int type, ByteBuffer payload) {
            results.add(SimulatedJournal.text(payload));
        }

        @Override
        public void onComplete(int records, IOException failure) {
            if (failure != null) {
                results.add(failure.getClass().getSimpleName());
            }
        }
    }

    @BeforeEach
    void start() throws IOException {
        journal = SimulatedJournal.started(disk,
                SimulatedJournal.SMALL.withSegmentBytes(256 << 10).withReads(1, 4, 256 << 10, 8192));
    }

    private long[] append(String... payloads) {
        long[] positions = Arrays.stream(payloads).mapToLong(each -> journal.appendWithRetry(1, each)).toArray();
        journal.run();
        return positions;
    }

    private List<String> read(long... positions) {
        Read read = new Read();
        journal.loop.call(() -> journal.client.read(positions, 0, positions.length, read));
        journal.run();
        return read.results;
    }

    @Test
    void shouldOmitTheRangeWhetherOrNotItRepeats() {
        String longTail = "t".repeat(10_000);
        long[] positions = append("+1" + RANGE + "a", "+2" + RANGE + "bb", "+3" + RANGE, "+4" + RANGE + longTail,
                "+5" + RANGE.substring(1) + "xc", "-6" + RANGE, "+7");

        assertThat(read(positions)).containsExactly("+1a", "+2bb", "+3", "+4" + longTail, "+5c", "-6" + RANGE, "+7");
    }

    @ParameterizedTest
    @CsvSource({"0, CorruptJournalException", "1, CorruptJournalException", "10000, +2b",
        "20002, CorruptJournalException"})
    void shouldVerifyEveryDeliveredByteWithoutReadingARepeatedRange(int damaged, String expected) throws IOException {
        long[] positions = append("+1" + RANGE + "a", "+2" + RANGE + "b");
        try (DiskFile file = disk.open(SegmentHeader.fileName(0))) {
            file.write(ByteBuffer.allocate(1), positions[1] + JournalRecordFormat.HEADER_BYTES + damaged);
        }

        assertThat(read(positions)).containsExactly("+1a", expected);
    }
}
