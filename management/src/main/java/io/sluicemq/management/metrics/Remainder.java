package io.sluicemq.management.metrics;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;

/**
 * Maintains the counters of the {@code (others)} series. Membership changes between scrapes, so a plain sum could
 * decrease, which Prometheus would treat as a restart. This class adds each member's increase since the previous scrape
 * instead. Not thread-safe.
 */
final class Remainder<T> {

    private final Function<T, Object> key;
    private final Function<T, long[]> counted;
    private final long[] sums;
    private Map<Object, long[]> before = new HashMap<>();

    /** {@code key} identifies an item across scrapes; {@code counters} returns its {@code counterCount} values. */
    Remainder(int numbers, Function<T, Object> key, Function<T, long[]> counted) {
        this.key = key;
        this.counted = counted;
        this.sums = new long[numbers];
    }

    /** Records the current values and returns the aggregate counters. */
    long[] look(Shown<T> all) {
        Map<Object, long[]> now = new HashMap<>();
        add(all.named(), false, now);
        add(all.others(), true, now);
        before = now;
        return sums.clone();
    }

    private void add(List<T> things, boolean counts, Map<Object, long[]> now) {
        for (T thing : things) {
            Object name = key.apply(thing);
            long[] values = counted.apply(thing);
            now.put(name, values);
            if (counts) {
                long[] last = before.get(name);
                for (int i = 0; i < sums.length; i++) {
                    // A lower value means that the item was recreated under the same name.
                    sums[i] += last == null || values[i] < last[i] ? values[i] : values[i] - last[i];
                }
            }
        }
    }
}
