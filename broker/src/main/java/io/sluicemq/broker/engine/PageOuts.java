package io.sluicemq.broker.engine;

import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.PageSlice;
import io.sluicemq.broker.queue.Queue;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.Set;

/**
 * Pages out one loop's queues that exceed their memory share, a bounded amount per iteration. Owned by that loop.
 *
 * <p>Invariant: while a queue is pending, a run is scheduled or the scheduler is waiting for journal capacity.
 */
@LoopOwned
final class PageOuts implements Runnable {

    private final Loop loop;
    private final Set<Queue> waiting = new LinkedHashSet<>();
    private boolean planned;
    private boolean waitsForRoom;

    PageOuts(Loop loop) {
        this.loop = loop;
    }

    void add(Queue queue) {
        waiting.add(queue);
        plan();
    }

    /** Largest first, so that small queues can stay in memory if that frees enough. */
    void addLargestFirst(Collection<Queue> queues) {
        queues.stream().filter(Queue::hasTooMuch).sorted(Comparator.comparingLong(Queue::residentBytes).reversed())
                .forEach(waiting::add);
        if (!waiting.isEmpty()) {
            plan();
        }
    }

    void room() {
        if (waitsForRoom) {
            waitsForRoom = false;
            plan();
        }
    }

    private void plan() {
        if (!planned && !waitsForRoom) {
            planned = true;
            loop.execute(this);
        }
    }

    @Override
    public void run() {
        planned = false;
        PageSlice slice = new PageSlice();
        while (!waiting.isEmpty() && !slice.isUsedUp()) {
            Queue queue = waiting.iterator().next();
            if (queue.pageOut(slice)) {
                waiting.remove(queue);
            }
        }
        waitsForRoom = slice.foundNoRoom();
        if (!waiting.isEmpty()) {
            plan();
        }
    }
}
