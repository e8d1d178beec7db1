package io.sluicemq.broker.queue.paging;

import io.sluicemq.api.message.Message;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.index.PagedIndex;
import io.sluicemq.broker.queue.pending.QueueState;

/**
 * Converts between queue entries and paged index entries. Paging an entry out and in preserves its delivery count,
 * undeliverable-here marks, group and expiry. A pinned message's location is its {@link PagedIndex#pinnedKey}.
 */
@LoopOwned
public final class PagedEntryMapper {

    private final QueueState queue;

    PagedEntryMapper(QueueState queue) {
        this.queue = queue;
    }

    /** Makes a paged-in message resident. */
    void onPagedIn(Message message, long sequence, long location, int portion, long expiresAtMillis) {
        QueueEntry entry = toEntry(message, sequence, location, portion, expiresAtMillis);
        queue.ready().append(entry);
        queue.groups().onAdded(entry);
        if (expiresAtMillis != QueueEntry.NEVER) {
            queue.onExpiringPagedIn(entry);
        }
    }

    /** Creates the entry for a message that leaves the paged index. */
    public QueueEntry toEntry(Message message, long sequence, long location, int portion, long expiresAtMillis) {
        QueueEntry entry = new QueueEntry(queue, message, sequence, expiresAtMillis);
        if (location >= 0) {
            entry.setRecord(location, portion);
        }
        entry.setWaited(true);
        queue.journaled().onPagedIn(entry, location);
        queue.undeliverable().onPagedIn(entry, location);
        return entry;
    }

    /** Like {@link #toEntry}, for a message that stays paged. */
    public QueueEntry probe(Message message, long sequence, long location, long expiresAtMillis) {
        QueueEntry entry = new QueueEntry(queue, message, sequence, expiresAtMillis);
        entry.setWaited(true);
        queue.journaled().copyDeliveryState(entry, location);
        entry.setRefusedBy(queue.undeliverable().of(location));
        return entry;
    }

    void onPagedOut(QueueEntry entry, long location) {
        queue.groups().onRemoved(entry);
        saveState(entry, location);
    }

    /** Saves the state of an entry that was added to the paged index. */
    void saveState(QueueEntry entry, long location) {
        queue.journaled().onPagedOut(entry, location);
        queue.undeliverable().onPagedOut(entry, location);
        entry.markRemoved();
        queue.expiryIndex().onRemoved(entry);
    }

    void onPinnedPagedOut(long pinnedKey, long location) {
        queue.journaled().onPinnedPagedOut(pinnedKey, location);
        queue.undeliverable().onMoved(pinnedKey, PagedIndex.position(location));
    }

    /** Discards the state of a paged message that was dropped or expired. */
    void onRemoved(long position, int bodyBytes, long expiresAtMillis) {
        queue.journaled().onRemoved(position);
        queue.undeliverable().onPagedRemoved(position);
        queue.pending().onRemoved(bodyBytes, expiresAtMillis);
    }
}
