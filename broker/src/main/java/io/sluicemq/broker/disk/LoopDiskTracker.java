package io.sluicemq.broker.disk;

import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.resource.ResourceUsage.HolderUsage;
import io.sluicemq.broker.journal.BrokerJournal;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.queue.QueueDiskState;
import io.sluicemq.store.JournalSpace;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;

/** Measures one loop's queues and connections for the {@link DiskShareMonitor}, and marks those at their limit. */
@LoopOwned
public final class LoopDiskTracker {

    /** Many source queues can share a dead-letter queue, so each gets only a small part of what is left. */
    private static final int DEAD_LETTER_WEIGHT = 16;

    /** The bytes that a queue has dead-lettered to a queue at its limit, which has no producers of its own to block. */
    private record DeadLettered(QueueDiskState target, long bytes) {}

    /** Receives the result of a sample, after all loops have updated their marks. */
    public interface Listener {
        void onSharesChanged(boolean anyLimited);
    }

    final Loop loop;
    final BrokerJournal journal;
    final Listener listener;
    private final Collection<Queue> queues;
    private final Set<ConnectionDiskState> connections = new LinkedHashSet<>();
    /** Closed connections whose XA branches still have messages in the journal. */
    private final Set<ConnectionDiskState> closed = new LinkedHashSet<>();
    private final Map<Queue, DeadLettered> deadLettered = new HashMap<>();
    private DiskShares shares = new DiskShares(0, new JournalSpace.Usage(0, 0), new DiskShares.Sample());
    private Runnable requestSample = () -> {};
    private boolean sampleRequested;
    private boolean marksChanged;

    public LoopDiskTracker(Loop loop, Collection<Queue> queues, BrokerJournal journal, Listener listener) {
        this.loop = loop;
        this.queues = queues;
        this.journal = journal;
        this.listener = listener;
    }

    /** Call before the loop has work. */
    void attach(DiskShares initial, Runnable onChanged) {
        shares = initial;
        requestSample = onChanged;
    }

    /** Reports that a queue may have grown or shrunk. Costs one comparison unless it is the first since a sample. */
    public void onUsageChanged() {
        if (!sampleRequested) {
            sampleRequested = true;
            requestSample.run();
        }
    }

    /** Returns the journal's free capacity at the last sample. */
    public long freeBytes() {
        return shares.freeBytes();
    }

    /** A user at its limit must not gain space by opening another connection. */
    public void add(ConnectionDiskState connection) {
        connections.add(connection);
        onMarked(connection.update(shares));
    }

    public void remove(ConnectionDiskState connection) {
        if (connection.bytes() == 0) {
            connections.remove(connection);
        } else {
            closed.add(connection);
        }
        onMarked(connection.isLimited());
    }

    /** A user at its limit must not gain space by declaring another queue. */
    public void add(Queue queue) {
        onMarked(mark(queue, 0));
    }

    /** Unblocks the producers of a deleted queue. */
    public void remove(Queue queue) {
        deadLettered.remove(queue);
        onMarked(queue.disk().limit(false, false));
    }

    private void onMarked(boolean changed) {
        if (changed) {
            marksChanged = true;
            onUsageChanged();
        }
    }

    public void onDeadLettered(Queue source, Queue target, long bytes) {
        if (target.disk().isLimited() && !source.isRemoved()) {
            deadLettered.merge(source, new DeadLettered(target.disk(), bytes),
                    (earlier, later) -> new DeadLettered(later.target, earlier.bytes + bytes));
        }
    }

    private long deadLetteredBytes(Queue queue) {
        return deadLettered.get(queue) instanceof DeadLettered known ? known.bytes : 0;
    }

    private static long storedBytes(Queue queue) {
        if (queue.disk().storesPersistent()) {
            return queue.account().usedBytes();
        }
        return queue.disk().storesTransient()
                ? Math.max(0, queue.account().usedBytes() - queue.gauges().residentBytes()
                        - queue.gauges().unsettledResidentBytes())
                : 0;
    }

    /** Returns the number of holders visited. */
    int addTo(DiskShares.Sample sample) {
        sampleRequested = false;
        deadLettered.values().removeIf(each -> !each.target.isLimited());
        closed.removeIf(each -> each.bytes() == 0 && connections.remove(each));
        for (Queue queue : queues) {
            if (queue.account().usedMessages() == 0) {
                marksChanged |= queue.disk().onEmpty();
            }
            sample.add(queue.holder(), storedBytes(queue) + deadLetteredBytes(queue));
        }
        connections.forEach(each -> sample.add(each.holder(), each.bytes()));
        return queues.size() + connections.size();
    }

    /** Updates the marks, reports the holders that use space or are limited, and returns whether any mark has changed. */
    boolean apply(DiskShares next, Consumer<HolderUsage> report) {
        shares = next;
        boolean changed = marksChanged;
        marksChanged = false;
        for (Queue queue : queues) {
            long bytes = storedBytes(queue);
            changed |= mark(queue, bytes + DEAD_LETTER_WEIGHT * deadLetteredBytes(queue));
            if (bytes > 0 || queue.disk().isLimited()) {
                report.accept(shares.usageOf(queue.holder(), bytes, queue.disk().isLimited()));
            }
        }
        for (ConnectionDiskState connection : connections) {
            changed |= connection.update(shares);
            if (connection.bytes() > 0 || connection.isLimited()) {
                report.accept(shares.usageOf(connection.holder(), connection.bytes(), connection.isLimited()));
            }
        }
        return changed;
    }

    private boolean mark(Queue queue, long bytes) {
        boolean wasLimited = queue.disk().isLimited();
        boolean limited = shares.limits(queue.holder(), bytes, wasLimited);
        if (wasLimited && !limited) {
            queue.journal().requestPageOut();
        }
        return queue.disk().limit(limited, limited && shares.limits(queue.holder(), 0, false));
    }
}
