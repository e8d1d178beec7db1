package io.sluicemq.broker.queue.dispatch;

import io.sluicemq.api.message.Message;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.TouchedEntries;
import io.sluicemq.broker.queue.consumer.QueueConsumers;
import io.sluicemq.broker.queue.entry.ConsumerCursor;
import io.sluicemq.broker.queue.entry.QueueConsumer;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.index.PagedIndex;
import io.sluicemq.broker.queue.index.ReadyMessages;
import io.sluicemq.broker.queue.index.ResidentMessageList;
import io.sluicemq.broker.queue.paging.PagedBatch;
import io.sluicemq.broker.queue.paging.QueuePager;
import io.sluicemq.broker.queue.pending.QueueState;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Finds messages for filtering consumers and browsers, first in memory, then by reading paged messages in batches.
 * Matches are extracted; the rest stay paged. Each batch is offered to every consumer whose cursor has reached it, and
 * the consumer that has waited longest gets the next read.
 *
 * <p>At most one read is in flight. A consumer with capacity and no resident match awaits a read or is caught up.
 */
@LoopOwned
public final class SelectorScanner {

    private static final int MAX_BATCH = 1024;
    /** The resident messages that one step of a scan examines. */
    private static final int SCAN_STEP = 256;
    /** Cheaper evaluations are bounded by their number alone, so that ordinary selectors cause no extra yields. */
    public static final long MIN_COUNTED_COST = 1024;

    /** The messages that a consumer with search keys examines before it consults the index again. */
    private static final int SEARCH_STEP = 4;

    private final QueueState queue;
    private final Dispatcher dispatcher;
    private final ReadyMessages ready;
    private final QueuePager pager;
    private final BiPredicate<QueueConsumer, QueueEntry> accepts;
    private final BiPredicate<QueueConsumer, QueueEntry> mustYield = this::mustYield;
    private final List<QueueConsumer> waiting = new ArrayList<>(0);
    private List<QueueConsumer> yielded = new ArrayList<>(0);
    private int scanBudget = SCAN_STEP;
    /** The batch being read or offered; null if none. */
    private @Nullable ScanBatch batch;
    private long reads;
    /** Whether an unfiltered consumer has scanned past the groups of others and relies on the pager's read-ahead. */
    private boolean awaitsPageIn;

    SelectorScanner(QueueState queue, QueuePager pager, Dispatcher dispatcher) {
        this.queue = queue;
        this.pager = pager;
        this.dispatcher = dispatcher;
        this.ready = queue.ready();
        this.accepts = this::examine;
    }

    private boolean examine(QueueConsumer consumer, QueueEntry entry) {
        queue.search().onExamined(consumer.searchKeys(), entry.queuedMessage(), ready.level(entry), entry.sequence());
        return queue.groups().accepts(consumer, entry);
    }

    /** Moves the consumer's cursor past the messages that the search index excludes. */
    private void skipToCandidate(QueueConsumer consumer, int level) {
        if (!consumer.searchKeys().isEmpty()) {
            ConsumerCursor cursor = consumer.cursor();
            cursor.advanceTo(level, queue.search().nextCandidate(consumer.searchKeys(), level, cursor.position(level)));
        }
    }

    /** Pays for evaluating the message, or returns true and continues the consumer's scan on its next turn. */
    private boolean mustYield(QueueConsumer consumer, QueueEntry entry) {
        long cost = queue.groups().cost(consumer, entry);
        if (cost < MIN_COUNTED_COST) {
            return false;
        }
        ConsumerCursor cursor = consumer.cursor();
        boolean paid = cost <= cursor.prepaidCost() || queue.jobs().hasTimeToExamine(cost);
        cursor.setPrepaidCost(0);
        if (!paid) {
            cursor.setYielded(true);
            queue.jobs().execute(() -> {
                TouchedEntries.addBytes(cost);
                cursor.setPrepaidCost(cost);
                resume(List.of(consumer));
            });
        }
        return !paid;
    }

