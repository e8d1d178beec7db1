package io.sluicemq.broker.feature.link;

import io.sluicemq.api.link.LinkInterest;
import io.sluicemq.base.SnapshotRef;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.eventloop.RoutingResult;
import io.sluicemq.broker.host.TopologyListener;
import io.sluicemq.broker.host.VirtualHost;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Routes messages for the temporary destinations of linked brokers. Each generated name ends with a hash of its node's
 * ID, so the destinations need not be announced. Any loop may look up a route; the home loop changes them.
 */
final class ReplyRoutes {

    private final VirtualHost host;
    private final Map<QueueProxy, List<LinkInterest>> nodesByQueue = new LinkedHashMap<>();
    private final SnapshotRef<Map<String, RoutingResult>> routes = new SnapshotRef<>(Map.of());

    ReplyRoutes(VirtualHost host) {
        this.host = host;
    }

    /** Returns the route to the reply queue of the link that leads to a destination, or null. */
    @Nullable
    RoutingResult find(String name) {
        Map<String, RoutingResult> known = routes.get();
        int suffixAt = name.length() - host.nameSuffix().length();
        return known.isEmpty() || suffixAt <= 0 ? null : known.get(name.substring(suffixAt));
    }

    /** Sets the nodes that a link's reply queue leads to. The shortest route wins, and among equals the newest. */
    void update(QueueProxy queue, List<LinkInterest> nodes) {
        if (nodes.isEmpty()) {
            nodesByQueue.remove(queue);
        } else {
            nodesByQueue.put(queue, nodes);
        }
        Map<String, Integer> distances = new HashMap<>();
        Map<String, RoutingResult> next = new HashMap<>();
        nodesByQueue.forEach((target, reachable) -> {
            for (LinkInterest node : reachable) {
                if (distances.merge(node.key(), node.via().size(), Math::min) == node.via().size()) {
                    next.put(VirtualHost.nameSuffix(node.key()), RoutingResult.of(target));
                }
            }
        });
        next.remove(host.nameSuffix());
        routes.publish(next);
        host.topologyListeners().forEach(TopologyListener::onRoutesChanged);
    }

    /** Returns the reachable nodes, once for each link. Call on the home loop. */
    List<LinkInterest> nodes() {
        return nodesByQueue.values().stream().flatMap(List::stream).toList();
    }
}
