package io.sluicemq.broker.queue;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.flow.Account;

/**
 * Adds and removes a queue's ready messages, keeping their totals and notifying the metrics, message groups, producer
 * throttle and account gate. The totals cover resident and paged messages; paging does not change them.
 */
@LoopOwned
final class Stock {

    private final PriorityMessages ready;
    private final Groups groups;
    private final Pace pace;
    private final QueueEffects effects;
    private final Account account;
    private long bodyBytes;
    private long expiring;

    Stock(PriorityMessages ready, Groups groups, Pace pace, QueueEffects effects, Account account) {
        this.ready = ready;
        this.groups = groups;
        this.pace = pace;
        this.effects = effects;
        this.account = account;
        account.gate().drainedWhen(() -> ready.size() == 0);
    }

    long bodyBytes() {
        return bodyBytes;
    }

    boolean expires() {
        return expiring > 0;
    }

    /** Counts recovered messages; the caller updates the metrics. */
    void restored(Backlog backlog, long expiringOnes) {
        bodyBytes += backlog.bodyBytes();
        expiring += expiringOnes;
    }

    void append(QueueEntry entry) {
        ready.append(entry);
        groups.ready(entry);
        came(entry);
    }

    void restore(QueueEntry entry) {
        ready.restore(entry);
        groups.ready(entry);
        came(entry);
    }

    void remove(QueueEntry entry) {
        ready.remove(entry);
        groups.left(entry);
        left(entry);
    }

    void came(QueueEntry entry) {
        came(entry.message.body().length, entry.expiresAtMillis);
    }

    /** Counts a resident or paged message that became ready. */
    void came(int itsBodyBytes, long expiresAtMillis) {
        bodyBytes += itsBodyBytes;
        if (expiresAtMillis != QueueEntry.NEVER) {
            expiring++;
        }
        effects.changed(0, 1, 0);
    }

    void left(QueueEntry entry) {
        left(entry.message.body().length, entry.expiresAtMillis);
        if (pace.isHolding()) {
            pace.left(ready.size(), bodyBytes);
        }
    }

    /** Updates the totals without notifying the throttle. */
    void left(int itsBodyBytes, long expiresAtMillis) {
        bodyBytes -= itsBodyBytes;
        if (expiresAtMillis != QueueEntry.NEVER) {
            expiring--;
        }
        effects.changed(0, -1, 0);
        if (ready.size() == 0 && account.isWaited()) {
            // Blocked producers resume when consumers have nothing left to take.
            account.gate().plan();
        }
    }

    void cleared() {
        bodyBytes = 0;
        expiring = 0;
    }
}