    /** Returns the next resident match; null if there is none or the consumer must first await a read. */
    @Nullable
    QueueEntry next(QueueConsumer consumer) {
        ConsumerCursor cursor = consumer.cursor();
        stopWaiting(consumer);
        for (int level = ready.highest(); level >= 0 && !cursor.yielded(); level--) {
            QueueEntry entry = nextRequeued(consumer, cursor, level);
            if (entry != null || consumer.isScanPending()) {
                return entry;
            }
            ResidentMessageList residents = ready.residents(level);
            while (residents != null) {
                skipToCandidate(consumer, level);
                int max = consumer.searchKeys().isEmpty() ? scanBudget : Math.min(scanBudget, SEARCH_STEP);
                entry = residents.firstFor(consumer, accepts, cursor.position(level), max, mustYield);
                scanBudget -= residents.scanned();
                if (scanBudget == 0 && residents.scanned() > 0 && queue.jobs().hasTimeFor(SCAN_STEP)) {
                    scanBudget = SCAN_STEP;
                }
                if (entry != null) {
                    return entry;
                } else if (residents.stoppedAt() == Long.MAX_VALUE) {
                    break;
                }
                cursor.advanceTo(level, residents.stoppedAt());
                if (scanBudget == 0 || cursor.yielded()) {
                    yieldScan(consumer);
                    return null;
                }
            }
            if (ready.hasPaged(level)) {
                PagedIndex index = ready.paged(level);
                cursor.advanceTo(level, index.firstSequence());
                skipToCandidate(consumer, level);
                long first = index.firstFrom(cursor.position(level));
                if (first != Long.MAX_VALUE) {
                    cursor.advanceTo(level, first);
                    awaitRead(consumer, level);
                    return null;
                }
            }
            cursor.advanceTo(level, ready.nextSequence(level));
        }
        return null;
    }

    private void yieldScan(QueueConsumer consumer) {
        if (!consumer.cursor().yielded()) {
            consumer.cursor().setYielded(true);
            yielded.add(consumer);
            if (yielded.size() == 1) {
                queue.jobs().execute(this::resume);
            }
        }
    }

    private void resume() {
        List<QueueConsumer> all = yielded;
        yielded = new ArrayList<>(0);
        scanBudget = SCAN_STEP;
        resume(all);
    }

    private void resume(List<QueueConsumer> all) {
        for (QueueConsumer consumer : all) {
            consumer.cursor().setYielded(false);
            dispatcher.offer(consumer);
        }
        dispatcher.onScanCompleted();
        dispatcher.returnUnusedCredit(all);
    }

    void resetBudget() {
        if (yielded.isEmpty()) {
            scanBudget = SCAN_STEP;
        }
    }

    private @Nullable QueueEntry nextRequeued(QueueConsumer consumer, ConsumerCursor cursor, int level) {
        long sequence = cursor.firstRequeued(level);
        while (sequence != Long.MAX_VALUE) {
            QueueEntry entry = ready.find(level, sequence);
            if (entry != null && mustYield(consumer, entry)) {
                return null;
            }
            if (entry != null && accepts.test(consumer, entry)) {
                return entry;
            }
            if (entry == null && (ready.isPaged(level, sequence) || ready.isStored(level, sequence))) {
                awaitRead(consumer, level);
                return null;
            }
            cursor.markScanned(level, sequence);
            sequence = cursor.firstRequeued(level);
        }
        return null;
    }

    private void awaitRead(QueueConsumer consumer, int level) {
        if (consumer.filters() || !pager.readsAhead()) {
            consumer.cursor().setReadLevel(level);
            waiting.add(consumer);
        } else {
            awaitsPageIn = true;
        }
    }

    /** Returns true once if a consumer waits for a page-in that was cancelled, or that memory no longer allows. */
    boolean pollAbandonedPageIn() {
        boolean abandoned = awaitsPageIn && !pager.readsAhead();
        awaitsPageIn &= !abandoned;
        return abandoned;
    }

    private void stopWaiting(QueueConsumer consumer) {
        if (consumer.cursor().awaitsRead()) {
            consumer.cursor().setReadLevel(-1);
            waiting.remove(consumer);
        }
    }

    /** Returns whether a read is in flight; its completion wakes all waiting consumers. */
    boolean isReading() {
        return batch != null;
    }

    /** Truncates the current batch so that it does not overtake the requeued message. */
    void onRequeued(int level, long sequence) {
        if (batch != null && batch.level() == level) {
            batch.end = Math.min(batch.end, sequence);
        }
    }

    void onPurged() {
        batch = null;
        for (QueueConsumer consumer : waiting) {
            consumer.cursor().setReadLevel(-1);
        }
        waiting.clear();
    }

