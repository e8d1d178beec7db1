package io.sluicemq.broker.queue.enqueue;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.message.Message;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.capacity.Charges;
import io.sluicemq.broker.queue.context.QueueJournal;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.index.PagedIndex;
import io.sluicemq.broker.queue.index.ScheduledMessage;
import io.sluicemq.broker.queue.paging.PageOutBudget;
import io.sluicemq.broker.queue.paging.PagedEntryMapper;
import io.sluicemq.broker.queue.pending.QueueState;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Iterator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;
import java.util.function.LongPredicate;
import java.util.function.LongUnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * Keeps a queue's scheduled messages until they are due or expire, then appends them to the ready messages in order of
 * due time and arrival. A journaled message is reduced to an index entry; a transient one is paged out only if message
 * memory is more than half full when it arrives, or is exhausted later.
 *
 * <p>One timer runs while messages are scheduled, for at most a minute, so that clock changes are noticed.
 */
@LoopOwned
public final class ScheduledDeliveryHandler {

    private static final long MAX_TIMER_MILLIS = TimeUnit.MINUTES.toMillis(1);
    private static final int MAX_DUE_PER_ITERATION = 1024;

    private final QueueState queue;
    private final EnqueueHandler enqueueHandler;
    private @Nullable PriorityQueue<ScheduledMessage> heap;
    private long nextArrivalOrder;
    private long sizeBytes;
    private long bodyBytes;
    private long memoryBytes;
    private long residentBytes;
    /** The resident messages that the current page-out has yet to write; null if none is in progress. */
    private @Nullable ArrayDeque<ScheduledMessage> pagingOut;
    private Loop.@Nullable Timer timer;
    private long timerMillis = QueueEntry.NEVER;

    ScheduledDeliveryHandler(QueueState queue, EnqueueHandler enqueueHandler) {
        this.queue = queue;
        this.enqueueHandler = enqueueHandler;
    }

    public int size() {
        return heap == null ? 0 : heap.size();
    }

    public long sizeBytes() {
        return sizeBytes;
    }

    /** Returns the message memory charged for the scheduled messages. */
    public long memoryBytes() {
        return memoryBytes;
    }

    private void addMemoryBytes(long delta) {
        memoryBytes += delta;
        queue.memory.adjust(delta);
    }

    long bodyBytes() {
        return bodyBytes;
    }

    /** Adds a message that is counted in the account but not yet in message memory. */
    void add(int level, Message message, long position, int share, long expiresAtMillis) {
        long location = position;
        int bytes = share;
        if (position == QueueEntry.NOT_JOURNALED && queue.memory.isTight()) {
            long written = queue.journal.writeTransient(message);
            if (written >= 0) {
                location = written + PagedIndex.TRANSIENT;
                bytes = queue.journal.lastRecordBytes();
            }
        }
        boolean inMemory = location == PagedIndex.IN_MEMORY;
        if (!inMemory) {
            queue.memory.releaseUnretained(message);
        }
        add(new ScheduledMessage(
                level, location, bytes, message.header().length, message.bodyBytes(), expiresAtMillis,
                message.notBeforeMillis(), inMemory ? message : null, message.charge()));
        startTimer();
        if (needsPageOut()) {
            queue.journal.requestPageOut();
        }
    }

    public boolean needsPageOut() {
        return residentBytes > 0 && queue.memory.isLow();
    }

    /** Pages out the resident messages within the budget; returns whether it finished. */
    public boolean pageOut(PageOutBudget budget) {
        if (pagingOut == null && heap != null && needsPageOut()) {
            pagingOut = new ArrayDeque<>(heap.stream().filter(entry -> entry.message != null).toList());
        }
        while (pagingOut != null && !pagingOut.isEmpty()) {
            if (budget.isExhausted()) {
                return false;
            }
            writeNext(pagingOut, budget);
        }
        pagingOut = null;
        return true;
    }

