package io.sluicemq.broker.memory;

import io.sluicemq.api.admin.ResourceHolderView;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.Queue;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * During a memory alarm, marks the queues of one loop that exceed their share of the budget, which blocks their
 * producers. The shares add up to at most half the budget, so the marked queues hold the rest. Owned by that loop.
 *
 * <p>Invariant: during an alarm, a scan follows every change in this loop's memory usage. Otherwise no queue is marked.
 */
@LoopOwned
public final class MemoryHolderTracker {

    private static final int MAX_SHARE_DIVISOR = 16;
    private static final long SCAN_DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(10);
    /** Keeps scanning to a small fraction of the loop's time, however many queues there are. */
    private static final long SCAN_DELAY_NANOS_PER_QUEUE = TimeUnit.MICROSECONDS.toNanos(10);

    private final MemoryBudget budget;
    private final Loop loop;
    private final Collection<Queue> queues;
    private Consumer<LargestHolders> sessions;
    private boolean alarm;
    private Loop.Timer scanTimer;
    private boolean refreshScheduled;

    MemoryHolderTracker(MemoryBudget budget, Loop loop, Collection<Queue> queues) {
        this.budget = budget;
        this.loop = loop;
        this.queues = queues;
    }

    /** Sets the action that adds this loop's sessions to a report. Call once, before the loop has work. */
    public void sessions(Consumer<LargestHolders> addSessions) {
        sessions = addSessions;
    }

    /** Returns this loop's queues and connections that use the most message memory. */
    public List<ResourceHolderView> largestInMemory() {
        LargestHolders largest = new LargestHolders();
        queues.forEach(queue -> largest.add(queue, queue.memoryBytes() + queue.presettledBytes()));
        sessions.accept(largest);
        return largest.list();
    }

    /** Returns this loop's largest queues, counting paged messages too. */
    public List<ResourceHolderView> largestQueues() {
        LargestHolders largest = new LargestHolders();
        queues.forEach(queue -> largest.add(queue, queue.account().usedBytes()));
        return largest.list();
    }

    void onAlarmChanged(boolean active) {
        if (alarm != active) {
            alarm = active;
            if (scanTimer != null) {
                scanTimer.cancel();
            }
            scan();
        }
    }

    void onUsageChanged() {
        if (alarm && scanTimer == null) {
            scanTimer = loop.schedule(SCAN_DELAY_NANOS + SCAN_DELAY_NANOS_PER_QUEUE * queues.size(), this::scan);
        }
    }

    /** Marks a growing queue immediately, because a fast producer could use up the reserve before the next scan. */
    public void onEnqueued(Queue queue) {
        if (alarm && !queue.isRemoved() && queue.memoryBytes() > shareBytes()) {
            mark(queue, true);
        }
    }

    /** Unblocks the producers of a deleted queue. */
    public void onRemoved(Queue queue) {
        mark(queue, false);
    }

    private void scan() {
        scanTimer = null;
        long share = shareBytes();
        for (Queue queue : queues) {
            mark(queue, alarm && queue.memoryBytes() + queue.presettledBytes() > share);
        }
    }

    private long shareBytes() {
        return Math.min(
                budget.budgetBytes() / MAX_SHARE_DIVISOR, budget.bytesPerLoop() / 2 / Math.max(1, queues.size()));
    }

    private void mark(Queue queue, boolean exceeds) {
        if (queue.exceedsMemoryShare() == exceeds) {
            return;
        }
        queue.exceedsMemoryShare(exceeds);
        if (!refreshScheduled) {
            refreshScheduled = true;
            // Use a separate task: the caller may be a queue in the middle of an update.
            loop.execute(() -> {
                refreshScheduled = false;
                budget.refreshSessions(loop);
            });
        }
    }
}
