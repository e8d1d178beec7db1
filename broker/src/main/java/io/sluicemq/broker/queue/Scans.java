package io.sluicemq.broker.queue;

import io.sluicemq.api.Message;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * Finds messages for filtering consumers and browsers, first in memory, then by reading paged messages in batches.
 * Matches are extracted; the rest stay paged. Each batch is offered to every consumer whose cursor has reached it, and
 * the consumer that has waited longest gets the next read.
 *
 * <p>At most one read is in flight. A consumer with capacity and no resident match awaits a read or is caught up.
 */
@LoopOwned
final class Scans {

    private static final int MOST_BATCH = 1024;
    /** Resident messages examined per loop iteration, so that other work is not delayed. */
    private static final int MOST_LOOKS = 4096;

    private final Queue queue;
    private final Deliveries deliveries;
    private final PriorityMessages ready;
    private final QueueEffects effects;
    private final Loop loop;
    private final Paging paging;
    private final List<QueueConsumer> waiting = new ArrayList<>(0);
    private List<QueueConsumer> pausing = new ArrayList<>(0);
    private int looksLeft = MOST_LOOKS;
    /** The batch being read or offered; null if none. */
    private Batch batch;
    private long reads;

    Scans(
            Queue queue, Deliveries deliveries, PriorityMessages ready, QueueEffects effects, Loop loop,
            Paging paging) {
        this.queue = queue;
        this.deliveries = deliveries;
        this.ready = ready;
        this.effects = effects;
        this.loop = loop;
        this.paging = paging;
    }

    /** Returns the next resident match; null if there is none or the consumer must first await a read. */
    QueueEntry next(QueueConsumer consumer) {
        Outlook outlook = consumer.outlook();
        stopWaiting(consumer);
        for (int level = ready.highest(); level >= 0; level--) {
            QueueEntry entry = returned(consumer, outlook, level);
            if (entry != null || outlook.waits()) {
                return entry;
            }
            ReadyMessages residents = ready.residents(level);
            if (residents != null) {
                entry = residents.firstFor(consumer, outlook.cursor(level), looksLeft);
                looksLeft -= residents.looks();
                if (entry != null) {
                    return entry;
                }
                if (residents.stoppedAt() != Long.MAX_VALUE) {
                    outlook.reach(level, residents.stoppedAt());
                    pause(consumer);
                    return null;
                }
            }
            if (ready.waitsInLog(level)) {
                Backlog backlog = ready.backlog(level);
                outlook.reach(level, backlog.firstSequence());
                long first = backlog.firstFrom(outlook.cursor(level));
                if (first != Long.MAX_VALUE) {
                    outlook.reach(level, first);
                    waitAt(consumer, level);
                    return null;
                }
            }
            outlook.reach(level, ready.nextSequence(level));
        }
        return null;
    }

    private void pause(QueueConsumer consumer) {
        if (!consumer.outlook().pauses) {
            consumer.outlook().pauses = true;
            pausing.add(consumer);
            if (pausing.size() == 1) {
                loop.execute(this::goOn);
            }
        }
    }

    private void goOn() {
        List<QueueConsumer> all = pausing;
        pausing = new ArrayList<>(0);
        looksLeft = MOST_LOOKS;
        for (QueueConsumer consumer : all) {
            consumer.outlook().pauses = false;
            deliveries.offer(consumer);
        }
        deliveries.scanned();
        for (QueueConsumer consumer : all) {
            if (!consumer.waits()) {
                consumer.returnUnused(loop);
            }
        }
    }

    void begin() {
        if (pausing.isEmpty()) {
            looksLeft = MOST_LOOKS;
        }
    }

    private QueueEntry returned(QueueConsumer consumer, Outlook outlook, int level) {
        long sequence = outlook.firstReturned(level);
        while (sequence != Long.MAX_VALUE) {
            QueueEntry entry = ready.find(level, sequence);
            if (entry != null && consumer.accepts(entry)) {
                return entry;
            }
            if (entry == null && ready.waitsInLog(level) && ready.backlog(level).contains(sequence)) {
                waitAt(consumer, level);
                return null;
            }
            outlook.passed(level, sequence);
            sequence = outlook.firstReturned(level);
        }
        return null;
    }

    private void waitAt(QueueConsumer consumer, int level) {
        if (consumer.filters() || !paging.readsAhead()) {
            consumer.outlook().waitsAt = level;
            waiting.add(consumer);
        }
    }

    private void stopWaiting(QueueConsumer consumer) {
        if (consumer.outlook().waits()) {
            consumer.outlook().waitsAt = -1;
            waiting.remove(consumer);
        }
    }

