package io.sluicemq.protocol.amqp10.terminus;

import io.sluicemq.api.consumer.ConsumerSpec;
import io.sluicemq.api.message.MessageFilter;
import java.util.Map;
import org.apache.qpid.protonj2.types.messaging.Source;
import org.jspecify.annotations.Nullable;

/**
 * The queue and consumer settings that a link's source resolves to.
 *
 * @param response the source for the attach response
 * @param browses whether the link receives copies and leaves the messages in the queue
 * @param noLocal whether to skip this connection's messages; false for subscriptions, whose queue filters them
 * @param exclusive whether the link must be the only consumer
 * @param filter the selector, or null; null for subscriptions, whose queue applies it
 * @param dynamic the reference to a dynamic node of this connection, or null
 * @param arguments the consumer's arguments, which select the part of a stream
 */
public record ResolvedSource(
        String linkName,
        String queue,
        Source response,
        boolean browses,
        boolean noLocal,
        boolean exclusive,
        @Nullable MessageFilter filter,
        QueueLifetime lifetime,
        TemporaryDestination.@Nullable LinkRef dynamic, Map<String, @Nullable Object> arguments) {

    /** Determines whether the queue is deleted when the link ends. */
    public enum QueueLifetime {
        /** An ordinary queue, unaffected by the link. */
        INDEPENDENT,
        /** A subscription private to its connection, deleted according to the expiry policy. */
        PRIVATE,
        /** A subscription resumable by link name, deleted on close or after its timeout. */
        NAMED,
        /** A durable subscription, deleted when the client closes the link. */
        DURABLE,
        /** A shared durable subscription, deleted when a client closes its last link. */
        SHARED,
        /** A shared non-durable subscription, deleted when its last link ends. */
        SHARED_VOLATILE,
        /** A durable subscription that was only looked up. Closing the link unsubscribes it. */
        LOOKED_UP
    }

    /** Returns whether a detached link may leave state that must be cleaned up when the session ends. */
    public boolean endsWithSession() {
        return lifetime == QueueLifetime.PRIVATE || dynamic != null;
    }

    /** Returns the specification of a credit-limited consumer. {@code settled} selects pre-settled delivery. */
    public ConsumerSpec consumer(boolean settled, int priority) {
        return new ConsumerSpec(
                queue, linkName, settled || browses, exclusive, noLocal, 0, ConsumerSpec.CreditMode.LIMIT, priority,
                browses,
                filter, arguments);
    }
}
