package io.sluicemq.broker.queue;

import io.sluicemq.api.Message;
import io.sluicemq.base.LoopOwned;

/**
 * Converts between queue entries and paged index entries. Paging an entry out and in preserves its delivery count,
 * undeliverable-here marks, group and expiry. A pinned message's location is its {@link Backlog#heldKey}.
 */
@LoopOwned
final class Transits {

    private final Queue queue;
    private final PriorityMessages ready;
    private final Stock stock;
    private final LoggedMessages logged;
    private final Refusals refusals;
    private final Groups groups;
    private final Expirations expirations;

    Transits(
            Queue queue, PriorityMessages ready, Stock stock, LoggedMessages logged, Refusals refusals, Groups groups,
            Expirations expirations) {
        this.queue = queue;
        this.ready = ready;
        this.stock = stock;
        this.logged = logged;
        this.refusals = refusals;
        this.groups = groups;
        this.expirations = expirations;
    }


    /** Makes a paged-in message resident. */
    void loaded(Message message, long sequence, long place, int share, long expiresAtMillis) {
        QueueEntry entry = entryOf(message, sequence, place, share, expiresAtMillis);
        ready.append(entry);
        groups.ready(entry);
        if (expiresAtMillis != QueueEntry.NEVER) {
            expirations.loaded(entry);
        }
    }

    /** Creates the entry for a message that leaves the paged index. */
    QueueEntry entryOf(Message message, long sequence, long place, int share, long expiresAtMillis) {
        QueueEntry entry = new QueueEntry(queue, message, sequence, expiresAtMillis);
        if (place >= 0 && !Backlog.isPaged(place)) {
            entry.position = place;
            entry.share = share;
        }
        entry.waited = true;
        logged.loaded(entry, place);
        refusals.loaded(entry, place);
        return entry;
    }

    /** Like {@link #entryOf}, for a message that stays paged. */
    QueueEntry probe(Message message, long sequence, long place, long expiresAtMillis) {
        QueueEntry entry = new QueueEntry(queue, message, sequence, expiresAtMillis);
        entry.waited = true;
        logged.describe(entry, place);
        entry.refusers = refusals.of(place);
        return entry;
    }


    void pagedOut(QueueEntry entry, long place) {
        groups.left(entry);
        keptInLog(entry, place);
    }

    /** Saves the state of an entry that was added to the paged index. */
    void keptInLog(QueueEntry entry, long place) {
        logged.pagedOut(entry, place);
        refusals.pagedOut(entry, place);
        entry.gone();
        expirations.left(entry);
    }

    void heldPaged(long heldKey, long place) {
        logged.heldPaged(heldKey, place);
        refusals.moved(heldKey, Backlog.position(place));
    }

    /** Discards the state of a paged message that was dropped or expired. */
    void left(long position, int bodyBytes, long expiresAtMillis) {
        logged.left(position);
        refusals.left(position);
        stock.left(bodyBytes, expiresAtMillis);
    }
}
