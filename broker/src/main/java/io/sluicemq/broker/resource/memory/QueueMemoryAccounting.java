package io.sluicemq.broker.resource.memory;

import io.sluicemq.api.message.ConnectionIdentity;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.session.OutputHold;
import org.jspecify.annotations.Nullable;

/** Counts the message memory that queues use, and tells them when to page. Called on the queue's loop. */
public interface QueueMemoryAccounting {

    /** Returns the bytes of ready messages that a queue may keep in memory before it pages. */
    long maxResidentBytes();

    /** Returns the same limit while {@linkplain #isLow memory is low}. */
    long maxResidentBytesWhenLow();

    /** Returns whether more than half of the message memory is in use. */
    boolean isTight();

    /** Returns whether the message memory limit is exceeded. */
    boolean isLow();

    /** Counts a message that the queue keeps in memory. */
    void retain(Message message);

    /** Drops the queue's reference to a message that it never retained. */
    void releaseUnretained(Message message);

    /** Reverses {@link #retain} and drops the queue's reference. */
    void release(Message message);

    /** Counts a change in the heap size of indexes, or of small presettled deliveries that are not yet written. */
    void adjust(long delta);

    /**
     * Accounts for a large message until it has reached a socket.
     *
     * @param client the identity of the receiving connection; null if the hold ends without its help
     * @param retained whether the queue {@linkplain #retain retains} the message meanwhile
     */
    OutputHold holdOutput(@Nullable ConnectionIdentity client, Message message, boolean retained);

}
