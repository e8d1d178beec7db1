package io.sluicemq.base.loan;

import io.sluicemq.base.resource.Holder;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/**
 * The unacknowledged and removed bytes of one application's consumers. Thread-safe; the methods that run for each
 * message take no lock.
 */
public final class WorkerActivity {

    /** A queue from which the application consumes. Equal objects stand for the same queue. */
    public interface Source {

        /** Returns the size of its messages. May be called from any thread. */
        long backlogBytes();

        /** Returns whether an alarm blocks its producers. May be called from any thread. */
        boolean isBlocked();
    }

    private final Holder application;
    private final LongAdder heldBytes = new LongAdder();
    private final LongAdder blockedBytes = new LongAdder();
    private final LongAdder unblockedBytes = new LongAdder();
    private final LongAdder freedDiskBytes = new LongAdder();
    private final LongAdder freedMemoryBytes = new LongAdder();
    private final Map<Source, Integer> sources = new HashMap<>(0);
    private volatile @Nullable Runnable listener;
    private int connections;
    private long lowestBacklogBytes;
    private volatile long expiredBytes;

    WorkerActivity(Holder application) {
        this.application = application;
    }

    /** Adjusts the unacknowledged deliveries. Report a removal first, so that the credit has no gap. */
    public void addHeldBytes(long deltaBytes) {
        heldBytes.add(deltaBytes);
        notifyListener();
    }

    /** Records a removal from a queue that its producers can refill. */
    public void onRemoved(long sizeBytes) {
        unblockedBytes.add(sizeBytes);
        notifyListener();
    }

    /**
     * Records a removal from a queue whose producers are blocked.
     *
     * @param freedBytes the space that it frees in the medium; 0 if another queue may keep the message
     */
    public void onRemovedFromBlocked(long sizeBytes, Medium medium, long freedBytes) {
        blockedBytes.add(sizeBytes);
        freed(medium).add(freedBytes);
        notifyListener();
    }

    public synchronized void addSource(Source source) {
        if (sources.merge(source, 1, Integer::sum) == 1) {
            lowestBacklogBytes += source.backlogBytes();
        }
    }

    /** Undoes one call of {@link #addSource}. */
    public synchronized void removeSource(Source source) {
        if (sources.computeIfPresent(source, (_, count) -> count == 1 ? null : count - 1) == null) {
            lowestBacklogBytes = Math.max(0, lowestBacklogBytes - source.backlogBytes());
        }
    }

    private void notifyListener() {
        if (listener instanceof Runnable current) {
            current.run();
        }
    }

    void setListener(@Nullable Runnable value) {
        listener = value;
    }

    Holder application() {
        return application;
    }

    /** Returns the new number of connections. */
    synchronized int addConnections(int delta) {
        connections += delta;
        return connections;
    }

    synchronized long backlogBytes(boolean blocked) {
        return sources.keySet().stream().filter(each -> each.isBlocked() == blocked).mapToLong(Source::backlogBytes)
                .sum();
    }

    /** Makes the current backlog of its sources the start for {@link #takeShrinkage}. */
    synchronized void markBacklog() {
        lowestBacklogBytes = sources.keySet().stream().mapToLong(Source::backlogBytes).sum();
    }

    /** Returns by how much the backlog has fallen below its lowest earlier value. */
    synchronized long takeShrinkage() {
        long before = lowestBacklogBytes;
        markBacklog();
        lowestBacklogBytes = Math.min(before, lowestBacklogBytes);
        return before - lowestBacklogBytes;
    }

    synchronized int sourceCount() {
        return sources.size();
    }

    long heldBytes() {
        return heldBytes.sum();
    }

    long blockedBytes() {
        return blockedBytes.sum();
    }

    /** Returns the part of {@link #blockedBytes} that belongs to earlier alarms. */
    long expiredBytes() {
        return expiredBytes;
    }

    void expireRemovals() {
        expiredBytes = blockedBytes();
    }

    long unblockedBytes() {
        return unblockedBytes.sum();
    }

    long freedBytes(Medium medium) {
        return freed(medium).sum();
    }

    private LongAdder freed(Medium medium) {
        return medium == Medium.DISK ? freedDiskBytes : freedMemoryBytes;
    }
}
