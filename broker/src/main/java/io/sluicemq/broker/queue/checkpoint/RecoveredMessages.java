package io.sluicemq.broker.queue.checkpoint;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageCapacityCharge;
import io.sluicemq.broker.journal.BridgeRecord;
import io.sluicemq.broker.journal.DeadLetterMark;
import io.sluicemq.broker.journal.MalformedRecordException;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.index.IndexBlockCodec;
import io.sluicemq.broker.queue.index.PagedIndex;
import io.sluicemq.broker.queue.index.ScheduledMessage;
import io.sluicemq.broker.queue.options.QueueOptions;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongConsumer;
import java.util.function.LongPredicate;
import java.util.function.LongUnaryOperator;
import org.agrona.collections.LongHashSet;
import org.jspecify.annotations.Nullable;

/**
 * Collects a queue's messages from the checkpoint and the journal replay, on the recovery thread. Removals are applied
 * in one pass by {@link #finish}, so that each costs one hash lookup.
 */
public final class RecoveredMessages {

    private static final long MISSING = -1;

    private final QueueOptions options;
    private final PagedIndex[] levels;
    private final int[] expiring;
    private List<ScheduledMessage> scheduled = new ArrayList<>(0);
    private final LongHashSet removed = new LongHashSet();
    /** Positions that may be in both the checkpoint and the replay. */
    private final LongHashSet possibleDuplicates = new LongHashSet();
    private Map<Long, Integer> failed = new HashMap<>();
    private long deliveredUpTo = QueueEntry.NOT_JOURNALED;
    private @Nullable RecoveredTransfers transfers;
    private Map<Long, MessageCapacityCharge> charges = Map.of();
    private final Map<Long, DeadLetterMark> deadLetterMarks = new HashMap<>(0);
    private final List<RecoveredDeadLetter> deadLetters = new ArrayList<>(0);
    private final RecoveredHolds holds = new RecoveredHolds();
    private boolean queueDeleted;
    private boolean paused;

    /** A message that had left the queue but had not reached its dead-letter target. */
    public record RecoveredDeadLetter(ScheduledMessage entry, DeadLetterMark mark) {}

    public RecoveredMessages(QueueOptions options) {
        this.options = options;
        this.levels = new PagedIndex[options.maxPriority() + 1];
        this.expiring = new int[levels.length];
    }

    /** Adds a replayed message. {@code notBeforeMillis} is its delivery time in epoch milliseconds, or 0. */
    public void onPublished(
            long position, int share, int headerBytes, int bodyBytes, int priority, long publishedMillis,
            long ttlMillis, long notBeforeMillis) {
        long expiresAt = QueueEntry.expiresAt(publishedMillis, notBeforeMillis, ttlMillis, options.messageTtlMillis());
        int level = options.levelOf(priority);
        if (notBeforeMillis > publishedMillis) {
            scheduled.add(new ScheduledMessage(
                    level, position, share, headerBytes, bodyBytes, expiresAt, notBeforeMillis, null, null));
        } else {
            add(level, position, share, headerBytes, bodyBytes, expiresAt);
        }
    }

    /** Marks a message that may be in the checkpoint although a later record publishes it. */
    public void markPossibleDuplicate(long position) {
        possibleDuplicates.add(position);
    }

    private void add(
            int level, long position, int share, int headerBytes, int bodyBytes, long expiresAtMillis) {
        if (levels[level] == null) {
            levels[level] = new PagedIndex();
        }
        levels[level].append(position, share, headerBytes, bodyBytes, expiresAtMillis, null);
    }

    public void onRemoved(long position) {
        removed.add(position);
        if (transfers != null) {
            transfers.onRemoved(position);
        }
    }

    public void onDelivered(long upTo) {
        deliveredUpTo = Math.max(deliveredUpTo, upTo);
    }

    public void onDeliveryFailed(long position, int deliveries) {
        DeadLetterMark mark = DeadLetterMark.decode(deliveries);
        if (mark == null) {
            failed.put(position, deliveries);
        } else {
            deadLetterMarks.put(position, mark);
        }
    }

    /** Limits recovery to the queue's pending dead letters. */
    public void onQueueDeleted() {
        queueDeleted = true;
    }

    public void setPaused(boolean value) {
        paused = value;
    }

    /** Whether an operator had paused delivery. */
    public boolean isPaused() {
        return paused;
    }

    public boolean isQueueDeleted() {
        return queueDeleted;
    }

    public List<RecoveredDeadLetter> deadLetters() {
        return deadLetters;
    }

    /** Returns the queue id of the checkpoint section at the buffer's position. */
    public static long queueId(ByteBuffer section) {
        return section.getLong(section.position() + 1);
    }

