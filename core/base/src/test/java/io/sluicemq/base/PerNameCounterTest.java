package io.sluicemq.base;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class PerNameCounterTest {

    private final PerNameCounter counts = new PerNameCounter();

    @Test
    void shouldEnforceLimitPerName() {
        assertThat(counts.tryAcquire("a", 2)).isTrue();
        assertThat(counts.tryAcquire("a", 2)).isTrue();
        assertThat(counts.tryAcquire("a", 2)).isFalse();
        assertThat(counts.tryAcquire("b", 0)).isFalse();
        assertThat(counts.tryAcquire("b", Quota.UNLIMITED)).isTrue();
        assertThat(counts.get("a")).isEqualTo(2);
        assertThat(counts.get("b")).isEqualTo(1);
    }

    @Test
    void shouldAcquireAgainAfterRelease() {
        counts.acquire("a");
        counts.acquire("a");
        assertThat(counts.tryAcquire("a", 1)).isFalse();
        counts.release("a");
        assertThat(counts.tryAcquire("a", 1)).isFalse();
        counts.release("a");
        assertThat(counts.get("a")).isZero();
        assertThat(counts.tryAcquire("a", 1)).isTrue();
    }

    @Test
    void shouldReturnZeroForUnknownName() {
        counts.release("a");
        assertThat(counts.get("a")).isZero();
    }
}
