package io.sluicemq.broker.queue;

import io.sluicemq.api.Completion;
import io.sluicemq.api.DeadLetterEvent;
import io.sluicemq.api.Message;
import java.io.IOException;

/** The services that a queue needs from the broker. Called on the queue's loop. */
public interface QueueEffects {

    /**
     * Republishes a message to the dead-letter exchange, and only then records its removal from the queue.
     *
     * @param position the original's journal position; negative if it has none
     * @param completion has one obligation met when the move is durable; may be null
     */
    void deadLetter(
            Queue queue, Message message, DeadLetterEvent.Reason reason, long position, int share,
            Completion completion);

    /** Returns whether dead letters are waiting for capacity, so that deferrable ones should not be created. */
    boolean hasBlockedDeadLetters(Queue queue);

    /** Returns the number of dead letters waiting for capacity. */
    int blockedDeadLetters(Queue queue);

    /**
     * Releases blocked dead letters from the queue's account to free {@code bytes}: only a few, plus any above a
     * lowered limit. This breaks the deadlock of full queues that dead-letter in a cycle. Returns whether any was.
     */
    boolean releaseDeadLetterCapacity(Queue queue, long bytes);

    /** Called on the completion's loop when a client awaits the result of a settlement. */
    void onSettling(Completion completion);

    /** Records a removal. {@code completion}, if not null, has one obligation met when the removal is durable. */
    void recordRemoval(Queue queue, long position, int share, Completion completion);

    /** Like {@link #recordRemoval}, for a removal already covered by a commit or queue deletion record. */
    void releaseRecord(long position, int share, Completion completion);

    /** Removes all messages in the index. */
    void discard(Queue queue, PagedIndex messages, boolean queueDeleted);

    /** Schedules a record of the position up to which messages may have been delivered. */
    void recordDelivered(Queue queue);

    void recordFailedDelivery(Queue queue, long position, int count);

    /** The journal is temporarily full; page-out is retried when it has capacity. */
    long JOURNAL_FULL = -1;

    /** The message can never fit into the journal. */
    long TOO_LARGE = -2;

    /** Writes a transient message for paging; returns its position, {@link #JOURNAL_FULL} or {@link #TOO_LARGE}. */
    long writeTransient(Queue queue, Message message);

    /** Returns the size of the record that {@link #writeTransient} wrote last. */
    int lastRecordBytes();

    /** Releases a transient record whose message was paged in or removed. */
    void releaseTransient(long position, int share);

    /** Schedules an asynchronous page-out of the queue. */
    void requestPageOut(Queue queue);

    /** Reads messages asynchronously; the callback runs on the queue's loop. */
    void read(long[] positions, int count, MessageReadCallback callback);

    /** Receives messages in the requested order. */
    interface MessageReadCallback {

        void onMessage(Message message);

        /** Reports how many messages were read; {@code failure} is why the next was not, or null. */
        void onComplete(int messages, IOException failure);
    }

    /** Returns the bytes of ready messages that a queue may keep in memory before it pages. */
    long maxResidentBytes();

    /** Returns the same limit while {@linkplain #isMemoryLow memory is low}. */
    long lowMemoryResidentBytes();

    /** Returns whether more than half of the message memory is in use. */
    boolean isMemoryTight();

    /** Returns whether the message memory limit is exceeded. */
    boolean isMemoryLow();

    /** Counts a change in the heap size of the queue's indexes. */
    void addIndexBytes(long delta);

    /** Removes a deleted queue from the topology. */
    void onRemoved(Queue queue);

    /** Counts a message that the queue keeps in memory. */
    void retain(Message message);

    /** Drops the queue's reference to a message that it never retained. */
    void releaseUnretained(Message message);

    /** Reverses {@link #retain} and drops the queue's reference. */
    void release(Message message);

    /** Updates the bytes of one consumer's presettled deliveries that have not reached its socket. */
    void updateInFlight(long bytesBefore, long bytesNow);

    void onDelivered(boolean redelivered);

    default void onAcknowledged() {}

    /** Counts a message that was dropped instead of dead-lettered. */
    void onDropped(DeadLetterEvent.Reason reason);

    /** Counts a new message dropped by the address-full policy. */
    void onDroppedByPolicy();

    /** Counts an old message dropped by the ring policy. */
    void onDroppedOldest();

    void onPagedOut(long bytes);

    /** Adds signed changes to the gauges. */
    void addCounts(int consumers, int ready, int unsettled);

    /** Reports that a consumer or offline subscription has become slow, and the action taken. */
    void onSlow(SlowConsumerEvent consumer, SlowConsumerEvent.Action action);

    void onSlowEnded(SlowConsumerEvent consumer, SlowConsumerEvent.EndReason end);

    /** Reports drops in the last {@code sinceMillis}; the shortfall is the extra capacity needed to avoid them. */
    void onRingDrops(Queue queue, long messages, long bytes, long sinceMillis, long shortfallMessages,
            long shortfallBytes);

    void addScheduled(int delta);
}
