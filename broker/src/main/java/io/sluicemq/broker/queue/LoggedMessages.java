package io.sluicemq.broker.queue;

import io.sluicemq.base.LoopOwned;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.LongPredicate;
import java.util.function.LongUnaryOperator;

/**
 * Tracks a queue's messages in the journal and their delivery state, for checkpoints and compaction. Until its removal
 * is submitted to the journal, each is exactly one of: ready, unsettled or a pending dead letter.
 */
@LoopOwned
final class LoggedMessages {

    private static final long NONE_ACQUIRED = Long.MIN_VALUE;

    private final PriorityMessages ready;
    private final Unsettled unsettled;
    /** Messages whose dead-lettered copies are not yet journaled, by their position at removal. */
    private final Map<Long, Dying> dying = new LinkedHashMap<>(0);
    /** Messages up to this position may have been delivered. */
    private long deliveredUpTo = QueueEntry.NOT_LOGGED;

    private long deliveredKnown = QueueEntry.NOT_LOGGED;
    /** The value of {@link #deliveredUpTo} after recovery. */
    private long recoveredUpTo = QueueEntry.NOT_LOGGED;
    /** Failed deliveries of paged messages by position; 0 marks a redelivery beyond {@link #recoveredUpTo}. */
    private Map<Long, Integer> failed = new HashMap<>(0);
    /** The same for transient and pinned messages; 0 marks any redelivery. */
    private final Map<Long, Integer> failedPaged = new HashMap<>(0);
    /** Highest sequence number of a paged message that a client returned; earlier ones count as acquired too. */
    private long acquiredUpTo = NONE_ACQUIRED;

    /** A removed message that stays in checkpoints until its dead-lettered copy is journaled. */
    static final class Dying {
        final int level;
        final int share;
        final int headerBytes;
        final int bodyBytes;
        final long expiresAtMillis;
        /** Transient records are excluded from checkpoints. */
        final boolean paged;
        /** Changed by compaction. */
        long position;

        Dying(
                int level, long position, boolean paged, int share, int headerBytes, int bodyBytes,
                long expiresAtMillis) {
            this.level = level;
            this.position = position;
            this.paged = paged;
            this.share = share;
            this.headerBytes = headerBytes;
            this.bodyBytes = bodyBytes;
            this.expiresAtMillis = expiresAtMillis;
        }
    }

    LoggedMessages(PriorityMessages ready, Unsettled unsettled) {
        this.ready = ready;
        this.unsettled = unsettled;
    }

    void restore(RecoveredMessages recovered) {
        deliveredUpTo = recovered.deliveredUpTo();
        deliveredKnown = deliveredUpTo;
        recoveredUpTo = deliveredUpTo;
        failed = recovered.failedDeliveries();
    }


    /** Advances the delivered position; returns whether a journal update must be scheduled. */
    boolean delivered(QueueEntry entry) {
        if (entry.position <= deliveredUpTo) {
            return false;
        }
        boolean first = deliveredUpTo == deliveredKnown;
        deliveredUpTo = entry.position;
        return first;
    }

    /** Returns the delivered position, which the caller must write to the journal. */
    long takeDelivered() {
        deliveredKnown = deliveredUpTo;
        return deliveredUpTo;
    }

    /** Restores the delivery state of a paged-in entry. */
    void loaded(QueueEntry entry, long place) {
        entry.redelivered = entry.isLogged() && entry.position <= recoveredUpTo;
        entry.acquired = entry.sequence <= acquiredUpTo;
        Map<Long, Integer> known = isLost(place) ? failedPaged : failed;
        if (!known.isEmpty()) {
            Integer count = known.remove(Backlog.position(place));
            if (count != null) {
                entry.redelivered = true;
                entry.deliveryCount = count;
            }
        }
    }

    void pagedOut(QueueEntry entry, long place) {
        if (entry.acquired) {
            acquiredUpTo = Math.max(acquiredUpTo, entry.sequence);
        }
        if (isLost(place)) {
            if (entry.deliveryCount > 0 || entry.redelivered) {
                failedPaged.put(Backlog.position(place), entry.deliveryCount);
            }
        } else if (entry.deliveryCount > 0 || entry.redelivered && entry.position > recoveredUpTo) {
            failed.put(entry.position, entry.deliveryCount);
        }
    }

