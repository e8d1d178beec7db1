package io.sluicemq.broker.resource.container;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.message.Message;
import io.sluicemq.base.resource.Holder;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The accounts of a queue that charges its messages to their publishers. No consumer drains such a queue: only a later
 * publish to the same topic releases a message. Call on the queue's loop, unless a method states otherwise.
 */
public interface PublisherCharges {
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