    private void writeNext(ArrayDeque<ScheduledMessage> remaining, PageOutBudget budget) {
        ScheduledMessage entry = remaining.removeLast();
        Message message = entry.message;
        if (message == null) {
            return; // it became due meanwhile
        }
        long position = queue.journal.writeTransient(message);
        if (position == QueueJournal.JOURNAL_FULL) {
            remaining.addLast(entry);
            budget.onJournalFull();
        } else if (position >= 0) {
            int before = memoryBytes(entry);
            entry.location = position + PagedIndex.TRANSIENT;
            entry.share = queue.journal.lastRecordBytes();
            entry.message = null;
            residentBytes -= message.memoryBytes();
            budget.spend(entry.share);
            queue.counters().addPagedOut(message.memoryBytes());
            addMemoryBytes((long) memoryBytes(entry) - before);
            queue.memory.releaseUnretained(message);
        }
    }

    /** Adds an entry that is counted in the account; {@link #startTimer} must follow. */
    void add(ScheduledMessage entry) {
        if (heap == null) {
            heap = new PriorityQueue<>();
        }
        if (entry.message == null) {
            entry.charge = Charges.onPagedOut(entry.charge, queue.loop());
        }
        entry.arrivalOrder = nextArrivalOrder++;
        heap.add(entry);
        sizeBytes += entry.sizeBytes();
        bodyBytes += entry.bodyBytes;
        if (entry.message != null) {
            residentBytes += entry.message.memoryBytes();
            if (pagingOut != null) {
                pagingOut.add(entry);
            }
        }
        addMemoryBytes(memoryBytes(entry));
    }

    private static int memoryBytes(ScheduledMessage entry) {
        if (entry.message == null) {
            return ScheduledMessage.HEAP_BYTES;
        }
        return entry.message.isShared() ? Message.ENTRY_BYTES : entry.message.memoryBytes();
    }

    /** Returns a copy, in no particular order. */
    public List<ScheduledMessage> all() {
        return heap == null ? List.of() : List.copyOf(heap);
    }

    /** Removes a message for an admin operation, which settles the entry. It stays in the queue's account. */
    public QueueEntry take(ScheduledMessage scheduled, Message content, PagedEntryMapper mapper) {
        queue.memory.retain(content);
        requireNonNull(heap).remove(scheduled);
        onRemoved(scheduled);
        queue.counters().add(Counter.DELAYED_MESSAGES, -1);
        if (scheduled.message == null) {
            queue.dequeue.correctSize(content.charge(scheduled.charge), scheduled.sizeBytes());
        }
        scheduled.message = null; // a page-out in progress must skip it
        return mapper.toEntry(
                content, QueueEntry.SCHEDULED, scheduled.location, scheduled.share, scheduled.expiresAtMillis);
    }

    /** Reverses {@link #take}. */
    public void putBack(QueueEntry entry) {
        ScheduledMessage scheduled = ScheduledMessage.of(entry, queue.ready.level(entry));
        entry.markRemoved();
        add(scheduled);
        queue.counters().add(Counter.DELAYED_MESSAGES, 1);
        startTimer();
        if (scheduled.message == null) {
            queue.dequeue.releaseMemory(entry.message);
        } else {
            queue.memory.adjust(-memoryBytes(scheduled)); // the entry had retained the same amount
        }
    }

    private void onRemoved(ScheduledMessage entry) {
        entry.removed = true;
        sizeBytes -= entry.sizeBytes();
        bodyBytes -= entry.bodyBytes;
        residentBytes -= entry.message == null ? 0 : entry.message.memoryBytes();
        addMemoryBytes(-memoryBytes(entry));
    }

    /** Adds recovered messages without counting them in the account; {@link #startTimer} must follow. */
    public void restore(List<ScheduledMessage> recovered) {
        recovered.sort(Comparator.comparingLong(entry -> entry.location));
        recovered.forEach(this::add);
    }

