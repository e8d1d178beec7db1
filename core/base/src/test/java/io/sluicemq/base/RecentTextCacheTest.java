package io.sluicemq.base;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class RecentTextCacheTest {

    @Test
    void shouldEvictFromTheLargestAddressAndCountIt() {
        long evicted = Bound.MESSAGE_ID_ALIASES.count();
        RecentTextCache<Integer> cache = new RecentTextCache<>(100_000, Bound.MESSAGE_ID_ALIASES);
        cache.put("quiet", -1, "kept");

        IntStream.range(0, 2000).forEach(key -> cache.put("busy", key, "text"));

        assertThat(Stream.of(-1, 0, 1999).map(cache::get)).containsExactly("kept", null, "text");
        assertThat(cache.sizeBytes()).isBetween(99_000L, 100_000L);
        assertThat(Bound.MESSAGE_ID_ALIASES.count() - evicted).isGreaterThan(1000);
    }
}
