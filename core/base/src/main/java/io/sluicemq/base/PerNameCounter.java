package io.sluicemq.base;

import java.util.concurrent.ConcurrentHashMap;

/** Thread-safe counts keyed by name, for resources that outlive their owner. A count of zero uses no memory. */
public final class PerNameCounter {

    private final ConcurrentHashMap<String, Long> counts = new ConcurrentHashMap<>();

    /** Increments the count if it is below {@code max}, and returns whether it did. */
    public boolean tryAcquire(String name, long max) {
        boolean[] acquired = new boolean[1];
        counts.compute(name, (key, before) -> {
            long count = before == null ? 0 : before;
            acquired[0] = count < max;
            return acquired[0] ? Long.valueOf(count + 1) : before;
        });
        return acquired[0];
    }

    /** Increments the count regardless of any limit. */
    public void acquire(String name) {
        counts.merge(name, 1L, Long::sum);
    }

    public void release(String name) {
        counts.computeIfPresent(name, (key, before) -> before == 1 ? null : before - 1);
    }

    public long get(String name) {
        return counts.getOrDefault(name, 0L);
    }
}
