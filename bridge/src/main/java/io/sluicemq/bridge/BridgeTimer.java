package io.sluicemq.bridge;

import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import org.jspecify.annotations.Nullable;

/** A timer that has at most one run pending. */
@LoopOwned
final class BridgeTimer {

    private final Loop loop;
    private Loop.@Nullable Timer pending;

    BridgeTimer(Loop loop) {
        this.loop = loop;
    }

    /** Has no effect while a run is pending. */
    void start(long delayNanos, Runnable task) {
        if (pending == null) {
            pending = loop.schedule(delayNanos, () -> {
                pending = null;
                task.run();
            });
        }
    }

    boolean isPending() {
        return pending != null;
    }

    void cancel() {
        if (pending != null) {
            pending.cancel();
            pending = null;
        }
    }
}
