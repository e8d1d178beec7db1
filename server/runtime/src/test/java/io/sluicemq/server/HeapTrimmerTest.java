package io.sluicemq.server;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HeapTrimmerTest {

    @ParameterizedTest
    @CsvSource({"20, 52, 40", "8000, 52, 40", "20, 416, 91", "0, 3328, 99"})
    void shouldKeepMoreFreeHeapWithMoreProcessors(long usedMebibytes, long floorMebibytes, int percent) {
        assertThat(HeapTrimmer.maxFreePercent(usedMebibytes << 20, floorMebibytes << 20, 0)).isEqualTo(percent);
    }

    @ParameterizedTest
    @CsvSource({"48, 192, 75", "32, 128, 75", "500, 192, 40"})
    void shouldNotTrimNodeBelowSizeOfItsRole(long usedMebibytes, long roleMebibytes, int percent) {
        assertThat(HeapTrimmer.maxFreePercent(usedMebibytes << 20, roleMebibytes << 20, roleMebibytes << 20))
                .isEqualTo(percent);
    }
}
