package io.sluicemq.broker.memory;

import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.queue.paging.PageOutBudget;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.SequencedSet;

/**
 * Pages out one loop's queues that exceed their memory share, a bounded amount per iteration. Owned by that loop.
 *
 * <p>Invariant: while a queue is pending, a run is scheduled or the scheduler is waiting for journal capacity.
 */
@LoopOwned
public final class PageOutScheduler implements Runnable {

    private final Loop loop;
    private final SequencedSet<Queue> pending = new LinkedHashSet<>();
    private boolean scheduled;
    private boolean journalFull;

    PageOutScheduler(Loop loop) {
        this.loop = loop;
    }

    public void add(Queue queue) {
        pending.add(queue);
        schedule();
    }

    /** Largest first, so that small queues can stay in memory if that frees enough. */
    void addLargestFirst(Collection<Queue> queues) {
        queues.stream().filter(Queue::needsPageOut)
                .sorted(Comparator.comparingLong((Queue each) -> each.gauges().residentBytes()).reversed())
                .forEach(pending::add);
        if (!pending.isEmpty()) {
            schedule();
        }
    }

    public void onJournalCapacity() {
        if (journalFull) {
            journalFull = false;
            schedule();
        }
    }

    private void schedule() {
        if (!scheduled && !journalFull) {
            scheduled = true;
            loop.execute(this);
        }
    }

    @Override
    public void run() {
        scheduled = false;
        PageOutBudget slice = new PageOutBudget();
        while (!pending.isEmpty() && !slice.isExhausted()) {
            Queue queue = pending.getFirst();
            if (queue.pageOut(slice)) {
                pending.remove(queue);
            } else if (slice.isJournalFull()) {
                pending.addLast(queue); // a queue that grows faster than the disk must not keep the others waiting
            }
        }
        journalFull = slice.isJournalFull();
        if (!pending.isEmpty()) {
            schedule();
        }
    }
}
