package io.sluicemq.base;

import java.util.concurrent.atomic.AtomicInteger;

/** A thread-safe reference count for an object shared between event loops. */
public final class Shares {

    private final AtomicInteger holders;

    public Shares(int holders) {
        this.holders = new AtomicInteger(holders);
    }

    /** Releases one reference and returns whether it was the last. */
    public boolean releaseOne() {
        return holders.decrementAndGet() == 0;
    }
}
