package io.sluicemq.broker.queue.context;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Callback;
import io.sluicemq.api.message.Message;
import io.sluicemq.api.session.RetainedMessages;
import io.sluicemq.base.resource.Holder;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The operations of the queue of retained messages. Call on its loop, unless a method states otherwise. */
public interface RetainedTopics {
    /** The queues that share a message. */
    interface Recipients {
        /** Forgets the queues, because a retained message would keep them on the heap after their deletion. */
        Stream<String> takeQueueNames();
    }

    /** The unread part of a {@link RetainedMessages.Snapshot}. */
    interface Cursor {
        /**
         * Call when the end of the subscriber's backlog is known. The snapshot omits the topics that have changed
         * meanwhile, because an earlier subscription may deliver their newer messages ahead of it.
         */
        void start();

        void read(Callback<RetainedMessages.Batch> callback);

        /** May be called repeatedly. */
        void close();
    }

    /** Opens a snapshot for the queue of a subscriber, once the recovered messages are indexed. */
    void open(String subscriber, String bindingKey, String from, Consumer<Cursor> callback);

    /** Returns why a message cannot be retained, or null. May be called on any loop. */
    @Nullable
    BrokerError checkCapacity(Message message);

    /**
     * Returns whether a copy of a message may exceed the limit of the virtual host, because the message releases an
     * earlier one. Otherwise no client could change or delete the values that fill it. May be called on any loop.
     */
    boolean mayExceedLimit(String topic, Message message, boolean liveCopy);

    /** Returns false until the recovered messages have been read. */
    boolean isIndexed();

    /** Returns the size of the messages that each user has retained, by this queue's address below that user. */
    Map<Holder, Long> bytesByHolder();

    /** Sets the users who have reached their share of the disk, and returns whether they have changed. */
    boolean limitUsers(Set<String> users);

    /** Returns whether a user's retained messages must wait for disk space. May be called on any loop. */
    boolean limits(String user);
}