    /** Offers a new message to caught-up consumers, saving them a read; returns the one that takes it, or null. */
    @Nullable
    QueueConsumer findReceiver(QueueEntry entry, int level, QueueConsumers consumers) {
        QueueConsumer receiver = null;
        consumers.wakeFor(entry);
        QueueConsumer[] candidates = consumers.roundRobin();
        for (QueueConsumer consumer : candidates) {
            if (!isCaughtUp(consumer, level, entry.sequence()) || isOutranked(consumer, receiver)) {
                continue;
            }
            if (mustYield(consumer, entry)) {
                return null; // the consumers read the message later
            }
            if (!queue.groups().accepts(consumer, entry)) {
                consumer.cursor().markScanned(level, entry.sequence());
            } else if (dispatcher.canTake(consumer)) {
                if (consumer.browses()) {
                    consumer.cursor().markScanned(level, entry.sequence());
                    dispatcher.deliverCopy(entry, consumer);
                } else {
                    receiver = consumer;
                }
            }
        }
        for (int i = 0; receiver != null && i < candidates.length; i++) {
            QueueConsumer consumer = candidates[i];
            if (!consumer.browses() && isCaughtUp(consumer, level, entry.sequence())) {
                consumer.cursor().markScanned(level, entry.sequence());
            }
        }
        return receiver;
    }

    private static boolean isCaughtUp(QueueConsumer consumer, int level, long sequence) {
        return consumer.filters() && !consumer.isScanPending() && consumer.cursor().next(level) == sequence;
    }

    private static boolean isOutranked(QueueConsumer consumer, @Nullable QueueConsumer receiver) {
        return receiver != null && !consumer.browses() && consumer.rank() <= receiver.rank();
    }

    /** Starts a read for the longest-waiting consumer; returns true if a consumer should rescan at once instead. */
    boolean read() {
        if (batch != null || waiting.isEmpty()) {
            return false;
        }
        if (!pager.mayScan()) {
            waiting.forEach(consumer -> consumer.returnUnusedCredit(queue.loop()));
            return false;
        }
        QueueConsumer first = null;
        for (int i = waiting.size() - 1; i >= 0; i--) {
            QueueConsumer consumer = waiting.get(i);
            if (!dispatcher.canTake(consumer)) {
                consumer.cursor().setReadLevel(-1);
                waiting.remove(i);
            } else if (first == null || consumer.cursor().lastRead() < first.cursor().lastRead()) {
                first = consumer;
            }
        }
        if (first == null) {
            return false;
        }
        ConsumerCursor cursor = first.cursor();
        int level = cursor.readLevel();
        long from = cursor.next(level);
        int max = from < cursor.position(level) ? 1 : cursor.batch();
        ScanBatch next = new ScanBatch(first, level, from, max);
        if (next.isEmpty()) {
            stopWaiting(first);
            dispatcher.offer(first);
            return true;
        }
        cursor.setLastRead(++reads);
        batch = next;
        next.start();
        return false;
    }

    /** One read of consecutive paged messages. */
    private final class ScanBatch extends PagedBatch {

        private final QueueConsumer reader;
        private final long from;
        /** Messages above this sequence number are not offered, because an earlier one was requeued. */
        private long end = Long.MAX_VALUE;
        private int offered;

        /** The number of times that a consumer has examined one of its messages. */
        private int examined;

        ScanBatch(QueueConsumer reader, int level, long from, int maxMessages) {
            super(queue, level, from, maxMessages, pager.scanBytes());
            this.reader = reader;
            this.from = from;
        }

        @Override
        public void onComplete(int read, @Nullable IOException failure) {
            if (batch != this || queue.isRemoved()) {
                return; // purged meanwhile
            }
            rescanResident();
            dispatcher.whileDispatching(this::offer);
            batch = null;
            if (failure != null && messages().size() == offeredFromJournal() && failedRecordHasNotMoved()) {
                pager.onReadFailed(level(), sequences()[offered], failure);
            }
            ConsumerCursor cursor = reader.cursor();
            cursor.setBatch(Math.clamp(Math.min(2L * offered, (long) ConsumerCursor.MIN_BATCH * examined),
                    ConsumerCursor.MIN_BATCH, MAX_BATCH));
            List<QueueConsumer> all = List.copyOf(waiting);
            for (QueueConsumer consumer : all) {
                stopWaiting(consumer);
                dispatcher.offer(consumer);
            }
            dispatcher.onScanCompleted();
            dispatcher.returnUnusedCredit(all);
        }

