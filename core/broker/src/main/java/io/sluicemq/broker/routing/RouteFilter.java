package io.sluicemq.broker.routing;

import io.sluicemq.api.message.Message;
import io.sluicemq.api.message.MessageFilter;
import org.jspecify.annotations.Nullable;

/** The filter that a feature gives its own queues in place of a selector. It is called on any loop. */
public interface RouteFilter extends MessageFilter {
    /** Returns whether the queue needs no copy of a message that the queue with the other filter receives. */
    boolean isCoveredBy(@Nullable MessageFilter other);

    /** The message's route includes the queue. No queue holds the message yet, so the filter may annotate it. */
    void onRouted(Message message);
}
