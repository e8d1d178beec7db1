package io.sluicemq.base;

import java.util.concurrent.atomic.AtomicLong;

/** A lock-free usage counter with a limit. Lowering the limit does not revoke existing usage. */
public final class Quota {

    public static final long UNLIMITED = Long.MAX_VALUE;

    private final AtomicLong used = new AtomicLong();
    private volatile long most = UNLIMITED;

    /** Increments the usage if it is below the limit, and returns whether it did. */
    public boolean tryTake() {
        long before = used.get();
        while (before < most) {
            if (used.compareAndSet(before, before + 1)) {
                return true;
            }
            before = used.get();
        }
        return false;
    }

    /** Increments the usage regardless of the limit. */
    public void take() {
        used.incrementAndGet();
    }

    public void give(long count) {
        used.addAndGet(-count);
    }

    public long used() {
        return used.get();
    }

    public long limit() {
        return most;
    }

    /** Sets the limit; {@link #UNLIMITED} for none. */
    public void limit(long atMost) {
        most = atMost;
    }
}
