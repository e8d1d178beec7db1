package io.sluicemq.base;

/** A thread-safe limit that can change at run time and tracks no usage. Defaults to {@link Quota#UNLIMITED}. */
public final class MutableLimit {

    private volatile long max = Quota.UNLIMITED;

    public long get() {
        return max;
    }

    public void set(long limit) {
        max = limit;
    }
}
