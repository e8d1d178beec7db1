package io.sluicemq.protocol.amqp10;

import io.sluicemq.base.Ceiling;
import io.sluicemq.base.Loop;
import org.apache.qpid.protonj2.types.transport.DeliveryState;

/**
 * A link's claim on its name across all connections of its container. The {@link LinkRegistry} only compares and
 * forwards claims.
 *
 * @param loop the connection's event loop
 * @param mostKept the user's current limit on suspended links
 */
record LinkClaim(Key key, Loop loop, Ceiling mostKept, Holder holder) {

    /** Identifies a link between two containers (§2.6.1), scoped by user and virtual host. */
    record Key(String virtualHost, String user, String container, String name, boolean fromPeer) {}

    /** Called on the connection's event loop. */
    interface Holder {

        /** @param kept the state of the previous link, or null */
        void granted(KeptLink kept);

        /**
         * Called when another link claims the name.
         *
         * @param granted true if this claim holds the name and must release it; false if it was still waiting
         */
        void stolen(boolean granted);

        /** Called when a delivery received by the previous link reaches an outcome. */
        void outcome(KeptLink.Arrived arrived, DeliveryState outcome);
    }

    /** Compares by identity: two links with the same name have distinct claims. */
    @Override
    public boolean equals(Object other) {
        return this == other;
    }

    @Override
    public int hashCode() {
        return System.identityHashCode(this);
    }
}
