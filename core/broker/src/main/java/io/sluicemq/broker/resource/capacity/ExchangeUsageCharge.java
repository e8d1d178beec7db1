package io.sluicemq.broker.resource.capacity;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageCapacityCharge;
import io.sluicemq.base.Loop;
import io.sluicemq.base.RefCount;

/** A message's usage in its exchange's account: its size once, plus one entry per additional queue. Thread-safe. */
public final class ExchangeUsageCharge extends TopicRing.Slot implements MessageCapacityCharge {

    private final CapacityAccount account;
    private final int entryBytes;
    private final RefCount queues;
    /** Visible to the queues' loops through the settlements that are sent after it is set. */
    private boolean transferred;

    ExchangeUsageCharge(CapacityAccount account, int sizeBytes, int queues, int entryBytes) {
        super(sizeBytes, account.limits().isRing() ? account.ring().nextOrder() : 0);
        this.account = account;
        this.entryBytes = entryBytes;
        this.queues = new RefCount(queues);
    }

    /**
     * Counts a message that one queue already holds, even above the limit.
     *
     * @param entryBytes the usage of each {@linkplain #tryAddQueue additional queue}. It must be 0 while clients are
     *     connected, because a commit may {@linkplain #markTransferred take over} the usage at the same time.
     */
    public static ExchangeUsageCharge ofStored(CapacityAccount account, int sizeBytes, int entryBytes) {
        account.addUnreserved(sizeBytes, 1);
        return new ExchangeUsageCharge(account, sizeBytes, 1, entryBytes);
    }

    /** Counts another queue that holds the message; returns false if all earlier ones have removed it. */
    public boolean tryAddQueue() {
        boolean added = queues.tryRetain();
        if (added) {
            account.addUnreserved(entryBytes, 0);
        }
        return added;
    }

    /** Returns the accounted size of a message routed to this number of queues. */
    public static long bytes(long sizeBytes, int queues) {
        return queues == 0 ? 0 : sizeBytes + (queues - 1L) * Message.ENTRY_BYTES;
    }

    public CapacityAccount account() {
        return account;
    }

    @Override
    public int remainingQueues() {
        return queues.count();
    }

    public long remainingBytes() {
        int remaining = remainingQueues();
        return remaining == 0 ? 0 : sizeBytes + (remaining - 1L) * entryBytes;
    }

    /** Transfers the remaining usage to the caller, which must hold the deliveries from all remaining queues. */
    public void markTransferred() {
        transferred = true;
    }

    @Override
    public void onRemoved(Loop loop) {
        boolean last = queues.release();
        if (!transferred) {
            account.release(loop, last ? sizeBytes : entryBytes, last ? 1 : 0);
        }
        if (last && account.limits().isRing()) {
            loop.send(account.home(), () -> account.ring().remove(this));
        }
    }
}
