package io.sluicemq.broker.session;

import io.sluicemq.api.bridge.BridgeQueueSpec;
import io.sluicemq.api.message.Message;
import io.sluicemq.broker.admission.RouteProbe;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.eventloop.RoutingResult;
import io.sluicemq.broker.routing.BindingFilter;
import io.sluicemq.broker.routing.Exchange;
import io.sluicemq.broker.routing.MatchingLimitException;
import io.sluicemq.broker.routing.MessageRouter;
import io.sluicemq.broker.routing.RoutingTable;
import io.sluicemq.broker.vhost.VirtualHost;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;

/**
 * Finds the gates, which stand for the full queues of other shards, for a publish that has been blocked. It keeps the
 * route that it had on arrival, and would otherwise pass every gate that has closed since.
 */
final class ShardGates {

    private ShardGates() {}

    /**
     * Returns the targets with the missing gates, or the same array if there is none.
     *
     * @param message a {@link RouteProbe} has no content, so it finds only the gates without a selector
     */
    static QueueProxy[] addTo(QueueProxy[] targets, Message message, VirtualHost host) {
        if (host.shards() == null
                || Arrays.stream(targets).noneMatch(target -> BridgeQueueSpec.isForShard(target.queue().name()))) {
            return targets;
        }
        Stream<QueueProxy> gates = Arrays.stream(route(message, host).targets())
                .filter(found -> Arrays.stream(targets).anyMatch(
                        link -> found.queue().name().startsWith(link.queue().name() + BridgeQueueSpec.GATE_INFIX)));
        QueueProxy[] all = Stream.concat(Arrays.stream(targets), gates).distinct().toArray(QueueProxy[]::new);
        return all.length == targets.length ? targets : all;
    }

    private static RoutingResult route(Message message, VirtualHost host) {
        if (message.exchange().isEmpty()
                && host.replyRoutes().findByName(message.routingKey()) instanceof RoutingResult named) {
            return named;
        }
        RoutingTable<QueueProxy> table = host.table();
        MessageRouter<QueueProxy> router = new MessageRouter<>();
        try {
            if (table.exchange(message.exchange()) instanceof Exchange<QueueProxy> exchange) {
                router.route(table, host.rules(), exchange, message);
            }
        } catch (MatchingLimitException e) {
            return RoutingResult.EMPTY; // the publish was within the limit when it arrived, so it keeps its route
        }
        RoutingResult route =
                RoutingResult.of(router.targets(), queue -> BridgeQueueSpec.isForShard(queue.queue().name()));
        if (message.format() != RouteProbe.FORMAT) {
            return route.forMessage(message, "");
        }
        return RoutingResult.of(Arrays.stream(route.targets())
                .filter(queue -> !(route.filters().get(queue) instanceof List<BindingFilter> filters)
                        || filters.stream().anyMatch(filter -> filter.selector() == null))
                .toArray(QueueProxy[]::new));
    }
}
