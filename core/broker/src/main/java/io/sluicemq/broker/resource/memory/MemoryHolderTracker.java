package io.sluicemq.broker.resource.memory;

import io.sluicemq.api.admin.ResourceHolderView;
import io.sluicemq.api.message.BodyStore;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.OneShotTimer;
import io.sluicemq.base.resource.Holder;
import io.sluicemq.broker.resource.container.MessageContainer;
import io.sluicemq.store.ChunkIndex;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.ObjLongConsumer;

/**
 * During a memory alarm, marks the queues of one loop that exceed their share of the budget, which blocks their
 * producers. The {@link io.sluicemq.base.resource.SharingRule} decides the shares. Owned by that loop.
 *
 * <p>Credit and messages in flight can take a user beyond its limit. Every queue may therefore hold a working set
 * regardless of the rule, so that the user's other queues continue. The working sets add up to a quarter of what is free.
 *
 * <p>Invariant: during an alarm, a scan follows every change in this loop's memory usage. Otherwise no queue is marked.
 */
@LoopOwned
public final class MemoryHolderTracker {

    private static final int WORKING_SETS_DIVISOR = 4;
    private static final int MAX_WORKING_SET_DIVISOR = 16;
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
    private final Collection<? extends MessageContainer> queues;
    private final MemorySamples samples;
    private final Runnable pageOut;
    private final Runnable reportUsage;

    private Consumer<LargestHolders> sessionsInMemory = _ -> {};
    private Consumer<LargestHolders> sessionsOnDisk = _ -> {};
    private Consumer<ObjLongConsumer<Holder>> sessionUsage = _ -> {};
    private int freeSteps = MemoryBudget.RESERVE_STEPS;
    private boolean stopsCycles;
    private boolean pressureChanged;
    private long scannedShareBytes = Long.MAX_VALUE;
    private boolean alarm;
    private final OneShotTimer scanTimer;
    private boolean refreshScheduled;

    MemoryHolderTracker(MemoryBudget budget, Loop loop, Collection<? extends MessageContainer> queues, Runnable pageOut,
            Runnable reportUsage) {
        this.reportUsage = reportUsage;
        this.pageOut = pageOut;
        this.budget = budget;
        this.samples = new MemorySamples(budget.sampled());
        this.loop = loop;
        this.scanTimer = new OneShotTimer(loop);
        this.queues = queues;
    }

