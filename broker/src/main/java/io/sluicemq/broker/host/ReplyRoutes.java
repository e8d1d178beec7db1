package io.sluicemq.broker.host;

import io.sluicemq.api.link.LinkInterest;
import io.sluicemq.api.link.LinkQueueSpec;
import io.sluicemq.base.SnapshotRef;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.eventloop.RoutingResult;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/**
 * Routes messages for the temporary destinations of linked brokers. Each generated name ends with a hash of its node's
 * ID, so the destinations need not be announced. Any loop may look up a route; the home loop changes them.
 */
public final class ReplyRoutes {

    private static final int SUFFIX_LENGTH = 17;

    private final VirtualHost host;
    private final String ownSuffix;
    private final Map<QueueProxy, List<LinkInterest>> nodesByQueue = new LinkedHashMap<>();
    private final SnapshotRef<Map<String, RoutingResult>> routes = new SnapshotRef<>(Map.of());

    ReplyRoutes(VirtualHost host) {
        this.host = host;
        this.ownSuffix = suffix(host.nodeId());
    }

    private static String suffix(String nodeId) {
        UUID hash = UUID.nameUUIDFromBytes(nodeId.getBytes(StandardCharsets.UTF_8));
        return "-" + HexFormat.of().toHexDigits(hash.getLeastSignificantBits());
    }

    public String ownSuffix() {
        return ownSuffix;
    }

    /**
     * Returns whether a message would be a reply for which this broker has no queue or exchange: the requester is gone,
     * is on a linked broker, or uses direct reply-to. Such a message must not be routed by the routing table.
     */
    public boolean isReplyWithoutResource(String exchange, String key) {
        return LinkQueueSpec.replyAddressOf(exchange, key) != null
                && (exchange.isEmpty() ? host.table().queue(key) == null : host.table().exchange(exchange) == null);
    }

    /** Returns the route to the reply queue of the link that leads to a destination, or null. */
    public @Nullable RoutingResult find(@Nullable String name) {
        Map<String, RoutingResult> known = routes.get();
        return known.isEmpty() || name == null || name.length() <= SUFFIX_LENGTH
                ? null
                : known.get(name.substring(name.length() - SUFFIX_LENGTH));
    }

    /** Sets the nodes that a link's reply queue leads to. The shortest route wins, and among equals the newest. */
    public void update(QueueProxy queue, List<LinkInterest> nodes) {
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
                    next.put(suffix(node.key()), RoutingResult.of(target));
                }
            }
        });
        next.remove(ownSuffix);
        routes.publish(next);
        host.topologyListeners().forEach(TopologyListener::onRoutesChanged);
    }

    /** Returns the reachable nodes, once for each link. Call on the home loop. */
    public List<LinkInterest> nodes() {
        return nodesByQueue.values().stream().flatMap(List::stream).toList();
    }
}
