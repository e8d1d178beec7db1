package io.sluicemq.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class StallDetectorTest {
    @ParameterizedTest(name = "{0}")
    @CsvSource({
        "idle,                      false, 10, 10, 10, 0",
        "own log does not sync,     true,  10, 10, 10, 100",
        "own journal does not write, true, 12, 11, 10, 100",
        "waits for followers,       true,  12, 10, 10, 0"
    })
    void shouldCountOnlyTheWaitForItsOwnDisk(
            String name, boolean pending, long synced, long committed, long applied, long stalled) {
        var detector = new StallDetector();
        detector.update(pending, synced, committed, applied, 0);

        assertThat(detector.update(pending, synced, committed, applied, 100)).isEqualTo(stalled);
    }

    @ParameterizedTest
    @CsvSource({"21, 10", "20, 11"})
    void shouldStartAgainAfterAnyProgress(long synced, long applied) {
        var detector = new StallDetector();
        detector.update(true, 20, 20, 10, 0);

        assertThat(detector.update(true, synced, synced, applied, 100)).isZero();
    }
}
