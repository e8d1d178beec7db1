package io.sluicemq.broker.flow.deadletter;

import io.sluicemq.api.message.Message;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.routing.RoutingTable;

/**
 * One attempt to pass a message from its queue to others.
 *
 * @param routesVersion the version of the {@link io.sluicemq.broker.flow.RouteChanges} before the table was read
 * @param copy the message that the targets receive
 * @param atLeastOnce whether the message must wait where it could otherwise be dropped
 */
record Reroute(SourceMessage source, SourceKind kind, long routesVersion, RoutingTable<QueueProxy> table, Message copy,
        boolean atLeastOnce) {

    Queue queue() {
        return source.queue();
    }

    Reroute withCopy(Message other) {
        return new Reroute(source, kind, routesVersion, table, other, atLeastOnce);
    }

    Reroute withSource(SourceMessage other) {
        return new Reroute(other, kind, routesVersion, table, copy, atLeastOnce);
    }

    Reroute atMostOnce() {
        return new Reroute(source, kind, routesVersion, table, copy, false);
    }
}
