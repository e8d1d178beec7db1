package io.sluicemq.protocol.amqp10;

import io.sluicemq.base.KeyOrder;
import io.sluicemq.base.Loop;

/**
 * A link's claim on its name across all connections of its container. The {@link LinkNameRegistry} only compares and
 * forwards claims.
 *
 * @param loop the connection's event loop
 */
record LinkNameClaim(Key key, Loop loop, Listener listener) {

    /** Identifies a link between two containers (§2.6.1), scoped by user and virtual host. */
    record Key(String virtualHost, String user, String container, String name, boolean fromPeer)
            implements Comparable<Key> {
        @Override
        public int compareTo(Key other) {
            return KeyOrder.compareComponents(this, other);
        }
    }

    /** Called on the connection's event loop. */
    interface Listener {

        void onGranted();

        /**
         * Called when another link claims the name.
         *
         * @param granted true if this claim holds the name and must release it; false if it was still waiting
         */
        void onStolen(boolean granted);
    }
}
