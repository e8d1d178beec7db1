package io.sluicemq.base;

import java.util.concurrent.atomic.AtomicLong;

/** A lock-free usage counter with a limit. Lowering the limit does not revoke existing usage. */
public final class Quota {

    public static final long UNLIMITED = Long.MAX_VALUE;

    private final AtomicLong used = new AtomicLong();
    private volatile long max = UNLIMITED;

    /** Increments the usage if it is below the limit, and returns whether it did. */
    public boolean tryAcquire() {
        return tryAcquire(1, 0);
    }

    /** Adds {@code count} if at least {@code headroom} then remains below the limit, and returns whether it did. */
    public boolean tryAcquire(long count, long headroom) {
        long before = used.get();
        while (before + count <= max - headroom) {
            if (used.compareAndSet(before, before + count)) {
                return true;
            }
            before = used.get();
        }
        return false;
    }

    /** Increments the usage regardless of the limit. */
    public void acquire() {
        acquire(1);
    }

    /** Adds {@code count} regardless of the limit. */
    public void acquire(long count) {
        used.addAndGet(count);
    }

    public void release(long count) {
        used.addAndGet(-count);
    }

    public long used() {
        return used.get();
    }

    public long limit() {
        return max;
    }

    /** Sets the limit; {@link #UNLIMITED} for none. */
    public void limit(long limit) {
        max = limit;
    }
}
