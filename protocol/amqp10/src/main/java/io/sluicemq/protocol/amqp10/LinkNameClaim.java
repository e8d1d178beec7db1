package io.sluicemq.protocol.amqp10;

import io.sluicemq.base.Loop;
import io.sluicemq.base.MutableLimit;
import org.apache.qpid.protonj2.types.transport.DeliveryState;
import org.jspecify.annotations.Nullable;

/**
 * A link's claim on its name across all connections of its container. The {@link ResumableLinkRegistry} only compares and
 * forwards claims.
 *
 * @param loop the connection's event loop
 * @param maxSuspended the user's current limit on suspended links
 */
record LinkNameClaim(Key key, Loop loop, MutableLimit maxSuspended, Listener listener) {

    /** Identifies a link between two containers (§2.6.1), scoped by user and virtual host. */
    record Key(String virtualHost, String user, String container, String name, boolean fromPeer) {}

    /** Called on the connection's event loop. */
    interface Listener {

        /** @param state the state of the previous link, or null */
        void onGranted(@Nullable SuspendedLinkState state);

        /**
         * Called when another link claims the name.
         *
         * @param granted true if this claim holds the name and must release it; false if it was still waiting
         */
        void onStolen(boolean granted);

        /** A delivery sent by a previous link exceeded the consumer timeout. */
        void onSuspendedAckTimeout(String reason);

        /** Called when a delivery received by the previous link reaches an outcome. */
        void onSuspendedOutcome(SuspendedLinkState.Incoming delivery, DeliveryState outcome);
    }
}