    /** Returns whether a read is in flight; its completion wakes all waiting consumers. */
    boolean isReading() {
        return batch != null;
    }

    /** Truncates the current batch so that it does not overtake the requeued message. */
    void cameBack(int level, long sequence) {
        if (batch != null && batch.level == level) {
            batch.end = Math.min(batch.end, sequence);
        }
    }

    void cleared() {
        batch = null;
        for (QueueConsumer consumer : waiting) {
            consumer.outlook().waitsAt = -1;
        }
        waiting.clear();
    }


    /** Offers a new message to caught-up consumers, saving them a read; returns the one that takes it, or null. */
    QueueConsumer takerOf(QueueEntry entry, int level, Consumers consumers) {
        QueueConsumer taker = null;
        for (int i = 0; i < consumers.size(); i++) {
            QueueConsumer consumer = consumers.inTurn(i);
            if (!hasComeTo(consumer, level, entry.sequence) || isNoBetter(consumer, taker)) {
                continue;
            }
            if (!consumer.accepts(entry)) {
                consumer.outlook().passed(level, entry.sequence);
            } else if (deliveries.canTake(consumer)) {
                if (consumer.browses()) {
                    consumer.outlook().passed(level, entry.sequence);
                    deliveries.show(entry, consumer);
                } else {
                    taker = consumer;
                }
            }
        }
        for (int i = 0; taker != null && i < consumers.size(); i++) {
            QueueConsumer consumer = consumers.inTurn(i);
            if (!consumer.browses() && hasComeTo(consumer, level, entry.sequence)) {
                consumer.outlook().passed(level, entry.sequence);
            }
        }
        return taker;
    }

    private static boolean hasComeTo(QueueConsumer consumer, int level, long sequence) {
        return consumer.filters() && !consumer.waits() && consumer.outlook().next(level) == sequence;
    }

    private static boolean isNoBetter(QueueConsumer consumer, QueueConsumer taker) {
        return taker != null && !consumer.browses() && consumer.spec().priority() <= taker.spec().priority();
    }


    /** Starts a read for the longest-waiting consumer; returns true if a consumer should rescan at once instead. */
    boolean read() {
        if (batch != null || waiting.isEmpty()) {
            return false;
        }
        if (!paging.mayScan()) {
            waiting.forEach(consumer -> consumer.returnUnused(loop));
            return false;
        }
        QueueConsumer first = null;
        for (int i = waiting.size() - 1; i >= 0; i--) {
            QueueConsumer consumer = waiting.get(i);
            if (!deliveries.canTake(consumer)) {
                consumer.outlook().waitsAt = -1;
                waiting.remove(i);
            } else if (first == null || consumer.outlook().lastRead < first.outlook().lastRead) {
                first = consumer;
            }
        }
        if (first == null) {
            return false;
        }
        Outlook outlook = first.outlook();
        int level = outlook.waitsAt;
        long from = outlook.next(level);
        int most = from < outlook.cursor(level) ? 1 : outlook.batch;
        long[] sequences = new long[most];
        long[] places = new long[most];
        int count = ready.waitsInLog(level)
                ? ready.backlog(level).peek(from, most, paging.scanBytes(), sequences, places)
                : 0;
        if (count == 0) {
            stopWaiting(first);
            deliveries.offer(first);
            return true;
        }
        long[] positions = new long[count];
        int inLog = 0;
        for (int i = 0; i < count; i++) {
            if (places[i] != Backlog.IN_MEMORY) {
                positions[inLog++] = Backlog.position(places[i]);
            }
        }
        outlook.lastRead = ++reads;
        Batch next = new Batch(first, level, from, sequences, places, count, positions);
        batch = next;
        if (inLog == 0) {
            loop.execute(() -> next.done(0, null));
        } else {
            effects.read(positions, inLog, next);
        }
        return false;
    }

    /** One read of consecutive paged messages. */
    private final class Batch implements QueueEffects.Loaded {

        private final QueueConsumer reader;
        private final int level;
        private final long from;
        private final long[] sequences;
        private final long[] places;
        private final int count;
        private final long[] positions;
        private final List<Message> messages = new ArrayList<>();
        /** Messages above this sequence number are not offered, because an earlier one was requeued. */
        private long end = Long.MAX_VALUE;
        private int shown;

        Batch(
                QueueConsumer reader, int level, long from, long[] sequences, long[] places, int count,
                long[] positions) {
            this.reader = reader;
            this.level = level;
            this.from = from;
            this.sequences = sequences;
            this.places = places;
            this.count = count;
            this.positions = positions;
        }

