package io.sluicemq.broker.capacity;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageCapacityCharge;
import io.sluicemq.base.Loop;
import io.sluicemq.base.RefCount;

/** A message's usage in its exchange's account: its size once, plus one entry per additional queue. Thread-safe. */
public final class ExchangeUsageCharge implements MessageCapacityCharge {

    private final CapacityAccount account;
    private final int sizeBytes;
    private final RefCount queues;
    /** Visible to the queues' loops through the settlements that are sent after it is set. */
    private boolean transferred;

    /** The caller must already have reserved {@link #bytes} for this number of queues. */
    public ExchangeUsageCharge(CapacityAccount account, int sizeBytes, int queues) {
        this.account = account;
        this.sizeBytes = sizeBytes;
        this.queues = new RefCount(queues);
    }

    /** Returns the accounted size of a message routed to this number of queues. */
    public static long bytes(long sizeBytes, int queues) {
        return queues == 0 ? 0 : sizeBytes + (queues - 1L) * Message.ENTRY_BYTES;
    }

    public CapacityAccount account() {
        return account;
    }

    /** Returns the number of queues that have not removed the message. */
    public int remainingQueues() {
        return queues.count();
    }

    public long remainingBytes() {
        return bytes(sizeBytes, remainingQueues());
    }

    /** Transfers the remaining usage to the caller, which must hold the deliveries from all remaining queues. */
    public void markTransferred() {
        transferred = true;
    }

    @Override
    public void onRemoved(Loop loop) {
        if (transferred) {
            return;
        }
        if (queues.release()) {
            account.release(loop, sizeBytes, 1);
        } else {
            account.release(loop, Message.ENTRY_BYTES, 0);
        }
    }
}
