package io.sluicemq.broker.vhost;

import io.sluicemq.api.Completion;
import io.sluicemq.api.topology.RoutingType;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.routing.Binding;
import io.sluicemq.broker.routing.RoutingTable;
import java.util.Set;

/** Observes a virtual host's topology, on the host's home loop. It must not change the topology from a callback. */
public interface TopologyListener {

    default void onQueueAdded(QueueProxy queue) {}

    default void onQueueRemoved(QueueProxy queue) {}

    default void onExchangeChanged(String name, boolean exists) {}

    /** @param table a table that contains the binding */
    default void onBindingChanged(Binding binding, RoutingTable<QueueProxy> table, boolean exists) {}

    /** A queue or one of its bindings was declared. Pending steps that are added to {@code response} delay it. */
    default void beforeResponse(String queue, Completion response) {}

    /** Unlike {@link #onExchangeChanged}, this follows the new routing table. */
    default void onExchangeDeclared(String name) {}

    /** @param types empty if the declaration was removed */
    default void onAddressDeclared(String name, Set<RoutingType> types) {}

    /** A new routing table was published. */
    default void onRoutesChanged() {}
}