    private static boolean isLost(long place) {
        return place < 0 || Backlog.isPaged(place);
    }

    void heldPaged(long heldKey, long place) {
        if (!failedPaged.isEmpty()) {
            Integer count = failedPaged.remove(heldKey);
            if (count != null) {
                failedPaged.put(Backlog.position(place), count);
            }
        }
    }

    /** Like {@link #loaded}, for a message that stays paged. */
    void describe(QueueEntry copy, long place) {
        long position = Backlog.position(place);
        Integer count = (isLost(place) ? failedPaged : failed).get(position);
        copy.redelivered = count != null || !isLost(place) && position <= recoveredUpTo;
        copy.acquired = copy.sequence <= acquiredUpTo;
        copy.deliveryCount = count == null ? 0 : count;
    }

    void left(long position) {
        if (!failed.isEmpty()) {
            failed.remove(position);
        }
        if (!failedPaged.isEmpty()) {
            failedPaged.remove(position);
        }
    }

    void cleared() {
        failed.clear();
        failedPaged.clear();
        acquiredUpTo = NONE_ACQUIRED;
    }


    /** Keeps a message recoverable from this queue until {@link #buried} is called. */
    void dying(
            int level, long place, int share, int headerBytes, int bodyBytes, long expiresAtMillis) {
        if (place != QueueEntry.NOT_LOGGED) {
            long position = Backlog.position(place);
            dying.putIfAbsent(position, new Dying(
                    level, position, Backlog.isPaged(place), share, headerBytes, bodyBytes, expiresAtMillis));
        }
    }

    /** Returns the current position of the pending dead letter that was removed at {@code position}. */
    long dyingAt(long position) {
        Dying found = dying.get(position);
        return found == null ? position : found.position;
    }

    /** Forgets the pending dead letter that was removed at {@code position}; returns its current position. */
    long buried(long position) {
        Dying found = dying.remove(position);
        return found == null ? position : found.position;
    }


    PriorityMessages ready() {
        return ready;
    }

    Unsettled unsettled() {
        return unsettled;
    }

    Collection<Dying> dying() {
        return dying.values();
    }

    long deliveredUpTo() {
        return deliveredUpTo;
    }

    Map<Long, Integer> failed() {
        return failed;
    }

    void findPositions(long lowest, long highest, LongPredicate candidate, LongConsumer found) {
        forEachInMemory(entry -> {
            if (entry.position >= lowest && entry.position <= highest && candidate.test(entry.position)) {
                found.accept(entry.position);
            }
        });
        for (Dying each : dying.values()) {
            if (each.position >= lowest && each.position <= highest && candidate.test(each.position)) {
                found.accept(each.position);
            }
        }
        for (int level = 0; level < ready.levels(); level++) {
            if (ready.backlog(level) != null) {
                ready.backlog(level).findAny(candidate, lowest, highest, found);
            }
        }
    }

    void move(long lowest, long highest, LongUnaryOperator where, Backlog.Moved moved) {
        forEachInMemory(entry -> {
            long to = where.applyAsLong(entry.position);
            if (to >= 0) {
                moved.moved(entry.position, to, entry.share);
                entry.position = to;
            }
        });
        for (Dying each : dying.values()) {
            long to = where.applyAsLong(each.position);
            if (to >= 0) {
                moved.moved(each.position, to, each.share);
                each.position = to;
            }
        }
        for (int level = 0; level < ready.levels(); level++) {
            if (ready.backlog(level) != null) {
                ready.backlog(level).move(lowest, highest, where, (from, to, share) -> {
                    moved.moved(from, to, share);
                    Integer paged = failedPaged.remove(from);
                    if (paged != null) {
                        failedPaged.put(to, paged);
                    }
                    Integer count = failed.remove(from);
                    if (count != null || from <= recoveredUpTo) {
                        failed.put(to, count == null ? 0 : count);
                    }
                });
            }
        }
    }

    private void forEachInMemory(Consumer<QueueEntry> each) {
        for (QueueEntry entry = unsettled.oldest(); entry != null; entry = entry.after) {
            if (entry.isLogged()) {
                each.accept(entry);
            }
        }
        for (int level = 0; level < ready.levels(); level++) {
            ready.forEachResident(level, entry -> {
                if (entry.isLogged()) {
                    each.accept(entry);
                }
            });
        }
    }
}
