package io.sluicemq.broker.queue;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Death;
import io.sluicemq.api.Message;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.flow.Account;
import java.util.List;

/**
 * Enforces a queue's length limit and the {@code ring} policy of its address, by rejecting new messages or dropping the
 * oldest ready messages of the lowest priority. Scheduled messages count towards rejection but are never dropped.
 * Unsettled messages neither count towards the length limit nor are dropped.
 *
 * <p>A dropping queue exceeds its limit only while its head is being paged in for dead-lettering, or while drops are
 * deferred to the next loop iteration. In the latter case each new message evicts its own size.
 */
@LoopOwned
final class Capacity {

    static final int SLICE = 4096;

    private final QueueOptions options;
    private final LengthLimit limit;
    private final PriorityMessages ready;
    private final Stock stock;
    private final Delays delays;
    private final Departures departures;
    private final Expirations expirations;
    private final Deliveries deliveries;
    private final QueueEffects effects;
    private final Account account;
    private final Loop loop;
    private boolean goesOn;

    private Paging paging;
    private SlowConsumers slowConsumers;

    Capacity(
            QueueOptions options, LengthLimit limit, PriorityMessages ready, Stock stock, Delays delays,
            Departures departures, Expirations expirations, Deliveries deliveries, QueueEffects effects,
            Account account, Loop loop) {
        this.loop = loop;
        this.options = options;
        this.limit = limit;
        this.ready = ready;
        this.stock = stock;
        this.delays = delays;
        this.departures = departures;
        this.expirations = expirations;
        this.deliveries = deliveries;
        this.effects = effects;
        this.account = account;
    }

    void include(Paging messages) {
        paging = messages;
    }

    void tell(SlowConsumers told) {
        slowConsumers = told;
    }


    /** Counts an unreserved message in the account. Returns false if the ring cannot fit it, so it is dropped. */
    boolean counts(Message message, boolean reserved) {
        int bytes = reserved ? 0 : message.sizeBytes();
        int messages = reserved ? 0 : 1;
        if (!account.overflowsWith(bytes, messages)
                || !account.overflowsWith(bytes - ready.sizeBytes(), messages - ready.size())
                        && makeRoom(bytes, messages)) {
            if (!reserved) {
                account.stored(bytes, messages);
            }
            return true;
        }
        if (reserved) {
            departures.left(message);
        } else {
            departures.uncharge(message);
        }
        effects.droppedByPolicy();
        account.droppedByPolicy();
        slowConsumers.dropped(1, message.sizeBytes());
        effects.notStored(message);
        return false;
    }

    /** Returns the error if the length limit rejects the message, otherwise null. */
    BrokerError refusal(Message message) {
        return refusal(1, message.body().length);
    }

    private BrokerError refusal(int messages, long bodyBytes) {
        return limit.refuses()
                && limit.isExceededBy(
                        ready.size() + delays.size() + (long) messages,
                        stock.bodyBytes() + delays.bodyBytes() + bodyBytes)
                                ? limit.error()
                                : null;
    }

    /** Sets capacity aside for a transaction; returns the error, or null on success. */
    BrokerError promise(List<Message> messages) {
        BrokerError refusal = refusal(messages.size(), LengthLimit.bodyBytes(messages));
        if (refusal == null && limit.refuses()) {
            limit.promise(messages);
        }
        return refusal;
    }

    void withdraw(List<Message> messages) {
        if (limit.refuses()) {
            limit.withdraw(messages);
        }
    }


    /** Drops excess messages after a limit change or recovery. */
    void fit() {
        makeRoom(0, 0);
        dropOverflow();
    }

    /** Applies the ring policy; returns whether the given amount now fits or an equal amount was freed. */
    boolean makeRoom(int bytes, int messages) {
        boolean stopped = false;
        boolean enough = false;
        int slice = goesOn ? 0 : SLICE;
        long dropped = 0;
        long before = account.usedBytes();
        while (ready.size() > 0 && account.overflowsWith(bytes, messages)) {
            enough = dropped >= slice && dropped >= messages && before - account.usedBytes() >= bytes;
            if (enough) {
                goOn();
                break;
            }
            int level = ready.lowest();
            QueueEntry entry = ready.first(level);
            if (entry == null) {
                paging.stopLoading(level);
                stopped = true;
                paging.dropFirst(level, effects::droppedOldest);
            } else {
                stock.remove(entry);
                departures.ended(entry, false, null);
                expirations.left(entry);
                effects.droppedOldest();
            }
            account.droppedByPolicy();
            dropped++;
        }
        if (dropped > 0) {
            slowConsumers.dropped(dropped, Math.max(0, before - account.usedBytes()));
        }
        if (stopped) {
            deliveries.readingStopped();
        }
        return enough || !account.overflowsWith(bytes, messages);
    }

    private void goOn() {
        if (!goesOn) {
            goesOn = true;
            loop.execute(() -> {
                goesOn = false;
                fit();
            });
        }
    }

    /** Drops messages beyond the length limit, unless the overflow policy rejects publishes instead. */
    void dropOverflow() {
        if (limit.refuses()) {
            return;
        }
        for (int left = SLICE; ready.size() > 0 && limit.isExceededBy(ready.size(), stock.bodyBytes()); left--) {
            if (left == 0) {
                goOn();
                return;
            }
            int level = ready.lowest();
            QueueEntry entry = ready.first(level);
            if (entry != null) {
                departures.leave(entry, Death.Reason.MAX_LENGTH);
            } else if (paging.isLoading(level) || options.hasLetters(Death.Reason.MAX_LENGTH)) {
                // It is dropped once it has been paged in.
                paging.load(level);
                return;
            } else {
                paging.dropFirst(level, () -> effects.dropped(Death.Reason.MAX_LENGTH));
            }
        }
    }
}