    /** Returns whether a checkpoint piece is a {@link QueueSnapshot} section. */
    public static boolean isSection(ByteBuffer piece) {
        int kind = piece.get(piece.position());
        return kind == QueueSnapshot.HEAD
                || kind == QueueSnapshot.ENTRIES
                || kind == QueueSnapshot.ENTRIES_WITHOUT_HEADERS
                || kind == QueueSnapshot.SCHEDULED;
    }

    /** Loads a section of the checkpoint at position {@code checkpoint}; later messages may be replayed again. */
    public void restore(ByteBuffer section, long checkpoint) throws MalformedRecordException {
        int kind = section.get();
        section.getLong();
        if (kind == QueueSnapshot.HEAD) {
            onDelivered(section.getLong());
            for (int remaining = section.getInt(); remaining > 0; remaining--) {
                onDeliveryFailed(section.getLong(), section.getInt());
            }
            return;
        }
        if (kind == QueueSnapshot.SCHEDULED) {
            for (int remaining = section.getInt(); remaining > 0; remaining--) {
                ScheduledMessage entry = ScheduledMessage.decode(checked(section.getShort()), section);
                scheduled.add(entry);
                if (entry.location >= checkpoint) {
                    markPossibleDuplicate(entry.location);
                }
            }
            return;
        }
        int level = checked(section.getShort());
        IndexBlockCodec.decode(
                section, kind == QueueSnapshot.ENTRIES, (position, share, headerBytes, bodyBytes, expires, message) -> {
                    add(level, position, share, headerBytes, bodyBytes, expires);
                    if (position >= checkpoint) {
                        markPossibleDuplicate(position);
                    }
                });
    }

    private int checked(int level) throws MalformedRecordException {
        if (level < 0 || level >= levels.length) {
            throw new MalformedRecordException(
                    "invalid priority " + level + " in checkpoint of a queue with " + levels.length + " levels");
        }
        return level;
    }

    public interface RecordRetainer {

        /** Retains a surviving message's journal record. */
        void retain(long position, int share);
    }

    /** Applies removals and moves and drops duplicates. {@code moves} is negative for an unmoved record. */
    public void finish(LongUnaryOperator moves, boolean anyMoves, RecordRetainer out) {
        if (queueDeleted) {
            transfers = null;
            holds.byBranch().clear();
        } else if (transfers != null) {
            transfers.finish(position -> finalPosition(position, moves));
            RecoveredTransfers inDoubt = transfers;
            markDue(moves, position -> inDoubt.at(position) != null);
        }
        if (!holds.byBranch().isEmpty()) {
            holds.finish(position -> finalPosition(position, moves));
            holds.sends().forEach(send -> out.retain(send.location, send.share()));
            markDue(moves, holds.acknowledged()::containsKey);
        }
        LongHashSet duplicates = new LongHashSet();
        possibleDuplicates.forEachLong(position -> duplicates.add(finalPosition(position, moves)));
        Map<Long, Integer> stillFailed = new HashMap<>();
        Map<Long, DeadLetterMark> marks = new HashMap<>();
        deadLetterMarks.forEach((position, mark) -> marks.put(finalPosition(position, moves), mark));
        LongHashSet seen = new LongHashSet();
        for (int level = 0; level < levels.length; level++) {
            PagedIndex found = levels[level];
            if (found == null) {
                continue;
            }
            boolean unchanged = removed.isEmpty() && !anyMoves && duplicates.isEmpty()
                    && marks.isEmpty() && !queueDeleted;
            PagedIndex remaining = unchanged ? found : new PagedIndex();
            int[] count = expiring;
            int priority = level;
            found.forEach((position, share, headerBytes, bodyBytes, expires, message) -> {
                long at = unchanged ? position : finalPosition(position, moves);
                if (at == MISSING || duplicates.contains(at) && !seen.add(at)) {
                    return;
                }
                if (queueDeleted || !marks.isEmpty() && marks.containsKey(at)) {
                    addDeadLetter(
                            new ScheduledMessage(priority, at, share, headerBytes, bodyBytes, expires, 0, null, null),
                            marks.get(at), out);
                    return;
                }
                out.retain(at, share);
                if (expires != QueueEntry.NEVER) {
                    count[priority]++;
                }
                if (at != position && position <= deliveredUpTo) {
                    stillFailed.put(at, 0); // the new position no longer implies that it was delivered
                }
                if (!unchanged) {
                    remaining.append(at, share, headerBytes, bodyBytes, expires, null);
                }
            });
            levels[level] = remaining;
        }
        // After the ready messages, so that one that was already due is not scheduled again.
        List<ScheduledMessage> stillScheduled = new ArrayList<>(scheduled.size());
        for (ScheduledMessage entry : scheduled) {
            long at = finalPosition(entry.location, moves);
            if (at != MISSING && (!duplicates.contains(at) || seen.add(at))) {
                if (queueDeleted || marks.containsKey(at)) {
                    entry.location = at;
                    addDeadLetter(entry, marks.get(at), out);
                    continue;
                }
                out.retain(at, entry.share);
                if (at != entry.location && entry.location <= deliveredUpTo) {
                    stillFailed.put(at, 0);
                }
                entry.location = at;
                stillScheduled.add(entry);
            }
        }
        scheduled = stillScheduled;
        failed.forEach((position, deliveries) -> {
            long at = finalPosition(position, moves);
            if (at != MISSING && !marks.containsKey(at)) {
                stillFailed.merge(at, deliveries, Math::max);
            }
        });
        failed = stillFailed;
    }

