package io.sluicemq.broker.queue.dispatch;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.message.RejectionDetails;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.base.TouchedEntries;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.entry.UnackedAllowance;
import io.sluicemq.broker.queue.index.UnackedMessages;
import io.sluicemq.broker.queue.pending.QueueState;
import java.util.List;
import java.util.PriorityQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Holds a queue's failed messages until their redelivery delay ends or they expire, then requeues them at their
 * original positions.
 *
 * <p>A delayed entry has no consumer but stays in {@link UnackedMessages}, so that paging, checkpoints and compaction
 * treat it like any unacknowledged message. An {@link UnackedAllowance} bounds the memory that paging cannot free.
 */
@LoopOwned
public final class RedeliveryScheduler {

    /** The heap size of a {@link DelayedEntry} and its slot. */
    private static final int ENTRY_BYTES = 40;

    private record DelayedEntry(QueueEntry entry, long failedAtNanos, long dueNanos)
            implements Comparable<DelayedEntry> {

        @Override
        public int compareTo(DelayedEntry other) {
            int order = Long.signum(dueNanos - other.dueNanos);
            return order != 0 ? order : Long.compare(entry.sequence(), other.entry.sequence());
        }
    }

    private final QueueState queue;
    private final Consumer<QueueEntry> requeue;
    /** Null while no message is delayed. */
    private @Nullable PriorityQueue<DelayedEntry> heap;
    /** Null until first needed. */
    private @Nullable UnackedAllowance allowance;

    private Loop.@Nullable Timer timer;
    private long sizeBytes;

    RedeliveryScheduler(QueueState queue, Consumer<QueueEntry> requeue) {
        this.queue = queue;
        this.requeue = requeue;
    }

    public int size() {
        return heap == null ? 0 : heap.size();
    }

    public long sizeBytes() {
        return sizeBytes;
    }

    /** Returns whether the delayed messages have used their share of memory, so that dispatch must pause. */
    public boolean isFull() {
        return allowance != null && allowance.isExhausted();
    }

    /** Starts the delay of a settled entry. */
    void add(QueueEntry entry) {
        if (allowance == null) {
            allowance =
                    queue.services().newAllowance(queue.holder(),
                            () -> queue.jobs().execute(queue::onRedeliveriesChanged));
        }
        if (heap == null) {
            heap = new PriorityQueue<>();
        }
        entry.markDelayed();
        queue.unacked().add(entry);
        queue.groups().onDelayed(entry);
        allowance.add(UnackedAllowance.entryBytes(entry.queuedMessage()));
        sizeBytes += entry.queuedMessage().sizeBytes();
        queue.counters().add(Counter.DELAYED_MESSAGES, 1);
        insert(entry, queue.loop().nanoTime());
        if (heap.peek().entry == entry) {
            restartTimer();
        }
        queue.memory().adjust(ENTRY_BYTES);
    }

    private void insert(QueueEntry entry, long failedAtNanos) {
        TouchedEntries.add(1);
        long now = queue.loop().nanoTime();
        long delayMillis = entry.rejection().redeliveryDelayMillis();
        if (delayMillis == RejectionDetails.DEFAULT_DELAY) {
            delayMillis = queue.options().redelivery().delayMillis(entry.deliveryCount());
        }
        long waitNanos = TimeUnit.MILLISECONDS.toNanos(delayMillis) - (now - failedAtNanos);
        if (entry.steadyExpiryMillis() != QueueEntry.NEVER) {
            // The extra millisecond covers rounding, so that the message has expired when it is requeued.
            long ttlMillis = Math.max(0, entry.steadyExpiryMillis() - queue.clock().millis()) + 1;
            waitNanos = Math.min(waitNanos, TimeUnit.MILLISECONDS.toNanos(ttlMillis));
        }
        requireNonNull(heap).add(new DelayedEntry(entry, failedAtNanos, now + waitNanos));
    }

    /** Applies the queue's current back-off to the messages that are already delayed, except at a consumer's request. */
    public void reschedule() {
        if (heap != null) {
            List<DelayedEntry> all = List.copyOf(heap);
            heap.clear();
            all.forEach(each -> insert(each.entry, each.failedAtNanos));
            restartTimer();
        }
    }

    /** Ends all delays without dispatching. */
    public void requeueAll() {
        while (heap != null) {
            requeueFirst();
        }
        restartTimer();
    }

    /** Like {@link #requeueAll}, and then runs {@code done}. */
    public void requeueAllInJob(Runnable done) {
        queue.jobs().submit(() -> {
            if (heap != null) {
                requeueFirst();
                return true;
            }
            restartTimer();
            done.run();
            return false;
        });
    }

    private void restartTimer() {
        if (timer != null) {
            timer.cancel();
        }
        timer = heap == null ? null : queue.jobs().schedule(Math.max(0, nanosUntilDue()), this::requeueDue);
    }

    private long nanosUntilDue() {
        return requireNonNull(heap).peek().dueNanos - queue.loop().nanoTime();
    }

    private void requeueDue() {
        timer = null;
        while (heap != null && nanosUntilDue() <= 0 && queue.jobs().hasTimeFor(1)) {
            requeueFirst();
        }
        restartTimer();
        queue.onRedeliveriesChanged();
    }

    /** Ends one delay without dispatching; returns false if the entry is not delayed. */
    public boolean requeueNow(QueueEntry entry) {
        if (heap == null || !heap.removeIf(each -> each.entry == entry)) {
            return false;
        }
        endDelay(entry);
        restartTimer();
        queue.jobs().execute(queue::onRedeliveriesChanged);
        return true;
    }

    private void requeueFirst() {
        endDelay(requireNonNull(heap).remove().entry);
    }

    private void endDelay(QueueEntry entry) {
        if (requireNonNull(heap).isEmpty()) {
            heap = null;
        }
        String group = entry.group();
        queue.unacked().remove(entry);
        requireNonNull(allowance).remove(UnackedAllowance.entryBytes(entry.queuedMessage()));
        sizeBytes -= entry.queuedMessage().sizeBytes();
        queue.counters().add(Counter.DELAYED_MESSAGES, -1);
        requeue.accept(entry);
        queue.groups().onDelayEnded(group);
        queue.memory().adjust(-ENTRY_BYTES);
    }
}
