package io.sluicemq.broker.queue.checkpoint;

import static io.sluicemq.broker.queue.entry.CompactLongIntMap.ABSENT;

import io.sluicemq.base.Bound;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.resource.Share;
import io.sluicemq.broker.queue.entry.CompactLongIntMap;
import io.sluicemq.broker.queue.entry.DeliveryStateCharge;
import io.sluicemq.broker.queue.entry.QueueEntry;

/**
 * The delivery counts of a queue's paged messages, by position or pinned key. A count of 0 marks a redelivery.
 *
 * <p>The broker cannot refuse a returned message, and only further deliveries free the counts. Beyond the queue's share,
 * it therefore evicts the counts with the highest positions, whose messages remain marked as redelivered. The latest
 * count stays, so a message that fails repeatedly still reaches the delivery limit.
 */
@LoopOwned
final class PagedDeliveryCounts {

    private final Share share;
    private final DeliveryStateCharge charge;
    private CompactLongIntMap counts = new CompactLongIntMap();
    /** Messages up to this position may have been delivered, although they have no entry. */
    private long redeliveredUpTo = QueueEntry.NOT_JOURNALED;

    PagedDeliveryCounts(Share share) {
        this.share = share;
        this.charge = new DeliveryStateCharge(share);
    }

    void restore(CompactLongIntMap recovered, long deliveredUpTo) {
        counts = recovered;
        redeliveredUpTo = deliveredUpTo;
        evictExcess(QueueEntry.NOT_JOURNALED);
    }

    long redeliveredUpTo() {
        return redeliveredUpTo;
    }

    /** Returns whether a message counts as redelivered even without an entry. */
    boolean impliesRedelivery(long position) {
        return position >= 0 && position <= redeliveredUpTo;
    }

    /** Returns the count, or {@link CompactLongIntMap#ABSENT}. */
    int get(long position) {
        return counts.get(position);
    }

    /** Like {@link #get}, and removes the entry. */
    int remove(long position) {
        int count = counts.remove(position);
        if (count != ABSENT) {
            charge.set(counts.heapBytes());
        }
        return count;
    }

    void put(long position, int count) {
        counts.put(position, count);
        evictExcess(position);
    }

    /**
     * Moves the state of a message to another position, which may be among other counts.
     *
     * @param maxMarks from this many entries on, an implied redelivery stays implied instead of becoming an entry
     */
    void move(long from, PagedDeliveryCounts target, long to, int maxMarks) {
        int count = remove(from);
        if (count != ABSENT) {
            target.put(to, count);
        } else if (impliesRedelivery(from) && target.counts.size() < maxMarks) {
            target.put(to, 0);
        } else if (impliesRedelivery(from)) {
            target.redeliveredUpTo = Math.max(target.redeliveredUpTo, to);
        }
    }

    private void evictExcess(long keptPosition) {
        while (!charge.trySet(counts.heapBytes())) {
            int before = counts.size();
            for (CompactLongIntMap.Cursor evicted = counts.evict(keptPosition); evicted.hasNext();) {
                redeliveredUpTo = Math.max(redeliveredUpTo, evicted.nextKey());
            }
            if (counts.size() == before) {
                charge.set(counts.heapBytes());
                return;
            }
            Bound.DELIVERY_COUNTS.reached(share.holder(), before - counts.size());
        }
    }

    void clear() {
        counts.clear();
        charge.set(0);
    }

    CompactLongIntMap.Cursor snapshot() {
        return counts.snapshot();
    }

    long heapBytes() {
        return counts.heapBytes();
    }
}
