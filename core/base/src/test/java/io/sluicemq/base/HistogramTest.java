package io.sluicemq.base;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.management.ThreadMXBean;
import java.lang.management.ManagementFactory;
import org.junit.jupiter.api.Test;

class HistogramTest {

    @Test
    void shouldUseInclusiveUpperBounds() {
        Histogram histogram = new Histogram(10, 20);
        for (long value : new long[] {0, 10, 11, 20, 21, 1_000}) {
            histogram.record(value);
        }

        HistogramData snapshot = histogram.snapshot();

        assertThat(snapshot.bounds()).containsExactly(10, 20);
        assertThat(snapshot.counts()).containsExactly(2, 2, 2);
        assertThat(snapshot.sum()).isEqualTo(1_062);
        assertThat(snapshot.count()).isEqualTo(6);
    }

    @Test
    void shouldMergeSnapshotsWithEqualBounds() {
        Histogram one = new Histogram(10);
        Histogram other = new Histogram(10);
        one.record(5);
        other.record(7);
        other.record(70);

        HistogramData both = one.snapshot().plus(other.snapshot());

        assertThat(both.counts()).containsExactly(2, 1);
        assertThat(both.sum()).isEqualTo(82);
        HistogramData elsewhere = new Histogram(11).snapshot();
        assertThatThrownBy(() -> both.plus(elsewhere)).isInstanceOf(IllegalArgumentException.class);
    }

    @Test
    void shouldAllocateNothingForAValue() {
        ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
        Histogram histogram = Histogram.ofLatencies();
        record(histogram, 1_000); // warm up: linking call sites allocates
        long before = threads.getCurrentThreadAllocatedBytes();
        record(histogram, 10_000);
        long allocated = threads.getCurrentThreadAllocatedBytes() - before;

        assertThat(allocated).isLessThan(10_000);
        assertThat(histogram.snapshot().count()).isEqualTo(11_000);
    }

    private static void record(Histogram histogram, int times) {
        for (int i = 0; i < times; i++) {
            histogram.record(i * 1_000L);
        }
    }

    @Test
    void shouldRefuseBoundsThatDoNotAscend() {
        assertThatThrownBy(() -> new Histogram(1, 1)).isInstanceOf(IllegalArgumentException.class);
    }

    @Test
    void shouldHaveAscendingPredefinedBounds() {
        assertThat(Histogram.ofLatencies().snapshot().bounds()).isSorted().contains(100_000L, 10_000_000_000L);
        assertThat(Histogram.ofWaitTimes().snapshot().bounds()).isSorted().contains(1_000_000L, 25_000_000_000L);
        assertThat(Histogram.ofSizes().snapshot().bounds()).isSorted().contains(1_024L, 16L << 20);
    }
}
