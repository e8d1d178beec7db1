package io.sluicemq.broker.eventloop;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.message.HistoryId;
import io.sluicemq.api.message.Message;
import io.sluicemq.broker.journal.BrokerJournal;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.queue.entry.MessageObserver;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The part of a {@link MessageObserver} that follows a virtual host's messages on the producer's loop, from their routing
 * until their queues have them. It may give a message a {@link HistoryId}, by which the later calls name the message even
 * if it is paged out. Each loop has its own observer, and nothing waits for it.
 */
public interface PublishObserver {
    PublishObserver NONE = new PublishObserver() {};

    /** Returns whether {@link #onRouted} is worth its arguments. */
    default boolean isObserving() {
        return false;
    }

    /**
     * @param sender describes the connection
     * @param byOperator whether an admin operation sends the message
     * @param whyNowhere explains an empty route
     */
    default void onRouted(Message message, QueueProxy[] targets, String sender, boolean byOperator,
            Supplier<String> whyNowhere) {}

    /** Like {@link #onRouted}, for a dead letter or a deferred message that had this ID in its source. */
    default void onDeadLettered(Queue source, @Nullable HistoryId id, Message deadLetter, QueueProxy[] targets) {}

    /** Called when admission control has rejected a message. */
    default void onRefused(@Nullable HistoryId id, BrokerError error) {}

    /** Called when a routed message enters none of its queues for another reason. */
    default void onDiscarded(@Nullable HistoryId id, String reason) {}

    /** Called with the route before and after the drop policy has removed the full queues. */
    default void onDropped(@Nullable HistoryId id, QueueProxy[] routed, QueueProxy[] remaining) {}

    /** Called when a change of the routes has given a waiting message other queues. */
    default void onRoutedAgain(@Nullable HistoryId id, QueueProxy[] before, QueueProxy[] after) {}

    /**
     * Returns the tap of a message for this many queues, or null. A tap is a queue of the observer that shares the
     * message's journal record. It needs no admission, so it is not in the route.
     */
    default @Nullable QueueProxy tapFor(Message message, int queues) {
        return null;
    }

    /**
     * Called before the queues receive a message, to add it to the result of {@link #tapFor}. A transaction itself adds
     * the messages that have a record, when it commits.
     *
     * @param position of a record that names the tap, or {@link BrokerJournal#NONE} if no queue needs a record
     */
    default void onStored(@Nullable QueueProxy tap, Message message, long position, int portion) {}

    /** Writes what the observer has buffered. Called when the journal has capacity again, and when the host closes. */
    default void flush() {}
}
