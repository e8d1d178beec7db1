package io.sluicemq.transport;

import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;

/**
 * The time that a client has taken for its login. It stops while the client's input waits for the event loop, but only for the
 * steps of one login, or a client could stay connected by sending single bytes.
 */
@LoopOwned
final class HandshakeClock {
    private final Loop loop;
    private long excusedNanos;
    private long pausedAtNanos;
    private boolean paused;
    private int pauses;
    /** Checks the timeout that has become due during the current pause. */
    private Runnable onResumed = () -> {};

    HandshakeClock(Loop loop) {
        this.loop = loop;
    }

    void setPaused(boolean waiting) {
        if (waiting && !paused && pauses < SocketAccount.MAX_HANDSHAKE_STEPS) {
            pauses++;
            paused = true;
            pausedAtNanos = loop.nanoTime();
        } else if (!waiting && paused) {
            paused = false;
            excusedNanos += loop.nanoTime() - pausedAtNanos;
            Runnable due = onResumed;
            onResumed = () -> {};
            due.run();
        }
    }

    long nanoTime() {
        return (paused ? pausedAtNanos : loop.nanoTime()) - excusedNanos;
    }

    /** Starts a timeout. A connection has one at a time. */
    Loop.Timer schedule(long delayNanos, Runnable task) {
        Timeout timeout = new Timeout(nanoTime() + delayNanos, task);
        timeout.start();
        return timeout;
    }

    private final class Timeout implements Loop.Timer {
        private final long dueNanos;
        private final Runnable task;
        private Loop.Timer timer = () -> {};
        private boolean cancelled;

        Timeout(long dueNanos, Runnable task) {
            this.dueNanos = dueNanos;
            this.task = task;
        }

        void start() {
            if (!cancelled) {
                timer = loop.scheduleTimeout(Math.max(0, dueNanos - nanoTime()), this::check);
            }
        }

        private void check() {
            if (paused) {
                onResumed = this::start;
            } else if (dueNanos - nanoTime() > 0) {
                start();
            } else {
                task.run();
            }
        }

        @Override
        public void cancel() {
            cancelled = true;
            timer.cancel();
        }
    }
}
