package io.sluicemq.base;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class RecentIdCacheTest {
    @Test
    void shouldKeepTheNewestIdsOfEachScope() {
        RecentIdCache<Integer> cache = new RecentIdCache<>(id -> id / 1000, 2, new SharedBudget(Long.MAX_VALUE).open());
        IntStream.of(1000, 1, 2, 3).forEach(id -> cache.add(id, true));

        assertThat(cache.durableIds()).containsExactly(1000, 2, 3);
        assertThat(cache.claim(1)).isNull();
        assertThat(cache.claim(2)).isCompletedWithValue(true);
    }

    @Test
    void shouldStayWithinItsSizeWithoutFavoringABusyScope() {
        RecentIdCache<Integer> cache = new RecentIdCache<>(id -> id / 1000, 200, new SharedBudget(10_666).open());
        cache.add(1000, true);
        IntStream.range(0, 1000).forEach(id -> cache.add(id, true));
        assertThat(cache.durableIds()).contains(1000, 999);

        IntStream.range(2, 1000).forEach(scope -> cache.add(scope * 1000, true));
        IntStream.range(0, 25).forEach(id -> cache.add(id, true));

        assertThat(cache.sizeBytes()).isLessThanOrEqualTo(10_000);
        assertThat(cache.durableIds()).contains(0, 24);
    }
}
