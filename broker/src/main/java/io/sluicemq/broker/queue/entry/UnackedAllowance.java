package io.sluicemq.broker.queue.entry;

import io.sluicemq.api.message.Message;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.SharedBudget.Share;

/**
 * The memory that one connection's unacknowledged messages from one queue use even after paging. Beyond a fixed
 * minimum, it is reserved in blocks from its virtual host's share. An allowance may grow to twice the remainder of that
 * share, so the largest ones stop first and some memory always remains for the others. Owned by the queue's loop.
 */
@LoopOwned
public final class UnackedAllowance {

    /** Covers the common prefetch of 1,000 paged-out messages. */
    private static final long MIN_BYTES = 256 << 10;

    private static final long BLOCK_BYTES = 64 << 10;

    /** One loop's allowances that wait for memory. */
    public interface Pool {

        void onReleased();

        /** While an allowance is waiting, the pool calls {@link UnackedAllowance#retry} after each release. */
        void setWaiting(UnackedAllowance allowance, boolean waiting);
    }

    private final Pool pool;
    private final Share share;
    private final Runnable onAvailable;
    private long usedBytes;
    private long reservedBytes;
    private int messages;
    private boolean exhausted;
    /** The number of active consumers that refer to it. */
    public int consumers;

    /** @param onAvailable runs whenever the allowance is no longer exhausted */
    public UnackedAllowance(Pool pool, Share share, Runnable onAvailable) {
        this.share = share;
        this.pool = pool;
        this.onAvailable = onAvailable;
    }

    public boolean isExhausted() {
        return exhausted;
    }

    public int messages() {
        return messages;
    }

    private static int entryBytes(Message message) {
        int bytes = message.memoryBytes();
        return bytes < QueueEntry.MIN_PAGEABLE_BYTES ? bytes : Message.OVERHEAD_BYTES;
    }

    public void add(Message message) {
        messages++;
        usedBytes += entryBytes(message);
        if (!exhausted && !ensureCapacity()) {
            exhausted = true;
            pool.setWaiting(this, true);
            retry(); // another loop may have released a block before it saw this waiter
        }
    }

    public void remove(Message message) {
        messages--;
        usedBytes -= entryBytes(message);
        retry();
        if (reservedBytes > 0 && usedBytes + 2 * BLOCK_BYTES <= MIN_BYTES + reservedBytes) {
            reservedBytes -= BLOCK_BYTES;
            share.release(BLOCK_BYTES);
            pool.onReleased();
        }
    }

    /** Ends the exhaustion if there is capacity now. */
    public void retry() {
        if (exhausted && ensureCapacity()) {
            exhausted = false;
            pool.setWaiting(this, false);
            onAvailable.run();
        }
    }

    private boolean ensureCapacity() {
        while (usedBytes >= MIN_BYTES + reservedBytes) {
            if (!share.tryAcquire(BLOCK_BYTES, (reservedBytes + BLOCK_BYTES) / 2)) {
                return false;
            }
            reservedBytes += BLOCK_BYTES;
        }
        return true;
    }
}
