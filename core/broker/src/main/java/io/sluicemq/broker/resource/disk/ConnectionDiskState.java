package io.sluicemq.broker.resource.disk;

import io.sluicemq.api.BrokerError;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.resource.Holder;
import io.sluicemq.base.resource.Share;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** The journal space of one connection's messages that are not yet in a queue, and whether it may add more. */
@LoopOwned
public final class ConnectionDiskState {

    /** Lends the space for uploads beyond the connection's share. The body store is notified when a refusal has ended. */
    public interface Lender {

        boolean mayUpload(long bytes);

        /** Takes a loan, and returns false if it is refused. */
        boolean tryUpload(long bytes);

        void onUploadDiscarded(long borrowedBytes);
    }

    private final Lender lender;
    private final LoopDiskTracker tracker;
    private final TenantDiskAllowance tenant;
    private final Holder holder;
    private final LongSupplier waitingBytes;
    private long uploadedBytes;
    /** Its size at the last sample. */
    private long sampledBytes;
    private boolean limited;
    /** Its size at the last sample if it {@link #mustDiscard}, and otherwise 0. */
    private long deadlockedBytes;

    /** @param waitingBytes the journal space of its blocked publishes and uncommitted messages */
    public ConnectionDiskState(LoopDiskTracker tracker, TenantDiskAllowance tenant, Holder holder,
            LongSupplier waitingBytes, Lender lender) {
        this.lender = lender;
        this.tracker = tracker;
        this.tenant = tenant;
        this.holder = holder;
        this.waitingBytes = waitingBytes;
    }

    /** Adds its size to a sample, and returns whether it uses any space. */
    boolean addTo(DiskShares.Sample sample) {
        sampledBytes = bytes();
        sample.add(holder, sampledBytes, sampledBytes);
        return sampledBytes > 0;
    }

    void reportTo(LoopDiskTracker.Report report) {
        if (sampledBytes > 0) {
            report.add(holder, sampledBytes, limited);
        }
    }

    long bytes() {
        return uploadedBytes + waitingBytes.getAsLong();
    }

    /** Adjusts the size of its incomplete bodies. */
    public void addUploadedBytes(long deltaBytes) {
        uploadedBytes += deltaBytes;
        addUnfinishedBytes(deltaBytes);
    }

    /** Adjusts the journal space of its incomplete or uncommitted messages. */
    public void addUnfinishedBytes(long deltaBytes) {
        tenant.unfinished().share(holder).acquire(deltaBytes);
        onUsageChanged();
    }

    /** Returns why an upload or transaction of this size exceeds the {@link TenantDiskAllowance}, or null. */
    public @Nullable BrokerError checkUnfinished(long sizeBytes) {
        Share share = tenant.unfinished().share(holder);
        if (!tenant.refresh() || share.headroom() > 0) {
            return null;
        }
        return sizeBytes >= share.maxLimit()
                ? new BrokerError.LimitReached("bytes of incomplete and uncommitted messages", "virtual-host-limits",
                        holder.enclosing(Holder.Kind.VIRTUAL_HOST).name(), share.maxLimit())
                : BrokerError.Overloaded.of(share);
    }

    /** Adjusts the size of its blocked publishes beyond their disk allowance. */
    public void addExcessBlockedBytes(long deltaBytes) {
        tenant.blocked().share(holder).acquire(deltaBytes);
    }

    /** Returns whether its uploads must wait for blocked publishes. If so, {@code onAvailable} runs later on any thread. */
    public boolean awaitsBlockedPublishes(Runnable onAvailable) {
        Share share = tenant.blocked().share(holder);
        return tenant.refresh() && !share.fitsOrWait(1, onAvailable);
    }

    public void cancelWait(Runnable onAvailable) {
        tenant.blocked().cancelWait(onAvailable);
    }

    /** Reports that its journal space has changed. */
    public void onUsageChanged() {
        tracker.requestSample();
    }

    public Lender lender() {
        return lender;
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
