package io.sluicemq.base;

import java.util.concurrent.atomic.AtomicLong;

/** A thread-safe counter for infrequent events on several event loops. */
public final class ConcurrentCounter {

    private final AtomicLong value = new AtomicLong();

    public void add(long occurrences) {
        value.addAndGet(occurrences);
    }

    public long getAndIncrement() {
        return value.getAndIncrement();
    }

    public long sum() {
        return value.get();
    }
}
