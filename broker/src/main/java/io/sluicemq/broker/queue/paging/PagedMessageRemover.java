package io.sluicemq.broker.queue.paging;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.RemovalReason;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.index.PagedIndex;
import io.sluicemq.broker.queue.pending.QueueState;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Drops and expires a queue's paged messages without reading them. */
@LoopOwned
public final class PagedMessageRemover {

    private static final int EXPIRY_BATCH = 256;

    private final QueueState queue;
    private final QueuePager pager;
    private final PagedMessageCharges charges;

    PagedMessageRemover(QueueState queue, QueuePager pager, PagedMessageCharges charges) {
        this.queue = queue;
        this.pager = pager;
        this.charges = charges;
    }

    /** Removes any paged message. */
    public void drop(int level, long sequence, RemovalReason reason) {
        List<QueueEntry> removed = new ArrayList<>(1);
        queue.ready.paged(level).remove(sequence, (location, share, headerBytes, bodyBytes, expires, pinned) -> removed
                .add(take(level, sequence, location, share, headerBytes, bodyBytes, expires, pinned)));
        remove(removed, reason);
    }

    /** Removes the paged head of a level. It must not be being read. */
    public void dropFirst(int level, RemovalReason reason) {
        PagedIndex index = queue.ready.paged(level);
        QueueEntry entry = take(level, index.firstSequence(), index.firstLocation(), index.firstShare(),
                index.firstHeaderBytes(), index.firstBodyBytes(), index.firstExpiresAt(), index.firstMessage());
        index.removeFirst();
        remove(List.of(entry), reason);
    }

    /** Returns the entry of a message that leaves the paged index. */
    private QueueEntry take(int level, long sequence, long location, int share, int headerBytes, int bodyBytes,
            long expiresAtMillis, @Nullable Message pinned) {
        long key = pinned != null ? PagedIndex.pinnedKey(level, sequence) : PagedIndex.position(location);
        Message message = pinned != null
                ? pinned
                : Message.placeholder(level + queue.options().priorityOffset(), headerBytes, bodyBytes)
                        .charge(charges.take(key));
        QueueEntry entry = new QueueEntry(queue, message, sequence, expiresAtMillis);
        entry.position = location;
        entry.share = share;
        queue.ready.addPagedCount(-1);
        pager.mapper().onRemoved(key, bodyBytes, expiresAtMillis);
        return entry;
    }

    private void remove(List<QueueEntry> entries, RemovalReason reason) {
        for (QueueEntry entry : entries) {
            if (!entry.message.hasContent()) {
                queue.memory.adjust(Message.OVERHEAD_BYTES); // the removal releases the placeholder
            }
            queue.dequeue.remove(entry, reason, false, null);
        }
        pager.updateMemoryUsage();
    }

    /** Returns the earliest expiry in epoch milliseconds; {@link Long#MAX_VALUE} if none or expiry is suspended. */
    public long nextExpiry() {
        if (queue.dequeue.deadLetterBacklog().size() > 0 || queue.deadLetters.hasBlockedDeadLetters()) {
            return QueueEntry.NEVER;
        }
        long soonest = QueueEntry.NEVER;
        for (int level = 0; level < queue.ready.levels(); level++) {
            PagedIndex index = queue.ready.findPaged(level);
            if (index != null && !index.isEmpty() && !pager.isLoading(level)) {
                soonest = Math.min(soonest, index.minExpiresAt());
            }
        }
        return soonest;
    }

    /** Dead-letters or drops one batch of expired messages. */
    public void expireDue(long nowMillis, boolean deadLetters) {
        if (queue.dequeue.deadLetterBacklog().size() > 0 || deadLetters && queue.deadLetters.hasBlockedDeadLetters()) {
            return; // the timer is set again afterwards
        }
        List<QueueEntry> due = new ArrayList<>();
        for (int level = 0; level < queue.ready.levels() && due.size() < EXPIRY_BATCH; level++) {
            PagedIndex index = queue.ready.findPaged(level);
            if (index == null || pager.isLoading(level)) {
                continue;
            }
            int priority = level;
            int max = EXPIRY_BATCH - due.size();
            index.removeExpired(nowMillis, 0, max,
                    (sequence, location, share, headerBytes, bodyBytes, expires, pinned) -> due.add(
                            take(priority, sequence, location, share, headerBytes, bodyBytes, expires, pinned)));
        }
        remove(due, RemovalReason.EXPIRED);
    }
}
