package io.sluicemq.broker.admission;

import io.sluicemq.broker.capacity.CapacityAccount;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.routing.RoutingTable;

/** The read-only view of a virtual host needed to route and admit messages. May be used on any loop. */
public interface RoutingView {

    String name();

    RoutingTable<QueueProxy> table();

    /** Returns the exchange's account, or null if it is unlimited. */
    CapacityAccount exchangeAccount(String exchange);
}
