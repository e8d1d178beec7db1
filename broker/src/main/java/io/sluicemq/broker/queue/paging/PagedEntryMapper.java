package io.sluicemq.broker.queue.paging;

import io.sluicemq.api.message.Message;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.checkpoint.JournaledMessages;
import io.sluicemq.broker.queue.consumer.MessageGroups;
import io.sluicemq.broker.queue.consumer.UndeliverableHereIndex;
import io.sluicemq.broker.queue.context.QueueContext;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.expiry.ExpiryScheduler;
import io.sluicemq.broker.queue.index.PagedIndex;
import io.sluicemq.broker.queue.index.ReadyMessages;
import io.sluicemq.broker.queue.pending.PendingMessages;

/**
 * Converts between queue entries and paged index entries. Paging an entry out and in preserves its delivery count,
 * undeliverable-here marks, group and expiry. A pinned message's location is its {@link PagedIndex#pinnedKey}.
 */
@LoopOwned
public final class PagedEntryMapper {

    private final QueueContext queue;
    private final ReadyMessages ready;
    private final PendingMessages pending;
    private final JournaledMessages journaled;
    private final UndeliverableHereIndex undeliverable;
    private final MessageGroups groups;
    private final ExpiryScheduler expiry;

    public PagedEntryMapper(
            QueueContext queue, ReadyMessages ready, PendingMessages pending, JournaledMessages journaled,
            UndeliverableHereIndex undeliverable, MessageGroups groups, ExpiryScheduler expiry) {
        this.queue = queue;
        this.ready = ready;
        this.pending = pending;
        this.journaled = journaled;
        this.undeliverable = undeliverable;
        this.groups = groups;
        this.expiry = expiry;
    }

    /** Makes a paged-in message resident. */
    void onPagedIn(Message message, long sequence, long location, int share, long expiresAtMillis) {
        QueueEntry entry = toEntry(message, sequence, location, share, expiresAtMillis);
        ready.append(entry);
        groups.onAdded(entry);
        if (expiresAtMillis != QueueEntry.NEVER) {
            expiry.onPagedIn(entry);
        }
    }

    /** Creates the entry for a message that leaves the paged index. */
    QueueEntry toEntry(Message message, long sequence, long location, int share, long expiresAtMillis) {
        QueueEntry entry = new QueueEntry(queue, message, sequence, expiresAtMillis);
        if (location >= 0) {
            entry.position = location;
            entry.share = share;
        }
        entry.waited = true;
        journaled.onPagedIn(entry, location);
        undeliverable.onPagedIn(entry, location);
        return entry;
    }

    /** Like {@link #toEntry}, for a message that stays paged. */
    public QueueEntry probe(Message message, long sequence, long location, long expiresAtMillis) {
        QueueEntry entry = new QueueEntry(queue, message, sequence, expiresAtMillis);
        entry.waited = true;
        journaled.copyDeliveryState(entry, location);
        entry.refusedBy = undeliverable.of(location);
        return entry;
    }

    void onPagedOut(QueueEntry entry, long location) {
        groups.onRemoved(entry);
        saveState(entry, location);
    }

    /** Saves the state of an entry that was added to the paged index. */
    void saveState(QueueEntry entry, long location) {
        journaled.onPagedOut(entry, location);
        undeliverable.onPagedOut(entry, location);
        entry.markRemoved();
        expiry.onRemoved(entry);
    }

    void onPinnedPagedOut(long pinnedKey, long location) {
        journaled.onPinnedPagedOut(pinnedKey, location);
        undeliverable.onMoved(pinnedKey, PagedIndex.position(location));
    }

    /** Discards the state of a paged message that was dropped or expired. */
    void onRemoved(long position, int bodyBytes, long expiresAtMillis) {
        journaled.onRemoved(position);
        undeliverable.onPagedRemoved(position);
        pending.onRemoved(bodyBytes, expiresAtMillis);
    }
}
