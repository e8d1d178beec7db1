package io.sluicemq.broker.admission;

import io.sluicemq.broker.capacity.CapacityAccount;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.routing.RoutingRules;
import io.sluicemq.broker.routing.RoutingTable;
import org.jspecify.annotations.Nullable;

/** The read-only view of a virtual host needed to route and admit messages. May be used on any loop. */
public interface RoutingView {

    String name();

    RoutingTable<QueueProxy> table();

    RoutingRules rules();

    /** Returns false if {@link #multicastAccount} is null for every address. */
    boolean mayLimitMulticastAddresses();

    /** Returns the account of the topic or exchange that a message is sent to, or null if it is unlimited. */
    @Nullable
    CapacityAccount multicastAccount(String exchange, String routingKey);
}
