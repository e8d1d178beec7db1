package io.sluicemq.broker.resource.disk;

import static org.assertj.core.api.Assertions.assertThat;

import io.sluicemq.store.JournalSpace;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DiskSharesTest {

    private static final long CAPACITY_BYTES = 1000;

    @ParameterizedTest
    @CsvSource({"900, 130, false", "900, 120, true", "140, 80, false", "140, 60, true", "80, 0, true", "20, 20, false"})
    void shouldAwaitReclaimIfLittleOfTheFreeSpaceIsWritable(long freeBytes, long writableBytes, boolean awaits) {
        long usedBytes = CAPACITY_BYTES - freeBytes;

        DiskShares shares = new DiskShares(CAPACITY_BYTES, writableBytes, new JournalSpace.Usage(usedBytes, usedBytes),
                new DiskShares.Sample());

        assertThat(shares.awaitsReclaim()).isEqualTo(awaits);
    }
}
