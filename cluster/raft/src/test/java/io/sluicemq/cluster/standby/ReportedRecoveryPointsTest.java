package io.sluicemq.cluster.standby;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class ReportedRecoveryPointsTest {
    private final ReportedRecoveryPoints points = new ReportedRecoveryPoints();

    @Test
    void shouldNotLetOtherIdentitiesHideALag() {
        assertThat(points.oldestMillis()).isEmpty();
        points.report("CN=standby", 1_000);
        for (int i = 0; i < 2 * ReportedRecoveryPoints.MAX_IDENTITIES; i++) {
            points.report("CN=hostile" + i, 9_000);
        }
        assertThat(points.oldestMillis()).hasValue(1_000);
        points.report("CN=standby", 2_000);
        points.report("CN=standby", 1);
        assertThat(points.oldestMillis()).hasValue(2_000);
    }

    @Test
    void shouldForgetOnlyAStaleStandby() {
        points.report("CN=retired", 1_000);
        points.report("CN=standby", 2_000);
        points.forgetStale(2_000 + ReportedRecoveryPoints.STALE_MILLIS);
        assertThat(points.oldestMillis()).hasValue(2_000);
    }
}
