package io.sluicemq.base;

/** A thread-safe limit that can change at run time and tracks no usage. Defaults to {@link Quota#UNLIMITED}. */
public final class Ceiling {

    private volatile long most = Quota.UNLIMITED;

    public long get() {
        return most;
    }

    public void set(long atMost) {
        most = atMost;
    }
}
