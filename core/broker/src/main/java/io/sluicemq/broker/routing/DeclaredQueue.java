package io.sluicemq.broker.routing;

import io.sluicemq.api.topology.TopologyOperations.QueueSpec;

/** A queue handle that has a declaration, from which a {@link RoutingTable} learns the queue's {@link Address}. */
public interface DeclaredQueue {

    QueueSpec spec();
}
