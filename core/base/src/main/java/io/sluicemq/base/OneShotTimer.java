package io.sluicemq.base;

import org.jspecify.annotations.Nullable;

/** A timer that has at most one run pending. */
@LoopOwned
public final class OneShotTimer {

    private final Loop loop;
    private Loop.@Nullable Timer pending;

    public OneShotTimer(Loop loop) {
        this.loop = loop;
    }

    /** Has no effect while a run is pending. */
    public void start(long delayNanos, Runnable task) {
        if (pending == null) {
            pending = loop.schedule(delayNanos, () -> {
                pending = null;
                task.run();
            });
        }
    }

    public boolean isPending() {
        return pending != null;
    }

    public void cancel() {
        if (pending != null) {
            pending.cancel();
            pending = null;
        }
    }
}
