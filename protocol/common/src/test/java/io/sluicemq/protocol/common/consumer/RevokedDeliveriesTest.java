package io.sluicemq.protocol.common.consumer;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.TreeSet;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.LongRange;
import net.jqwik.api.constraints.Size;
import org.junit.jupiter.api.Test;

class RevokedDeliveriesTest {

    private final RevokedDeliveries taken = new RevokedDeliveries();

    @Property
    void shouldBehaveLikeASet(
            @ForAll @Size(max = 60) List<@LongRange(min = 0, max = 80) Long> numbers,
            @ForAll @LongRange(min = -2, max = 82) long first, @ForAll @LongRange(min = -2, max = 82) long last) {
        RevokedDeliveries runs = new RevokedDeliveries();
        TreeSet<Long> set = new TreeSet<>();
        for (long number : numbers) {
            runs.add(number);
            set.add(number);
        }
        assertThat(runs.intersects(first, last))
                .isEqualTo(first <= last && !set.subSet(first, true, last, true).isEmpty());
        long begun = set.stream().filter(number -> !set.contains(number - 1)).count();
        assertThat(runs.bytes()).isEqualTo((int) begun * RevokedDeliveries.RANGE_BYTES);
    }

    @Test
    void shouldMergeConsecutiveNumbers() {
        for (long i = 0; i < 100_000; i++) {
            taken.add(i);
        }
        assertThat(taken.bytes()).isEqualTo(RevokedDeliveries.RANGE_BYTES);
        assertThat(taken.intersects(99_999, 99_999)).isTrue();
        assertThat(taken.intersects(100_000, Long.MAX_VALUE)).isFalse();
    }

    @Test
    void shouldMergeTheLowestRangesAtLimit() {
        for (long i = 0; i <= RevokedDeliveries.MAX_RANGES; i++) {
            taken.add(2 * i);
        }
        assertThat(taken.bytes()).isEqualTo(RevokedDeliveries.MAX_RANGES * RevokedDeliveries.RANGE_BYTES);
        assertThat(taken.intersects(0, 0)).isTrue();
        assertThat(taken.intersects(3, 3)).isFalse();
        assertThat(taken.intersects(2, 2)).isTrue();
        assertThat(taken.intersects(2 * RevokedDeliveries.MAX_RANGES, 2 * RevokedDeliveries.MAX_RANGES)).isTrue();
    }
}
