package io.sluicemq.broker.queue;

import io.sluicemq.api.Completion;
import io.sluicemq.api.Death;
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
            Queue queue, Message message, Death.Reason reason, long position, int share, Completion completion);

    /** Returns whether dead letters are waiting for capacity, so that deferrable ones should not be created. */
    boolean deadLettersWait(Queue queue);

    /** Returns the number of dead letters waiting for capacity. */
    int lettersWaiting(Queue queue);

    /**
     * Releases blocked dead letters from the queue's account to free {@code bytes}: only a few, plus any above a
     * lowered limit. This breaks the deadlock of full queues that dead-letter in a cycle. Returns whether any was.
     */
    boolean lettersLetGo(Queue queue, long bytes);

    /** Called on the completion's loop when a client awaits the result of a settlement. */
    void settling(Completion completion);


    /** Records a removal. {@code completion}, if not null, has one obligation met when the removal is durable. */
    void unlog(Queue queue, long position, int share, Completion completion);

    /** Like {@link #unlog}, for a removal already covered by a commit or queue deletion record. */
    void unlogged(long position, int share, Completion completion);

    /** Removes all messages in the index. */
    void discard(Queue queue, Backlog messages, boolean queueIsGone);

    /** Schedules a record of the position up to which messages may have been delivered. */
    void deliveredFirst(Queue queue);

    void deliveryFailed(Queue queue, long position, int count);

    /** The journal is temporarily full; page-out is retried when it has capacity. */
    long NO_ROOM = -1;

    /** The message can never fit into the journal. */
    long TOO_LONG = -2;

    /** Writes a transient message for paging; returns its position, {@link #NO_ROOM} or {@link #TOO_LONG}. */
    long page(Queue queue, Message message);

    /** Returns the size of the record that {@link #page} wrote last. */
    int pagedBytes();

    /** Releases a transient record whose message was paged in or removed. */
    void unpage(long position, int share);

    /** Schedules an asynchronous page-out of the queue. */
    void shrink(Queue queue);

    /** Reads messages asynchronously; the callback runs on the queue's loop. */
    void read(long[] positions, int count, Loaded batch);

    /** Receives messages in the requested order. */
    interface Loaded {

        void message(Message message);

        /** Reports how many messages were read; {@code failure} is why the next was not, or null. */
        void done(int messages, IOException failure);
    }

    /** Returns the bytes of ready messages that a queue may keep in memory before it pages. */
    long residentBytes();

    /** Returns the same limit while {@linkplain #memoryLow memory is low}. */
    long keptBytes();

    /** Returns whether more than half of the message memory is in use. */
    boolean memoryTight();

    /** Returns whether the message memory limit is exceeded. */
    boolean memoryLow();

    /** Counts a change in the heap size of the queue's indexes. */
    void indexBytes(long difference);


    /** Removes a deleted queue from the topology. */
    void removed(Queue queue);

    /** Counts a message that the queue keeps in memory. */
    void stored(Message message);

    /** Drops the queue's reference to a message that it never retained. */
    void notStored(Message message);

    /** Reverses {@link #stored} and drops the queue's reference. */
    void released(Message message);

    /** Updates the bytes of one consumer's presettled deliveries that have not reached its socket. */
    void underWay(long bytesBefore, long bytesNow);

    void delivered(boolean again);

    default void acknowledged() {}

    /** Counts a message that was dropped instead of dead-lettered. */
    void dropped(Death.Reason reason);

    /** Counts a new message dropped by the address-full policy. */
    void droppedByPolicy();

    /** Counts an old message dropped by the ring policy. */
    void droppedOldest();

    void pagedOut(long bytes);

    /** Adds signed changes to the gauges. */
    void changed(int consumers, int ready, int unsettled);

    /** Reports that a consumer or offline subscription has become slow, and the action taken. */
    void slow(SlowConsumer consumer, SlowConsumer.Action action);

    void slowEnded(SlowConsumer consumer, SlowConsumer.End end);

    /** Reports drops in the last {@code sinceMillis}; the shortfall is the extra capacity needed to avoid them. */
    void cycled(Queue queue, long messages, long bytes, long sinceMillis, long lackedMessages, long lackedBytes);

    void delayed(int difference);
}
