package io.sluicemq.api.producer;

/**
 * The outcome of routing: the target queues, or a {@link PublishRefusal}. A result is a constant or the cached route
 * itself, so returning one allocates nothing.
 */
public interface PublishResult {

    PublishResult UNROUTABLE = () -> 0;

    /** The result for a direct reply, whose address counts as one queue. */
    PublishResult DIRECT_REPLY = () -> 1;

    /** The result for a management request, which the broker serves instead of storing it. */
    PublishResult REQUEST = () -> 1;

    /** Returns the number of matching queues, which is 0 for a refusal. */
    int queueCount();

    /** Returns whether the message reaches a queue other than that of the retained messages. */
    default boolean hasRecipients() {
        return queueCount() > 0;
    }

    /** Returns whether the publish was allowed but matched no queue. */
    default boolean isUnroutable() {
        return queueCount() == 0;
    }
}