        @Override
        public void message(Message message) {
            messages.add(message);
        }

        @Override
        public void done(int read, IOException failure) {
            if (batch != this || queue.isRemoved()) {
                return; // purged meanwhile
            }
            lookAtWhatWasLoaded();
            deliveries.present(this::show);
            batch = null;
            if (failure != null && messages.size() == shownFromLog() && isWhereItWas()) {
                paging.scanFailed(failure);
            }
            Outlook outlook = reader.outlook();
            outlook.batch = Math.clamp(2L * shown, Outlook.LEAST_BATCH, MOST_BATCH);
            List<QueueConsumer> all = List.copyOf(waiting);
            for (QueueConsumer consumer : all) {
                stopWaiting(consumer);
                deliveries.offer(consumer);
            }
            deliveries.scanned();
            for (QueueConsumer consumer : all) {
                if (!consumer.outlook().waits()) {
                    consumer.returnUnused(loop);
                }
            }
        }

        /** The awaited messages may have been paged in during the read. */
        private void lookAtWhatWasLoaded() {
            for (QueueConsumer consumer : List.copyOf(waiting)) {
                Outlook outlook = consumer.outlook();
                if (outlook.waitsAt == level
                        && (!ready.waitsInLog(level) || outlook.next(level) < ready.backlog(level).firstSequence())) {
                    stopWaiting(consumer);
                    deliveries.offer(consumer);
                }
            }
            deliveries.scanned();
        }

        /** Offers the messages in order to every consumer whose cursor has reached them. */
        private void show() {
            int next = 0;
            boolean somebody = true;
            for (int i = 0; i < count && somebody && sequences[i] <= end; i++) {
                boolean wasRead = places[i] != Backlog.IN_MEMORY;
                if (wasRead && next == messages.size()) {
                    break;
                }
                Message read = wasRead ? messages.get(next++) : null;
                if (ready.waitsInLog(level) && ready.backlog(level).contains(sequences[i])) {
                    Backlog backlog = ready.backlog(level);
                    Message held = backlog.message(sequences[i]);
                    if (held == null && read == null) {
                        break; // a pinned message was paged out during the read
                    }
                    somebody = show(backlog, sequences[i], held == null ? read : held, read);
                }
                shown = somebody ? i + 1 : i;
            }
        }

        /** Offers one message; returns whether any consumer can proceed to the next. */
        private boolean show(Backlog backlog, long sequence, Message message, Message read) {
            long place = backlog.place(sequence);
            long key = place == Backlog.IN_MEMORY ? Backlog.heldKey(level, sequence) : place;
            QueueEntry probe = queue.transits().probe(message, sequence, key, backlog.expiresAt(sequence));
            boolean expired = deliveries.isExpired(probe);
            boolean somebody = false;
            QueueConsumer taker = null;
            for (int i = 0; i < waiting.size(); i++) {
                QueueConsumer consumer = waiting.get(i);
                if (!isAt(consumer, sequence) || isNoBetter(consumer, taker)) {
                    continue;
                }
                if (expired || !consumer.accepts(probe)) {
                    consumer.outlook().passed(level, sequence);
                    somebody = true;
                } else if (deliveries.canTake(consumer)) {
                    somebody = true;
                    if (consumer.browses()) {
                        consumer.outlook().passed(level, sequence);
                        deliveries.show(probe, consumer);
                    } else {
                        taker = consumer;
                    }
                }
            }
            if (taker != null) {
                taker.outlook().passed(level, sequence);
                // Round-robin among the waiting consumers.
                waiting.remove(taker);
                waiting.add(taker);
                deliveries.giveFromLog(paging.takeOut(level, sequence, read), taker);
            }
            return somebody;
        }

        private boolean isAt(QueueConsumer consumer, long sequence) {
            Outlook outlook = consumer.outlook();
            long next = outlook.next(level);
            return outlook.waitsAt == level
                    && (next < outlook.cursor(level) ? next == sequence : next >= from && next <= sequence);
        }

        private int shownFromLog() {
            int read = 0;
            for (int i = 0; i < shown; i++) {
                read += places[i] == Backlog.IN_MEMORY ? 0 : 1;
            }
            return read;
        }

        private boolean isWhereItWas() {
            return shown < count
                    && ready.waitsInLog(level)
                    && ready.backlog(level).contains(sequences[shown])
                    && Backlog.position(ready.backlog(level).place(sequences[shown])) == positions[messages.size()];
        }
    }
}