    /** Sets the actions that add this loop's sessions to the samples and reports. Call once, before the loop has work. */
    public void sessions(Consumer<ObjLongConsumer<Holder>> usage, Consumer<LargestHolders> inMemory,
            Consumer<LargestHolders> onDisk) {
        sessionUsage = usage;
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
        queues.forEach(queue -> largest.add(queue, heldBytes(queue) + queue.gauges().presettledBytes()));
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

    void onAlarmChanged(boolean active, int nowFreeSteps, boolean nowStopsCycles) {
        pressureChanged |= freeSteps != nowFreeSteps || stopsCycles != nowStopsCycles;
        stopsCycles = nowStopsCycles;
        freeSteps = nowFreeSteps;
        if (alarm != active) {
            alarm = active;
            scanTimer.cancel();
            scannedShareBytes = Long.MAX_VALUE;
            markQueues();
        } else if (alarm) {
            updateFree();
        }
        onUsageChanged();
    }

    void onUsageChanged() {
        if (alarm && !scanTimer.isPending()) {
            scanTimer.start(SCAN_DELAY_NANOS + SCAN_DELAY_NANOS_PER_QUEUE * Math.max(queues.size(), samples.size()),
                    this::scan);
        }
    }

    /** Marks a growing queue immediately, because a fast producer could use up the reserve before the next scan. */
    public void onEnqueued(MessageContainer queue) {
        if (alarm && !queue.isRemoved() && !queue.alarm().blocksProducers()
                && heldBytes(queue) > workingSetBytes()) {
            samples.set(queue.holder(), heldBytes(queue));
            mark(queue, !fitsShare(queue));
        }
    }

    /** Unblocks the producers of a deleted queue. */
    public void onRemoved(MessageContainer queue) {
        mark(queue, false);
    }

    private void markQueues() {
        Map<Holder, Long> usage = alarm ? sample() : new HashMap<>();
        samples.replace(usage);
        if (alarm) {
            updateFree();
        }
        long workingSet = workingSetBytes();
        for (MessageContainer queue : queues) {
            mark(queue, usage.getOrDefault(queue.holder(), 0L) > workingSet && !fitsShare(queue));
        }
    }

    private Map<Holder, Long> sample() {
        Map<Holder, Long> usage = new HashMap<>();
        ObjLongConsumer<Holder> add = (holder, bytes) -> {
            if (bytes > 0) {
                usage.merge(holder, bytes, Long::sum);
            }
        };
        for (MessageContainer queue : queues) {
            // An empty queue may keep an allocated index, which no consumer could release.
            long held = queue.account().usedMessages() == 0 ? 0 : heldBytes(queue);
            add.accept(queue.holder(), held + queue.gauges().presettledBytes());
        }
        sessionUsage.accept(add);
        return usage;
    }

    /**
     * Includes the queue's part of the index of chunked bodies. The queue does not know which of its paged messages have
     * chunks, so the part is the most that its messages could use.
     */
    private long heldBytes(MessageContainer queue) {
        int chunks = Math.clamp(queue.account().usedBytes() / BodyStore.THRESHOLD_BYTES, 0, Integer.MAX_VALUE);
        long indexBytes = ChunkIndex.heapBytes(Math.clamp(queue.account().usedMessages(), 0, chunks), chunks);
        return queue.gauges().memoryBytes() + Math.clamp(budget.chunkIndexBytes().sum(), 0, indexBytes);
    }

    private boolean fitsShare(MessageContainer queue) {
        return budget.sampled().share(queue.holder()).headroom() > 0;
    }

    private long freeBytes() {
        return (budget.budgetBytes() - budget.limits().alarmBytes()) / MemoryBudget.RESERVE_STEPS * freeSteps;
    }

    private void updateFree() {
        samples.setFree(freeBytes(), budget.budgetBytes() - freeBytes());
    }

    private void scan() {
        markQueues();
        boolean samplesChanged = samples.takeChanged();
        if (samplesChanged) {
            budget.onSamplesChanged(loop);
        }
        long share = workingSetBytes();
        if (share < scannedShareBytes) {
            loop.execute(pageOut);
        }
        if (pressureChanged || (samplesChanged && budget.transactionBytes().sum() > MIN_TRANSACTION_SHARE_BYTES)) {
            refreshSessions();
        }
        scannedShareBytes = share;
        pressureChanged = false;
        reportUsage.run(); // with blocked producers, no further change may follow a small release that ends the alarm
    }

    /**
     * Queues page out above this size, before their producers are blocked. It applies from an alarm's first scan, so
     * that a burst pages out only the largest queues.
     */
    long maxResidentBytes() {
        return scannedShareBytes / 2;
    }

    /** The memory that each queue may hold during an alarm, whatever its user holds. */
    private long workingSetBytes() {
        int holders = Math.max(1, Math.max(queues.size(), samples.size()));
        return Math.min(freeBytes() / MAX_WORKING_SET_DIVISOR,
                budget.perLoop(freeBytes() / WORKING_SETS_DIVISOR) / holders);
    }

    /** The memory that one session's transactions may hold during an alarm. */
    public long transactionShareBytes(Holder connection) {
        return Math.max(Math.max(MIN_TRANSACTION_SHARE_BYTES, workingSetBytes()),
                budget.sampled().share(connection).limit());
    }

    long scaleToReserve(long bytes) {
        double free = (double) freeSteps / MemoryBudget.RESERVE_STEPS;
        return (long) (bytes * free * free);
    }

    /**
     * Returns whether a queue's share holds even in a cycle of dead letters. That requires that at most half of the reserve
     * is free, so that usage exceeds the ceiling of a lone user. More than half of the budget must also be in use without
     * the input, because blocked publishes may be waiting for the cycle and would then never release their memory.
     */
    public boolean stopsCycles() {
        return stopsCycles;
    }

    /** Returns whether at most a quarter of the reserve is free. */
    public boolean isReserveLow() {
        return freeSteps <= MemoryBudget.RESERVE_STEPS / 4;
    }

    private void mark(MessageContainer queue, boolean exceeds) {
        if (queue.alarm().blocksProducers() != exceeds) {
            queue.alarm().blocksProducers(exceeds);
            if (exceeds) {
                budget.sampled().countDenial();
                queue.onShareReached();
            }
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
