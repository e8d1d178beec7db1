package io.sluicemq.broker.queue.paging;

import io.sluicemq.api.message.MessageCapacityCharge;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.context.QueueJournal;
import io.sluicemq.broker.resource.capacity.Charges;
import java.util.Iterator;
import org.agrona.collections.Long2ObjectHashMap;
import org.jspecify.annotations.Nullable;

/** Keeps the exchange account charges of paged messages by position, because records do not contain them. */
@LoopOwned
final class PagedMessageCharges {

    /** Approximate heap size of a charge, its counter and its map slot. */
    private static final long ENTRY_BYTES = 112;

    private final Loop loop;
    private @Nullable Long2ObjectHashMap<MessageCapacityCharge> charges;

    PagedMessageCharges(Loop loop) {
        this.loop = loop;
    }

    long bytes() {
        return charges == null ? 0 : ENTRY_BYTES * charges.size();
    }

    /** Keeps the part of a charge that still applies to a paged-out message. */
    void put(long position, @Nullable MessageCapacityCharge inMemory) {
        MessageCapacityCharge charge = Charges.onPagedOut(inMemory, loop);
        if (charge != null) {
            if (charges == null) {
                charges = new Long2ObjectHashMap<>();
            }
            charges.put(position, charge);
        }
    }

    @Nullable
    MessageCapacityCharge get(long position) {
        return charges == null ? null : charges.get(position);
    }

    /** Removes and returns a message's charge, or null. */
    @Nullable
    MessageCapacityCharge take(long position) {
        if (charges == null) {
            return null;
        }
        MessageCapacityCharge taken = charges.remove(position);
        if (charges.isEmpty()) {
            charges = null;
        }
        return taken;
    }

    void releaseAll(QueueJournal journal) {
        if (charges != null) {
            Iterator<MessageCapacityCharge> all = charges.values().iterator();
            charges = null;
            journal.discardInSlices(() -> {
                boolean found = all.hasNext();
                if (found) {
                    all.next().onRemoved(loop);
                }
                return found;
            });
        }
    }
}
