package io.sluicemq.base;

import java.util.concurrent.atomic.LongAdder;

/** A thread-safe counter for frequent events on several event loops, which do not contend for it. */
public final class StripedCounter {

    private final LongAdder value = new LongAdder();

    public void increment() {
        value.increment();
    }

    public long sum() {
        return value.sum();
    }
}