    /** @param mark null for a message that was deleted with its queue */
    private void addDeadLetter(ScheduledMessage entry, @Nullable DeadLetterMark mark, RecordRetainer out) {
        if (mark != null) {
            out.retain(entry.location, entry.share);
            deadLetters.add(new RecoveredDeadLetter(entry, mark));
        }
    }

    private long finalPosition(long position, LongUnaryOperator moves) {
        long at = position;
        while (true) {
            if (removed.contains(at)) {
                return MISSING;
            }
            long next = moves.applyAsLong(at);
            if (next < 0) {
                return at;
            }
            at = next;
        }
    }

    /** Reports the position of each message. Call after {@link #finish}. */
    public void forEachPosition(LongConsumer action) {
        forEachReady((position, share, headerBytes, bodyBytes, expires, message) -> action.accept(position));
        scheduled.forEach(entry -> action.accept(entry.location));
        holds.sends().forEach(send -> action.accept(send.location));
        deadLetters.forEach(each -> action.accept(each.entry.location));
    }

    public interface ChargeLookup {
        /** Returns a message's charge to its topic or exchange, or null. */
        @Nullable
        MessageCapacityCharge chargeOf(long position, int sizeBytes);
    }

    /** Looks up each message's charge. Call after {@link #finish}. */
    public void attachCharges(ChargeLookup lookup) {
        charges = new HashMap<>();
        forEachReady((position, share, headerBytes, bodyBytes, expires, message) -> {
            MessageCapacityCharge charge = lookup.chargeOf(position, headerBytes + bodyBytes + Message.OVERHEAD_BYTES);
            if (charge != null) {
                charges.put(position, charge);
            }
        });
        holds.sends().forEach(send -> send.charge = lookup.chargeOf(send.location, send.metadata().sizeBytes()));
        scheduled.forEach(entry -> entry.charge = lookup.chargeOf(entry.location, entry.sizeBytes()));
        deadLetters.forEach(each -> each.entry.charge = lookup.chargeOf(each.entry.location, each.entry.sizeBytes()));
    }

    /** Removes and returns the charges of the ready messages, by position. */
    public Map<Long, MessageCapacityCharge> takeCharges() {
        Map<Long, MessageCapacityCharge> taken = charges;
        charges = Map.of();
        return taken;
    }

    private void forEachReady(PagedIndex.EntryVisitor visitor) {
        for (PagedIndex index : levels) {
            if (index != null) {
                index.forEach(visitor);
            }
        }
    }

    public @Nullable PagedIndex level(int level) {
        return levels[level];
    }

    public List<ScheduledMessage> scheduled() {
        return scheduled;
    }

    public int expiring(int level) {
        return expiring[level];
    }

    long deliveredUpTo() {
        return deliveredUpTo;
    }

    Map<Long, Integer> failedDeliveries() {
        return failed;
    }

    public long size() {
        long count = (long) scheduled.size() + deadLetters.size() + holds.sends().size();
        for (PagedIndex index : levels) {
            count += index == null ? 0 : index.size();
        }
        return count;
    }

    public void onTransfers(BridgeRecord.Transfers record) {
        if (transfers == null) {
            transfers = new RecoveredTransfers();
        }
        transfers.apply(record);
    }

    /** Returns null if no link has numbered a message. */
    public @Nullable RecoveredTransfers transfers() {
        return transfers;
    }

    public RecoveredHolds holds() {
        return holds;
    }

    /** A scheduled message that was sent to a link or a consumer was already due. */
    private void markDue(LongUnaryOperator moves, LongPredicate sent) {
        List<ScheduledMessage> unsent = new ArrayList<>();
        for (ScheduledMessage each : scheduled) {
            if (!sent.test(finalPosition(each.location, moves))) {
                unsent.add(each);
            } else {
                add(each.level, each.location, each.share, each.headerBytes, each.bodyBytes, each.expiresAtMillis);
            }
        }
        scheduled = unsent;
    }
}
