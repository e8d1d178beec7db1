package io.sluicemq.broker.queue.paging;

import io.sluicemq.api.admin.BrokerEvent;
import io.sluicemq.api.message.DeadLetterEvent;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageCapacityCharge;
import io.sluicemq.api.message.RemovalReason;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.journal.DeadLetterMark;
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

    /** @param message null unless pinned */
    private record RemovedPagedMessage(
            int level, long location, int share, int headerBytes, int bodyBytes, long expiresAtMillis,
            @Nullable Message message,
            @Nullable MessageCapacityCharge charge) {}

    private final QueueState queue;
    private final QueuePager pager;
    private final PagedMessageCharges charges;

    PagedMessageRemover(QueueState queue, QueuePager pager, PagedMessageCharges charges) {
        this.queue = queue;
        this.pager = pager;
        this.charges = charges;
    }

    /** Drops any paged message without dead-lettering it. */
    public void drop(int level, long sequence, RemovalReason reason) {
        List<RemovedPagedMessage> removed = new ArrayList<>(1);
        queue.ready.paged(level).remove(sequence,
                (location, share, headerBytes, bodyBytes, expires, message) -> removed
                        .add(new RemovedPagedMessage(level, location, share, headerBytes, bodyBytes, expires, message,
                                message == null ? charges.take(PagedIndex.position(location)) : message.charge())));
        RemovedPagedMessage entry = removed.getFirst();
        queue.ready.addPagedCount(-1);
        pager.mapper().onRemoved(key(level, sequence, entry.location), entry.bodyBytes, entry.expiresAtMillis);
        queue.dequeue.removePaged(
                reason, entry.location, entry.share, QueuePager.sizeBytes(entry.headerBytes, entry.bodyBytes),
                entry.charge);
        if (entry.message != null) {
            queue.memory.release(entry.message);
        }
        pager.updateMemoryUsage();
    }

    /** Drops the paged head of a level without dead-lettering it. It must not be being read. */
    public void dropFirst(int level, RemovalReason reason) {
        PagedIndex index = queue.ready.paged(level);
        long location = index.firstLocation();
        long position = PagedIndex.position(location);
        long key = key(level, index.firstSequence(), location);
        int headerBytes = index.firstHeaderBytes();
        int bodyBytes = index.firstBodyBytes();
        int share = index.firstShare();
        long expires = index.firstExpiresAt();
        MessageCapacityCharge charge;
        if (index.firstMessage() instanceof Message pinned) {
            charge = pinned.charge();
            queue.memory.release(pinned);
        } else {
            charge = charges.take(position);
        }
        index.removeFirst();
        queue.ready.addPagedCount(-1);
        pager.mapper().onRemoved(key, bodyBytes, expires);
        queue.dequeue.removePaged(reason, location, share, QueuePager.sizeBytes(headerBytes, bodyBytes), charge);
        pager.updateMemoryUsage();
    }

    /** Returns the key under which a paged message's state is stored. */
    private static long key(int level, long sequence, long location) {
        return location == PagedIndex.IN_MEMORY ? PagedIndex.pinnedKey(level, sequence) : PagedIndex.position(location);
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
        List<RemovedPagedMessage> due = new ArrayList<>();
        for (int level = 0; level < queue.ready.levels() && due.size() < EXPIRY_BATCH; level++) {
            PagedIndex index = queue.ready.findPaged(level);
            if (index == null || pager.isLoading(level)) {
                continue;
            }
            int priority = level;
            int max = EXPIRY_BATCH - due.size();
            index.removeExpired(nowMillis, 0, max,
                    (sequence, location, share, headerBytes, bodyBytes, expires, message) -> {
                        due.add(new RemovedPagedMessage(
                                priority, location, share, headerBytes, bodyBytes, expires, message,
                                message == null ? charges.take(PagedIndex.position(location)) : message.charge()));
                        queue.ready.addPagedCount(-1);
                        pager.mapper().onRemoved(key(priority, sequence, location), bodyBytes, expires);
                    });
        }
        pager.updateMemoryUsage();
        queue.dequeue.countRemoved(RemovalReason.EXPIRED, due.size());
        due.forEach(each -> expire(each, deadLetters));
    }

    private void expire(RemovedPagedMessage expired, boolean deadLetters) {
        int bytes = QueuePager.sizeBytes(expired.headerBytes, expired.bodyBytes);
        if (expired.message != null) {
            queue.memory.release(expired.message);
            queue.dequeue.deadLetter(expired.message, DeadLetterEvent.Reason.EXPIRED, QueueEntry.NOT_JOURNALED, 0,
                    expired.expiresAtMillis, null);
            return;
        }
        queue.emit(BrokerEvent.Kind.MESSAGE_EXPIRED, null, DeadLetterEvent.Reason.EXPIRED);
        if (deadLetters) {
            queue.emit(BrokerEvent.Kind.MESSAGE_DEAD_LETTERED, null, DeadLetterEvent.Reason.EXPIRED);
            queue.journaled.addDeadLetter(
                    DeadLetterMark.EXPIRED, expired.level, expired.location, expired.share, expired.headerBytes,
                    expired.bodyBytes, expired.expiresAtMillis);
            queue.dequeue.deadLetterBacklog().addExpired(expired.location, expired.share, bytes, expired.charge);
        } else {
            queue.dequeue.releaseAccounts(bytes, expired.charge);
            queue.counters().addDropped(DeadLetterEvent.Reason.EXPIRED);
            queue.dequeue.removeFromJournal(expired.location, expired.share, false, null);
        }
    }
}