    public void startTimer() {
        ScheduledMessage first = heap == null ? null : heap.peek();
        if (first == null || first.dueAtMillis() >= timerMillis) {
            return;
        }
        stopTimer();
        long now = queue.loop().currentTimeMillis();
        long wait = Math.clamp(first.dueAtMillis() - now, 0, MAX_TIMER_MILLIS);
        timerMillis = now + wait;
        timer = queue.loop().schedule(TimeUnit.MILLISECONDS.toNanos(wait), this::enqueueDue);
    }

    private void stopTimer() {
        if (timer != null) {
            timer.cancel();
        }
        timer = null;
        timerMillis = QueueEntry.NEVER;
    }

    private void enqueueDue() {
        timer = null;
        timerMillis = QueueEntry.NEVER;
        if (queue.isFrozen()) {
            return;
        }
        release(MAX_DUE_PER_ITERATION, queue.loop().currentTimeMillis());
    }

    /** Makes messages ready before their time, so that a draining shard can move them to another one. */
    public void releaseEarly(int max) {
        release(max, Long.MAX_VALUE);
    }

    private void release(int max, long untilMillis) {
        for (int remaining = max; remaining > 0 && heap != null && !heap.isEmpty(); remaining--) {
            if (heap.peek().dueAtMillis() > untilMillis) {
                break;
            }
            ScheduledMessage entry = heap.poll();
            onRemoved(entry);
            enqueueHandler.onDue(entry);
            entry.message = null; // a page-out in progress must skip it
        }
        enqueueHandler.onBatchEnd();
        startTimer();
    }

    /** Drops all scheduled messages and returns their number. */
    public int discard(boolean queueDeleted) {
        if (heap == null) {
            return 0;
        }
        PriorityQueue<ScheduledMessage> all = heap;
        heap = null;
        pagingOut = null;
        stopTimer();
        long accountBytes = sizeBytes;
        sizeBytes = 0;
        bodyBytes = 0;
        residentBytes = 0;
        queue.account().release(queue.loop(), accountBytes, all.size());
        Iterator<ScheduledMessage> remaining = all.iterator();
        queue.journal.discardInSlices(() -> {
            if (!remaining.hasNext()) {
                return false;
            }
            ScheduledMessage entry = remaining.next();
            entry.removed = true;
            addMemoryBytes(-memoryBytes(entry));
            if (entry.charge != null) {
                entry.charge.onRemoved(queue.loop());
            }
            if (entry.message == null) {
                queue.dequeue.removeFromJournal(entry.location, entry.share, queueDeleted, null);
            } else {
                queue.memory.releaseUnretained(entry.message);
            }
            return true;
        });
        return all.size();
    }

    /** Returns the messages that a checkpoint must include. */
    public List<ScheduledMessage> journaled() {
        if (heap == null) {
            return new ArrayList<>(0);
        }
        List<ScheduledMessage> journaled = new ArrayList<>(heap.size());
        for (ScheduledMessage entry : heap) {
            if (entry.isJournaled()) {
                journaled.add(entry);
            }
        }
        return journaled;
    }

    public void findPositions(long lowest, long highest, LongPredicate candidate, LongConsumer found) {
        if (heap != null) {
            for (ScheduledMessage entry : heap) {
                long position = PagedIndex.position(entry.location);
                if (position >= Math.max(0, lowest) && position <= highest && candidate.test(position)) {
                    found.accept(position);
                }
            }
        }
    }

    public void move(long lowest, long highest, LongUnaryOperator relocation, PagedIndex.RelocationListener moved) {
        if (heap == null) {
            return;
        }
        for (ScheduledMessage entry : heap) {
            long position = PagedIndex.position(entry.location);
            if (position >= Math.max(0, lowest) && position <= highest) {
                long to = relocation.applyAsLong(position);
                if (to >= 0) {
                    entry.location += to - position;
                    moved.onMoved(position, to, entry.share);
                }
            }
        }
    }
}
