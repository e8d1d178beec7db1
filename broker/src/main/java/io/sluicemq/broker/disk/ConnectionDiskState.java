package io.sluicemq.broker.disk;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.resource.Holder;
import java.util.function.LongSupplier;

/** The journal space of one connection's messages that are not yet in a queue, and whether it may add more. */
@LoopOwned
public final class ConnectionDiskState {

    private final LoopDiskTracker tracker;
    private final Holder holder;
    private final LongSupplier waitingBytes;
    private long uploadedBytes;
    /** Its size at the last sample. */
    long sampledBytes;
    private boolean limited;
    /** Its size at the last sample if it {@link #mustDiscard}, and otherwise 0. */
    private long deadlockedBytes;

    /** @param waitingBytes the journal space of its blocked publishes and uncommitted messages */
    public ConnectionDiskState(LoopDiskTracker tracker, Holder holder, LongSupplier waitingBytes) {
        this.tracker = tracker;
        this.holder = holder;
        this.waitingBytes = waitingBytes;
    }

    Holder holder() {
        return holder;
    }

    long bytes() {
        return uploadedBytes + waitingBytes.getAsLong();
    }

    /** Adjusts the size of its incomplete bodies. */
    public void addUploadedBytes(long deltaBytes) {
        uploadedBytes += deltaBytes;
        onUsageChanged();
    }

    /** Reports that its journal space has changed. */
    public void onUsageChanged() {
        tracker.requestSample();
    }

    public long uploadedBytes() {
        return uploadedBytes;
    }

    /** Whether the connection has reached its share of the disk. */
    public boolean isLimited() {
        return limited;
    }

    /** Whether it would wait forever, because messages that no consumer can reach hold most of the space. */
    public boolean mustDiscard() {
        return deadlockedBytes > 0;
    }

    /** Whether it {@link #mustDiscard}, and incomplete bodies are most of what it holds. */
    public boolean mustDiscardUpload() {
        return mustDiscard() && 2 * uploadedBytes >= deadlockedBytes;
    }

    /** Returns whether the state has changed. */
    boolean update(DiskShares shares) {
        boolean nowLimited = shares.limits(holder, sampledBytes, limited);
        long nowDeadlocked = nowLimited && shares.isDeadlockedBy(sampledBytes) ? sampledBytes : 0;
        boolean changed = limited != nowLimited || deadlockedBytes != nowDeadlocked;
        limited = nowLimited;
        deadlockedBytes = nowDeadlocked;
        return changed;
    }
}
