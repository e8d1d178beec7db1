package io.sluicemq.broker.queue.paging;

import io.sluicemq.api.message.Message;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.context.QueueJournal;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.index.PagedIndex;
import io.sluicemq.broker.queue.index.UnackedMessages;
import io.sluicemq.broker.queue.pending.QueueState;
import io.sluicemq.broker.resource.container.PageOutBudget;

/**
 * Pages out a queue's unacknowledged messages, oldest first, once they have reached their consumer's socket. It starts
 * when message memory is more than half full and the queue exceeds its share. The entry stays, with a placeholder for
 * the message, which is read again only if it is requeued or dead-lettered.
 *
 * <p>It has a job of its own, because persistent messages must be able to
 * leave memory while other page-outs wait for journal capacity.
 */
@LoopOwned
final class UnackedMessagePager {

    private final QueueState queue;
    private boolean running;
    /** Whether a deferred entry may have become pageable since the current pass started. */
    private boolean requested;
    private boolean journalFull;

    UnackedMessagePager(QueueState queue) {
        this.queue = queue;
    }

    private boolean exceedsShare() {
        return queue.isRemoved() ? queue.unacked().pageableBytes() > 0 : queue.hasExcessUnacked();
    }

    /** Starts an asynchronous pass if too much is in memory. */
    void trim() {
        if ((queue.memory().isTight() || queue.isRemoved()) && exceedsShare()) {
            requested = true;
            if (!running) {
                running = true;
                queue.jobs().execute(this::startPass);
            }
        }
    }

    private void startPass() {
        requested = false;
        continuePass(queue.unacked().deferredCount());
    }

    private void continuePass(int deferred) {
        PageOutBudget budget = new PageOutBudget(queue.jobs());
        int retries = deferred;
        while (!budget.isExhausted() && exceedsShare()) {
            boolean retry = retries > 0 && queue.unacked().deferredCount() > 0;
            retries = retry ? retries - 1 : 0;
            QueueEntry entry = retry ? queue.unacked().nextDeferred() : queue.unacked().nextUnexamined();
            if (entry == null) {
                break;
            }
            budget.spend(UnackedMessages.isPageable(entry) ? pageOut(entry) : 0);
        }
        if (budget.isExhausted()) {
            int remaining = retries;
            queue.jobs().execute(() -> continuePass(remaining));
        } else {
            running = false;
            if (requested) {
                trim();
            }
        }
    }

    /** Pages out or defers an entry; returns the bytes written. */
    private int pageOut(QueueEntry entry) {
        // The messages of a deleted queue are never read again.
        boolean needsRecord = !entry.hasRecord() && !queue.isRemoved();
        if (!entry.isSent() || needsRecord && !write(entry)) {
            queue.unacked().defer(entry);
            return 0;
        }
        Message message = entry.queuedMessage();
        queue.unacked().dropContent(entry);
        queue.counters().addPagedOut(message.memoryBytes());
        queue.memory().adjust(Message.OVERHEAD_BYTES);
        queue.memory().release(message);
        return needsRecord ? entry.portion() : 0;
    }

    private boolean write(QueueEntry entry) {
        if (journalFull) {
            return false;
        }
        long position = queue.journal().writeTransient(entry.queuedMessage());
        if (position >= 0) {
            entry.setRecord(position + PagedIndex.TRANSIENT, queue.journal().lastRecordBytes());
        } else if (position == QueueJournal.JOURNAL_FULL) {
            journalFull = true;
            queue.journal().whenWritable(this::onJournalWritable);
        }
        return position >= 0;
    }

    private void onJournalWritable() {
        journalFull = false;
        trim();
    }
}
