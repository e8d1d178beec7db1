package io.sluicemq.broker.flow;

import io.sluicemq.api.Charge;
import io.sluicemq.api.Message;
import io.sluicemq.base.Loop;
import io.sluicemq.base.Shares;

/** A message's usage in its exchange's account: its size once, plus one entry per additional queue. Thread-safe. */
public final class SharedCharge implements Charge {

    private final Account account;
    private final int sizeBytes;
    private final Shares queues;

    /** The caller must already have reserved {@link #bytes} for this number of queues. */
    public SharedCharge(Account account, int sizeBytes, int queues) {
        this.account = account;
        this.sizeBytes = sizeBytes;
        this.queues = new Shares(queues);
    }

    /** Returns the accounted size of a message routed to this number of queues. */
    public static long bytes(long sizeBytes, int queues) {
        return queues == 0 ? 0 : sizeBytes + (queues - 1L) * Message.ENTRY_BYTES;
    }

    @Override
    public void left(Loop here) {
        if (queues.releaseOne()) {
            account.left(here, sizeBytes, 1);
        } else {
            account.left(here, Message.ENTRY_BYTES, 0);
        }
    }
}
