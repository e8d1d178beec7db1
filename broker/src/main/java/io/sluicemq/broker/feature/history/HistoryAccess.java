package io.sluicemq.broker.feature.history;

import io.sluicemq.api.BrokerError;
import org.jspecify.annotations.Nullable;

/** One user's permissions for the contents of histories. Call on the session's loop. */
public interface HistoryAccess {
    /** The queue need not exist any more. */
    boolean mayTraceQueue(String queue);

    /**
     * Returns whether the user could have received a message that reached no queue.
     *
     * @param shortened whether the end of the key is unknown, so that an exchange needs the permission for all keys
     */
    boolean mayTraceUnrouted(String exchange, String routingKey, boolean shortened);

    /** Like {@link #mayTraceQueue}, but logs and returns the refusal; null if there is none. */
    @Nullable
    BrokerError checkReplay(String queue);
}
