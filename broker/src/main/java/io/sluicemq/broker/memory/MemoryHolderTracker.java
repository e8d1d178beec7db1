package io.sluicemq.broker.memory;

import io.sluicemq.api.admin.ResourceHolderView;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.OneShotTimer;
import io.sluicemq.broker.queue.Queue;
import java.util.Collection;
import java.util.IdentityHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * During a memory alarm, marks the queues of one loop that exceed their share of the budget, which blocks their
 * producers. The shares add up to at most half the budget, so the marked queues hold the rest. Owned by that loop.
 *
 * <p>Shares shrink with the square of the free reserve. Each further queue that a client fills therefore gets less than
 * the previous one, and the reserve remains available to queues that hold little.
 *
 * <p>Invariant: during an alarm, a scan follows every change in this loop's memory usage. Otherwise no queue is marked.
 */
@LoopOwned
public final class MemoryHolderTracker {

    private static final long MIN_SHARE_BYTES = 1024;
    private static final long MIN_TRANSACTION_SHARE_BYTES = 32L << 10;
    private static final long SCAN_DELAY_NANOS = TimeUnit.MILLISECONDS.toNanos(10);
    /** Keeps scanning to a small fraction of the loop's time, however many queues there are. */
    private static final long SCAN_DELAY_NANOS_PER_QUEUE = TimeUnit.MICROSECONDS.toNanos(10);

    /** Holds message memory or journal space outside queues and open sessions. */
    public interface Source {

        void addHolders(LargestHolders largest, boolean onDisk);
    }

    private final Set<Source> sources = new LinkedHashSet<>();
    private final MemoryBudget budget;
    private final Loop loop;
    private final Collection<Queue> queues;
    private final Runnable pageOut;
    private final Runnable reportUsage;
    /** The bytes that each queue has dead-lettered to marked queues during this alarm. */
    private final Map<Queue, Long> deadLetteredBytes = new IdentityHashMap<>();

    private Consumer<LargestHolders> sessionsInMemory = _ -> {};
    private Consumer<LargestHolders> sessionsOnDisk = _ -> {};
    private int freeSteps = MemoryBudget.RESERVE_STEPS;
    private boolean stepsChanged;
    private long scannedShareBytes = Long.MAX_VALUE;
    private boolean alarm;
    private final OneShotTimer scanTimer;
    private boolean refreshScheduled;

    MemoryHolderTracker(MemoryBudget budget, Loop loop, Collection<Queue> queues, Runnable pageOut,
            Runnable reportUsage) {
        this.reportUsage = reportUsage;
        this.pageOut = pageOut;
        this.budget = budget;
        this.loop = loop;
        this.scanTimer = new OneShotTimer(loop);
        this.queues = queues;
    }

    /** Sets the actions that add this loop's sessions to a report. Call once, before the loop has work. */
    public void sessions(Consumer<LargestHolders> inMemory, Consumer<LargestHolders> onDisk) {
        sessionsInMemory = inMemory;
        sessionsOnDisk = onDisk;
    }

    /** Returns the mutable set of this loop's further holders. */
    public Set<Source> sources() {
        return sources;
    }

    /** Returns this loop's queues and connections that use the most message memory. */
    public List<ResourceHolderView> largestInMemory() {
        LargestHolders largest = new LargestHolders();
        queues.forEach(queue -> largest.add(queue, queue.gauges().memoryBytes() + queue.gauges().presettledBytes()));
        sessionsInMemory.accept(largest);
        sources.forEach(source -> source.addHolders(largest, false));
        return largest.list();
    }

    /** Returns this loop's largest queues and transactions, counting paged messages too. */
    public List<ResourceHolderView> largestOnDisk() {
        LargestHolders largest = new LargestHolders();
        queues.forEach(queue -> largest.add(queue, queue.account().usedBytes()));
        sessionsOnDisk.accept(largest);
        sources.forEach(source -> source.addHolders(largest, true));
        return largest.list();
    }