        @Override
        protected void onIndexUnreadable() {
            pager.backOff();
        }

        /** The awaited messages may have been paged in during the read. */
        private void rescanResident() {
            for (QueueConsumer consumer : List.copyOf(waiting)) {
                ConsumerCursor cursor = consumer.cursor();
                if (cursor.readLevel() == level()
                        && (!ready.hasPaged(level()) || cursor.next(level()) < ready.paged(level()).firstSequence())) {
                    stopWaiting(consumer);
                    dispatcher.offer(consumer);
                }
            }
            dispatcher.onScanCompleted();
        }

        /** Offers the messages in order to every consumer whose cursor has reached them. */
        private void offer() {
            int next = 0;
            boolean proceed = true;
            for (int i = 0; i < count() && proceed && sequences()[i] <= end; i++) {
                boolean wasRead = locations()[i] != PagedIndex.IN_MEMORY;
                if (wasRead && next == messages().size()) {
                    break;
                }
                Message read = wasRead ? messages().get(next++) : null;
                if (ready.isPaged(level(), sequences()[i])) {
                    PagedIndex index = ready.paged(level());
                    Message message = index.message(sequences()[i]) instanceof Message pinned ? pinned : read;
                    if (message == null) {
                        break; // a pinned message was paged out during the read
                    }
                    proceed = offer(index, sequences()[i], message, read);
                }
                offered = proceed ? i + 1 : i;
            }
        }

        /** Offers one message; returns whether any consumer can proceed to the next. */
        private boolean offer(PagedIndex index, long sequence, Message message, @Nullable Message read) {
            long location = index.location(sequence);
            long key = location == PagedIndex.IN_MEMORY ? PagedIndex.pinnedKey(level(), sequence) : location;
            QueueEntry probe = pager.mapper().probe(message, sequence, key, index.expiresAt(sequence));
            boolean expired = dispatcher.isExpired(probe);
            boolean proceed = false;
            QueueConsumer receiver = null;
            for (int i = 0; i < waiting.size(); i++) {
                QueueConsumer consumer = waiting.get(i);
                if (!isAt(consumer, sequence) || isOutranked(consumer, receiver)) {
                    proceed |= hasSkippedAhead(consumer, sequence);
                    continue;
                }
                examined++;
                if (!expired && mustYield(consumer, probe)) {
                    stopWaiting(consumer);
                    i--;
                    continue;
                }
                if (expired || !accepts.test(consumer, probe)) {
                    consumer.cursor().markScanned(level(), sequence);
                    skipToCandidate(consumer, level());
                    proceed = true;
                } else if (dispatcher.canTake(consumer)) {
                    proceed = true;
                    if (consumer.browses()) {
                        consumer.cursor().markScanned(level(), sequence);
                        dispatcher.deliverCopy(probe, consumer);
                    } else {
                        receiver = consumer;
                    }
                }
            }
            if (receiver != null) {
                receiver.cursor().markScanned(level(), sequence);
                skipToCandidate(receiver, level());
                // Round-robin among the waiting consumers.
                waiting.remove(receiver);
                waiting.add(receiver);
                dispatcher.deliverPaged(pager.extract(level(), sequence, read), receiver);
            }
            return proceed;
        }

        /** Whether the index has moved the consumer to a later message of this batch. */
        private boolean hasSkippedAhead(QueueConsumer consumer, long sequence) {
            long next = consumer.cursor().next(level());
            return !consumer.searchKeys().isEmpty() && next > sequence && next <= sequences()[count() - 1];
        }

        private boolean isAt(QueueConsumer consumer, long sequence) {
            ConsumerCursor cursor = consumer.cursor();
            long next = cursor.next(level());
            if (cursor.readLevel() != level()) {
                return false;
            }
            if (next >= sequence || next < cursor.position(level())) {
                return next == sequence;
            }
            // The batch may have continued for others after a match that this consumer had no capacity for.
            return next >= from && ready.paged(level()).firstFrom(next) == sequence;
        }

        private int offeredFromJournal() {
            int read = 0;
            for (int i = 0; i < offered; i++) {
                read += locations()[i] == PagedIndex.IN_MEMORY ? 0 : 1;
            }
            return read;
        }

        private boolean failedRecordHasNotMoved() {
            return offered < count()
                    && ready.isPagedAt(level(), sequences()[offered], positions()[messages().size()]);
        }
    }
}
