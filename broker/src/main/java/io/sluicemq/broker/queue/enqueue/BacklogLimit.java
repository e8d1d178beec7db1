package io.sluicemq.broker.queue.enqueue;

import io.sluicemq.api.producer.UncooperativeProducerAction;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.capacity.CapacityAccount;
import io.sluicemq.broker.queue.pending.QueueState;
import io.sluicemq.broker.settings.AddressFullPolicy;
import io.sluicemq.broker.settings.AddressLimits;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Blocks the producers of an internal queue at a fixed size. The account has that limit only from half the size until
 * the queue is found empty, because idle producers would otherwise reserve all of it as credit. The limit is soft, so
 * that it refuses no message or transaction as too large.
 *
 * <p>What the account still holds when the queue is empty, such as scheduled messages and prepared transactions, is
 * not a backlog, because no consumer can free it. The limit is raised by that amount.
 */
@LoopOwned
public final class BacklogLimit {

    private static final long CHECK_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final QueueState queue;
    private final CapacityAccount account;
    private final long maxBytes;
    private final String reason;
    /** Null while the account has no limit. */
    private Loop.@Nullable Timer check;

    private long heldBytes;

    BacklogLimit(QueueState queue, long maxBytes, String reason) {
        this.queue = queue;
        this.account = queue.account();
        this.maxBytes = maxBytes;
        this.reason = reason;
        account.makeLimitSoft();
    }

    void onAdded() {
        if (check == null) {
            heldBytes = Math.min(heldBytes, account.usedBytes());
            if (account.usedBytes() - heldBytes > maxBytes / 2) {
                apply();
            }
        }
    }

    /** Sets the limit now. Call it before many blocked publishes are admitted at once. */
    public void apply() {
        if (check != null) {
            check.cancel();
        }
        if (!queue.isRemoved()) {
            AddressLimits limits = new AddressLimits(
                    AddressLimits.NONE, AddressLimits.NONE, AddressFullPolicy.PAGE,
                    AddressLimits.DEFAULT_RESUME_THRESHOLD_PERCENT, maxBytes + heldBytes, AddressLimits.NONE,
                    UncooperativeProducerAction.PAUSE);
            account.limits(limits, AddressLimits.UNLIMITED, reason);
            check = queue.loop().schedule(CHECK_NANOS, this::adjust);
        }
    }

    private void adjust() {
        boolean empty = queue.ready.size() + queue.unacked.size() == 0;
        long heldBefore = heldBytes;
        heldBytes = empty ? account.usedBytes() : Math.min(heldBytes, account.usedBytes());
        if (queue.isRemoved() || empty && !account.hasWaiters()) {
            check = null;
            account.limits(AddressLimits.UNLIMITED);
        } else if (heldBytes != heldBefore) {
            apply();
        } else {
            check = queue.loop().schedule(CHECK_NANOS, this::adjust);
        }
    }
}
