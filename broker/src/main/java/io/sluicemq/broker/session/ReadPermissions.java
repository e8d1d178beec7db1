package io.sluicemq.broker.session;

import io.sluicemq.api.BrokerError;
import org.jspecify.annotations.Nullable;

/** One user's permissions for messages that are no longer in a queue, or never were. Call on the session's loop. */
public interface ReadPermissions {
    /** The queue need not exist any more. */
    boolean mayReadPast(String queue);

    /**
     * Returns whether the user could have received a message that reached no queue.
     *
     * @param shortened whether the end of the key is unknown, so that an exchange needs the permission for all keys
     */
    boolean mayReadUnrouted(String exchange, String routingKey, boolean shortened);

    /** Like {@link #mayReadPast}, but logs and returns the refusal; null if there is none. */
    @Nullable
    BrokerError checkReadPast(String queue);
}
