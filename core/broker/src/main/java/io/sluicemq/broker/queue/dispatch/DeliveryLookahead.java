package io.sluicemq.broker.queue.dispatch;

import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.queue.entry.QueueEntry;
import io.sluicemq.broker.queue.pending.QueueState;
import java.util.concurrent.TimeUnit;

/**
 * Records deliveries from a replicated backlog in advance, so that they need not wait for a commit (decision 0500).
 * Otherwise a consumer receives one window per commit, and never catches up with a producer that has the same window.
 *
 * <p>A failover marks the recorded messages as redelivered, even if they were not sent. The record therefore runs ahead
 * only while consumers spend much of their time waiting for commits. A cycle lasts from one commit request to the next.
 */
@LoopOwned
final class DeliveryLookahead {

    /** A cycle with fewer deliveries records none in advance. */
    static final int MIN_DELIVERIES = 32;

    /** A record takes one cycle to commit and serves the next one. The third lets consumers gain on producers. */
    static final int CYCLES_AHEAD = 3;

    /** Limits the extrapolation if records of other queues, or a gap, lie between the delivered messages. */
    private static final int MAX_SPREAD = 16;

    /** Stops a leader that is cut off from sending messages that its successor delivers too. */
    static final long VALID_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

    private final QueueState queue;
    private final Runnable beginCycle = this::beginCycle;

    private int deliveries;
    private long deliveredBytes;
    private long position;
    private long positionAtCycleStart = QueueEntry.NOT_JOURNALED;
    private boolean committing;
    /** A cycle that begins later follows a pause of the consumers that was long compared with a commit. */
    private long continuedUntilNanos;

    /** The committed record covers the messages up to this position that were in the queue when it was written. */
    private long recordedPosition = QueueEntry.NOT_JOURNALED;

    private long[] recordedSequences = {};
    private long recordedNanos;

    DeliveryLookahead(QueueState queue) {
        this.queue = queue;
    }

    /** Counts the delivery of a journaled message that must be acknowledged; returns whether its record is committed. */
    boolean onDelivered(QueueEntry entry) {
        if (queue.ready().size() > 0) {
            deliveries++;
            deliveredBytes += entry.portion();
            position = entry.position();
            if (!committing) {
                committing = true;
                queue.loop().atIterationEnd(beginCycle);
            }
        }
        // A message that was enqueued later can have an earlier position, and a transaction that is not committed yet.
        // A requeued message waits for the record of its failure.
        return entry.position() <= recordedPosition
                && entry.precedes(recordedSequences[queue.ready().level(entry)])
                && !entry.acquiredBefore()
                && queue.loop().nanoTime() - recordedNanos < VALID_NANOS;
    }

    private void beginCycle() {
        long startNanos = queue.loop().nanoTime();
        long distance = Math.min(position - positionAtCycleStart, MAX_SPREAD * deliveredBytes);
        boolean limitedByCommits = positionAtCycleStart != QueueEntry.NOT_JOURNALED && distance > 0
                && deliveries >= MIN_DELIVERIES && startNanos - continuedUntilNanos <= 0;
        positionAtCycleStart = position;
        deliveries = 0;
        deliveredBytes = 0;
        if (!limitedByCommits || queue.isRemoved() || queue.ready().size() == 0) {
            queue.journal().whenDurable(() -> onCommitted(startNanos));
            return;
        }
        // The record stores a multiple of 8, like every position.
        long upTo = Math.min(position + CYCLES_AHEAD * distance, queue.journal().end() - 1) & -Long.BYTES;
        long[] sequences = queue.ready().nextSequences();
        if (queue.journaled().onDelivered(upTo)) {
            queue.journal().recordDelivered();
        }
        queue.journal().whenDurable(() -> {
            recordedPosition = upTo;
            recordedSequences = sequences;
            recordedNanos = startNanos;
            onCommitted(startNanos);
        });
    }

    private void onCommitted(long startNanos) {
        long now = queue.loop().nanoTime();
        continuedUntilNanos = now + 2 * (now - startNanos);
        committing = false;
    }
}
