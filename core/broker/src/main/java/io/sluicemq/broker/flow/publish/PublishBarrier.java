package io.sluicemq.broker.flow.publish;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.producer.BlockedReason;
import org.jspecify.annotations.Nullable;

/** Keeps a session's publishes behind messages that the session itself did not send. Owned by the session's loop. */
public interface PublishBarrier {
    /** Returns null if the message may proceed. Otherwise the barrier later calls {@code AdmissionController.retryBlocked}. */
    @Nullable
    BlockedReason block(Message message);

    /** The session has no more publishes. */
    void close();
}
