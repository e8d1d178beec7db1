package io.sluicemq.cluster;

import io.sluicemq.api.admin.ClusterUnavailableException;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/** Wakes the threads that wait for a change of the leader, the membership or a peer's report. Thread-safe. */
final class StateChangeSignal {
    private long changes;

    synchronized void signal() {
        changes++;
        notifyAll();
    }

    /**
     * Blocks until the condition holds. It is evaluated without a lock, because Ratis signals while it holds its own.
     *
     * @throws ClusterUnavailableException with the problem as its message, after the timeout or an interrupt
     */
    void await(BooleanSupplier condition, Duration timeout, String problem) {
        long deadline = System.nanoTime() + timeout.toNanos();
        try {
            for (long seen = changes(); !condition.getAsBoolean(); seen = awaitChange(seen, deadline)) {
                if (System.nanoTime() - deadline >= 0) {
                    throw new ClusterUnavailableException(problem, null);
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new ClusterUnavailableException(problem, e);
        }
    }

    private synchronized long changes() {
        return changes;
    }

    private synchronized long awaitChange(long seen, long deadline) throws InterruptedException {
        while (changes == seen && deadline - System.nanoTime() > 0) {
            TimeUnit.NANOSECONDS.timedWait(this, deadline - System.nanoTime());
        }
        return changes;
    }
}
