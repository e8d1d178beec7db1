package io.sluicemq.base;

import java.util.Comparator;
import java.util.PriorityQueue;

/**
 * Shares an event loop among clients that cause expensive computation. After each slice of such work, the loop serves
 * its sockets and other tasks. Waiting work runs in fair-queuing order: cheap work overtakes, and none starves.
 *
 * <p>The costs are estimates for compiled code on an idle processor. Work that takes much longer, as it does before the
 * JIT has compiled it, is charged for its time, so that a slice still ends after a few milliseconds.
 *
 * <p>Invariant: while work waits, {@link #runSlice} is scheduled or running.
 */
@LoopOwned
public final class WorkScheduler {

    /** The cost of one enqueue of a fan-out, so that a slice covers about 2,600. */
    public static final long ENQUEUE_COST = 400;

    /** In bytes examined, which takes about a millisecond. */
    private static final long SLICE = 1 << 20;

    /** Work is charged for its time if a slice of it would take more than about 4 ms. */
    private static final long NANOS_PER_COST = 4;

    /** A longer delay is a pause of the process or the loading of classes, which smaller slices would not shorten. */
    private static final long MAX_SLOWDOWN = 32;

    /** All waiting clients repay the time of a turn, so a pause during a large turn must not count in full. */
    private static final long MAX_EXCESS_DEBT = 4 * SLICE;

    private record Turn(long finishTime, long sequence, long cost, Runnable task) {}

    private final Loop loop;
    private final PriorityQueue<Turn> waiting =
            new PriorityQueue<>(Comparator.comparingLong(Turn::finishTime).thenComparingLong(Turn::sequence));
    private long used;
    /** The measured cost of this iteration's work beyond its estimates. It is reset when the iteration ends. */
    private long excess;
    /** The work that each waiting client would have received from an ideally shared loop. */
    private long virtualTime;

    private long turns;
    private boolean scheduled;

    public WorkScheduler(Loop loop) {
        this.loop = loop;
    }

    /** Charges work to the current slice. Returns false if that is exhausted; the caller must then {@link #defer}. */
    public boolean tryCharge(long cost) {
        if (used + excess >= SLICE) {
            return false;
        }
        used += cost;
        // Rounded down, the time would stop while many cheap turns wait, and they would overtake others for ever.
        virtualTime += Math.ceilDiv(cost, waiting.size() + 1);
        return true;
    }

    /**
     * Charges the current slice for work that has just ended, if it has taken longer than its estimate allows.
     *
     * @param startNanos the {@link Loop#nanoTime} at which the work began
     * @param estimate the cost that the caller has charged or deferred for the work
     * @return the cost beyond the estimate, or 0
     */
    public long chargeExcessTime(long startNanos, long estimate) {
        long cost = excessCost(startNanos, estimate);
        if (cost > 0 && excess == 0) {
            loop.atIterationEnd(() -> excess = 0);
        }
        excess += cost;
        return cost;
    }

    private long excessCost(long startNanos, long estimate) {
        return Math.clamp((loop.nanoTime() - startNanos) / NANOS_PER_COST - estimate, 0, MAX_SLOWDOWN * estimate);
    }

    /** Charges the cost to a later slice, and runs the task in it. */
    public void defer(long cost, Runnable task) {
        waiting.add(new Turn(virtualTime + cost, turns++, cost, task));
        schedule();
    }

    private void schedule() {
        if (!scheduled && !waiting.isEmpty()) {
            scheduled = true;
            loop.atIterationEnd(this::runSlice);
        }
    }

    private void runSlice() {
        // Work beyond one slice is repaid by iterations without any, in which other clients complete their requests.
        used = Math.max(0, used - SLICE);
        excess = 0;
        try {
            while (!waiting.isEmpty()) {
                long usedBefore = used;
                if (!tryCharge(waiting.element().cost)) {
                    break;
                }
                long startNanos = loop.nanoTime();
                waiting.remove().task.run();
                used += Math.min(excessCost(startNanos, used - usedBefore), MAX_EXCESS_DEBT);
                excess = 0; // the task's time includes whatever it has charged itself
            }
        } finally {
            scheduled = false;
            schedule();
        }
    }
}
