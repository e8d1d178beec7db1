package io.sluicemq.broker.host;

import io.sluicemq.broker.eventloop.QueueProxy;

/** Observes a virtual host's topology, on the host's home loop. It must not change the topology from a callback. */
public interface TopologyListener {

    default void onQueueAdded(QueueProxy queue) {}

    default void onQueueRemoved(QueueProxy queue) {}

    default void onExchangeChanged(String name, boolean exists) {}

    /** A new routing table was published. */
    default void onRoutesChanged() {}
}
