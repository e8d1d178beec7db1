package io.sluicemq.base;

import java.util.concurrent.ConcurrentHashMap;

/** Thread-safe counts keyed by name, for resources that outlive their owner. A count of zero uses no memory. */
public final class NamedCounts {

    private final ConcurrentHashMap<String, Long> counts = new ConcurrentHashMap<>();

    /** Increments the count if it is below {@code max}, and returns whether it did. */
    public boolean tryTake(String name, long most) {
        boolean[] taken = new boolean[1];
        counts.compute(name, (same, before) -> {
            long count = before == null ? 0 : before;
            taken[0] = count < most;
            return taken[0] ? Long.valueOf(count + 1) : before;
        });
        return taken[0];
    }

    /** Increments the count regardless of any limit. */
    public void take(String name) {
        counts.merge(name, 1L, Long::sum);
    }

    public void give(String name) {
        counts.computeIfPresent(name, (same, before) -> before == 1 ? null : before - 1);
    }

    public long of(String name) {
        return counts.getOrDefault(name, 0L);
    }
}
