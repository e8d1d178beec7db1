package io.sluicemq.broker.queue;

import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.context.QueueJournal;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.index.PagedIndex;
import io.sluicemq.broker.resource.container.PageOutBudget;
import java.util.ArrayDeque;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Writes a paged record for each of a queue's messages that has none. A resident message stays in memory. */
@LoopOwned
final class TransientMessageWriter {

    private final QueueCoordinator queue;
    private final CompletableFuture<Boolean> result = new CompletableFuture<>();
    private final ArrayDeque<QueueEntry> unwritten = new ArrayDeque<>(0);
    private Loop.@Nullable Timer timeout;

    private TransientMessageWriter(QueueCoordinator queue) {
        this.queue = queue;
    }

    /** See {@link QueuePersistence#writeTransient}. */
    static CompletableFuture<Boolean> start(QueueCoordinator queue, long deadlineNanos) {
        TransientMessageWriter writer = new TransientMessageWriter(queue);
        queue.journaled().forEachEntry(entry -> {
            if (!entry.hasRecord() && !entry.isUnsettledCopy()) {
                writer.unwritten.add(entry);
            }
        });
        writer.step();
        if (!writer.result.isDone()) {
            writer.timeout = queue.loop().schedule(deadlineNanos - queue.loop().nanoTime(), () -> writer.finish(false));
        }
        return writer.result;
    }

    private void step() {
        if (result.isDone()) {
            return;
        }
        PageOutBudget budget = new PageOutBudget(queue.jobs());
        if (queue.isRemoved() || writeRecords(budget)) {
            finish(true);
        } else if (!budget.isJournalFull()) {
            queue.jobs().execute(this::step);
        } else if (queue.facade().disk().isLimited()) {
            finish(false); // no event follows if the queue has used its share of the disk
        } else {
            queue.journal().whenWritable(this::step);
        }
    }

    private boolean writeRecords(PageOutBudget budget) {
        while (!unwritten.isEmpty() && !budget.isExhausted()) {
            QueueEntry entry = unwritten.getFirst();
            if (!entry.hasRecord() && isHeld(entry)) {
                long position = queue.journal().writeTransientNow(entry.queuedMessage());
                if (position == QueueJournal.JOURNAL_FULL) {
                    budget.onJournalFull();
                    return false;
                } else if (position >= 0) {
                    entry.setRecord(position + PagedIndex.TRANSIENT, queue.journal().lastRecordBytes());
                    budget.spend(entry.portion());
                }
            }
            unwritten.removeFirst();
        }
        return unwritten.isEmpty() && queue.pager().pageOutAllPinned(budget) && queue.scheduled().pageOutAll(budget);
    }

    /** A client may have removed the entry since the start, and paging may have replaced it. */
    private boolean isHeld(QueueEntry entry) {
        return entry.isReady()
                ? entry.equals(queue.ready().find(queue.ready().level(entry), entry.sequence()))
                : queue.unacked().contains(entry);
    }

    private void finish(boolean complete) {
        if (timeout != null) {
            timeout.cancel();
        }
        unwritten.clear();
        result.complete(complete);
    }
}
