package io.sluicemq.base;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class LogRateLimiterTest {

    @ParameterizedTest
    @ValueSource(longs = {0, -5_000, Long.MAX_VALUE - 150, Long.MIN_VALUE + 50})
    void shouldAllowOneLinePerInterval(long start) {
        var limit = new LogRateLimiter(100);
        assertThat(limit.tryAcquire(start)).isEqualTo(1);
        assertThat(limit.tryAcquire(start + 1)).isZero();
        assertThat(limit.tryAcquire(start + 99)).isZero();
        assertThat(limit.tryAcquire(start + 100)).as("includes the two suppressed lines").isEqualTo(3);
        assertThat(limit.tryAcquire(start + 199)).isZero();
        assertThat(limit.tryAcquire(start + 200)).isEqualTo(2);
    }

    @Test
    void shouldAllowSeveralLinesPerInterval() {
        var limit = new LogRateLimiter(100, 3);
        assertThat(limit.tryAcquire(0)).isEqualTo(1);
        assertThat(limit.tryAcquire(1)).isEqualTo(1);
        assertThat(limit.tryAcquire(1)).isEqualTo(1);
        assertThat(limit.tryAcquire(2)).isZero();
        assertThat(limit.tryAcquire(99)).isZero();
        assertThat(limit.tryAcquire(100)).as("includes the two suppressed lines").isEqualTo(3);
        assertThat(limit.tryAcquire(100)).isEqualTo(1);
    }
}
