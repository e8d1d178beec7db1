package io.sluicemq.base;

import java.util.concurrent.atomic.AtomicInteger;

/** A thread-safe reference count for an object shared between event loops. */
public class RefCount {

    private final AtomicInteger count;

    public RefCount(int count) {
        this.count = new AtomicInteger(count);
    }

    /** Returns the number of references that have not been released. */
    public final int count() {
        return count.get();
    }

    /** Adds a reference, unless the last one has been released. */
    public final boolean tryRetain() {
        return count.getAndUpdate(held -> held > 0 ? held + 1 : held) > 0;
    }

    /** Releases one reference and returns whether it was the last. */
    public final boolean release() {
        return count.decrementAndGet() == 0;
    }
}
