package io.sluicemq.base;

import java.util.Comparator;
import java.util.PriorityQueue;

/**
 * Shares an event loop among clients that cause expensive computation. After each slice of such work, the loop serves
 * its sockets and other tasks. Waiting work runs in fair-queuing order: cheap work overtakes, and none starves.
 *
 * <p>Invariant: while work waits, {@link #runSlice} is scheduled or running.
 */
@LoopOwned
public final class WorkScheduler {

    /** The cost of one enqueue of a fan-out, so that a slice covers about 2,600. */
    public static final long ENQUEUE_COST = 400;

    /** In bytes examined, which takes about a millisecond. */
    private static final long SLICE = 1 << 20;

    private record Turn(long finishTime, long sequence, long cost, Runnable task) {}

    private final Loop loop;
    private final PriorityQueue<Turn> waiting =
            new PriorityQueue<>(Comparator.comparingLong(Turn::finishTime).thenComparingLong(Turn::sequence));
    private long used;
    /** The work that each waiting client would have received from an ideally shared loop. */
    private long virtualTime;

    private long turns;
    private boolean scheduled;

    public WorkScheduler(Loop loop) {
        this.loop = loop;
    }

    /** Charges work to the current slice. Returns false if that is exhausted; the caller must then {@link #defer}. */
    public boolean tryCharge(long cost) {
        if (used >= SLICE) {
            return false;
        }
        used += cost;
        // Rounded down, the time would stop while many cheap turns wait, and they would overtake others for ever.
        virtualTime += Math.ceilDiv(cost, waiting.size() + 1);
        return true;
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
        try {
            while (!waiting.isEmpty() && tryCharge(waiting.element().cost)) {
                waiting.remove().task.run();
            }
        } finally {
            scheduled = false;
            schedule();
        }
    }
}