    void onAlarmChanged(boolean active, int nowFreeSteps) {
        stepsChanged |= freeSteps != nowFreeSteps;
        freeSteps = nowFreeSteps;
        if (alarm != active) {
            alarm = active;
            scanTimer.cancel();
            scannedShareBytes = Long.MAX_VALUE;
            deadLetteredBytes.keySet().forEach(queue -> queue.alarm().deadLetterTarget(null));
            deadLetteredBytes.clear();
            markQueues(alarm ? shareBytes() : Long.MAX_VALUE);
        }
        onUsageChanged();
    }

    void onUsageChanged() {
        if (alarm && !scanTimer.isPending()) {
            scanTimer.start(SCAN_DELAY_NANOS + SCAN_DELAY_NANOS_PER_QUEUE * queues.size(), this::scan);
        }
    }

    /** Marks a growing queue immediately, because a fast producer could use up the reserve before the next scan. */
    public void onEnqueued(Queue queue) {
        if (alarm && !queue.isRemoved() && queue.gauges().memoryBytes() > shareBytes()) {
            mark(queue, true);
        }
    }

    /** A dead-letter queue has no producers of its own, so its growth is charged to those of its source queues. */
    public void onDeadLettered(Queue source, Queue target, long bytes) {
        if (alarm
                && !source.isRemoved()
                && target.alarm().exceedsShare()
                && deadLetteredBytes.merge(source, bytes, Long::sum) > shareBytes()) {
            source.alarm().deadLetterTarget(target.alarm());
        }
    }

    /** Unblocks the producers of a deleted queue. */
    public void onRemoved(Queue queue) {
        mark(queue, false);
        if (deadLetteredBytes.remove(queue) != null) {
            queue.alarm().deadLetterTarget(null);
            refreshSessions();
        }
    }

    private void markQueues(long share) {
        for (Queue queue : queues) {
            // An empty queue may keep an allocated index, which no consumer could release.
            long held = queue.account().usedMessages() == 0 ? 0 : queue.gauges().memoryBytes();
            mark(queue, held + queue.gauges().presettledBytes() > share);
        }
    }

    private void scan() {
        long share = shareBytes();
        markQueues(share);
        if (share < scannedShareBytes) {
            loop.execute(pageOut);
        }
        if (stepsChanged) {
            refreshSessions();
        }
        scannedShareBytes = share;
        stepsChanged = false;
        reportUsage.run(); // with blocked producers, no further change may follow a small release that ends the alarm
    }

    /**
     * Queues page out above this size, before their producers are blocked. It applies from an alarm's first scan, so
     * that a burst pages out only the largest queues.
     */
    long maxResidentBytes() {
        return scannedShareBytes / 2;
    }

    /** The memory that one queue may hold during an alarm. */
    private long shareBytes() {
        long share = Math.min(
                budget.limits().holderShareBytes(),
                budget.perLoop(budget.limits().queueShareBytes()) / Math.max(1, queues.size()));
        return Math.max(MIN_SHARE_BYTES, scaleToReserve(share));
    }

    /** The memory that one session's transactions may hold during an alarm. */
    public long transactionShareBytes() {
        return Math.max(MIN_TRANSACTION_SHARE_BYTES, scaleToReserve(budget.limits().holderShareBytes()));
    }

    long scaleToReserve(long bytes) {
        double free = (double) freeSteps / MemoryBudget.RESERVE_STEPS;
        return (long) (bytes * free * free);
    }

    /** Returns whether at most a quarter of the reserve is free. */
    public boolean isReserveLow() {
        return freeSteps <= MemoryBudget.RESERVE_STEPS / 4;
    }

    private void mark(Queue queue, boolean exceeds) {
        if (queue.alarm().exceedsShare() != exceeds) {
            queue.alarm().exceedsShare(exceeds);
            refreshSessions();
        }
    }

    private void refreshSessions() {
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
