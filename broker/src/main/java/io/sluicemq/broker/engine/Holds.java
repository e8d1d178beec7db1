package io.sluicemq.broker.engine;

import io.sluicemq.base.Distribution;
import io.sluicemq.base.Histogram;
import io.sluicemq.base.LoopOwned;

/** Counts one loop's producers blocked on an account, with messages or for credit. Owned by that loop. */
@LoopOwned
final class Holds {

    private final Histogram nanos = Histogram.ofWaits();
    private long now;
    private long begun;

    void begin() {
        now++;
        begun++;
    }

    void end(long heldNanos) {
        now--;
        nanos.record(heldNanos);
    }

    long now() {
        return now;
    }

    long begun() {
        return begun;
    }

    /** The durations of completed waits. */
    Distribution nanos() {
        return nanos.snapshot();
    }
}
