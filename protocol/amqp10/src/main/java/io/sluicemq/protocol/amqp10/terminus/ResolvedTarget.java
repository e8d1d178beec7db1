package io.sluicemq.protocol.amqp10.terminus;

import io.sluicemq.api.topology.PublishDestination;
import io.sluicemq.api.topology.Route;
import org.apache.qpid.protonj2.types.messaging.Target;
import org.jspecify.annotations.Nullable;

/** The destination that a producer link's target resolves to. */
public sealed interface ResolvedTarget permits ResolvedTarget.Fixed, AnonymousRelay {

    /** Returns the target for the attach response. */
    Target response();

    /** Returns whether a detached link may leave state that must be cleaned up when the session ends. */
    default boolean endsWithSession() {
        return this instanceof Fixed fixed && fixed.dynamic() != null;
    }

    /** A single queue, topic or exchange. {@code dynamic} is null unless it is a dynamic node of this connection. */
    record Fixed(Target response, Route route, TemporaryDestination.@Nullable LinkRef dynamic)
            implements ResolvedTarget {

        /** Returns where the next message goes. */
        public PublishDestination destination() {
            return route.current();
        }
    }
}
