package io.sluicemq.api.producer;

import java.util.function.Consumer;

/**
 * The result of a publish whose selectors are still being evaluated. The message is accepted, and counts as routed to
 * one queue until the result is known. The session yields meanwhile, and its later publishes keep their order.
 */
public interface PendingPublishResult extends PublishResult {

    /** The final result if the session has closed first, which drops the message and fails its completion. */
    PublishResult CANCELLED = () -> 1;

    /**
     * Passes the final result, which is never a refusal, to a callback on the session's loop. Callbacks run in the order
     * of their registration, and may read the message's body.
     */
    void whenKnown(Consumer<PublishResult> callback);

    @Override
    default int queueCount() {
        return 1;
    }
}
