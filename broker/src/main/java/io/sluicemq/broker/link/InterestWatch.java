package io.sluicemq.broker.link;

import io.sluicemq.api.link.LinkInterest;
import io.sluicemq.api.link.LinkOperations;
import io.sluicemq.api.link.LinkQueueSpec;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.routing.Binding;
import io.sluicemq.broker.routing.Exchange;
import io.sluicemq.broker.routing.RoutingTable;
import io.sluicemq.broker.vhost.VirtualHost;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/** Derives this node's interests from its bindings or reply routes on the home loop, and reports them to a session. */
@LoopOwned
final class InterestWatch implements LinkOperations.Watch, SessionLinkOperations.Resource {

    private record InterestKey(String exchange, String key, boolean durable) {}

    private final SessionLinkOperations links;
    private final VirtualHost host;
    private final Loop loop;
    private final LinkQueueSpec spec;
    private final Consumer<List<LinkInterest>> listener;
    private final TopologyRescan rescan;

    /** Accessed only on the home loop. */
    private Map<InterestKey, LinkInterest> reported;

    InterestWatch(SessionLinkOperations links, LinkQueueSpec spec, Consumer<List<LinkInterest>> listener) {
        this.links = links;
        this.host = links.session.host();
        this.loop = links.session.loop();
        this.spec = spec;
        this.listener = listener;
        this.rescan = new TopologyRescan(host, this::scan);
    }

    void start() {
        loop.send(host.home().loop, rescan::start);
    }

    @Override
    public void close() {
        links.resources.remove(this);
        loop.send(host.home().loop, rescan::stop);
    }

    private int scan() {
        Map<InterestKey, LinkInterest> found = new LinkedHashMap<>();
        int examined = spec.isForReplies() ? scanNodes(found) : scanBindings(found);
        if (!found.equals(reported)) {
            reported = found;
            List<LinkInterest> interests = List.copyOf(found.values());
            host.home().loop.send(loop, () -> {
                if (links.resources.contains(this)) {
                    listener.accept(interests);
                }
            });
        }
        return examined;
    }

    private int scanNodes(Map<InterestKey, LinkInterest> found) {
        List<LinkInterest> nodes = host.replyRoutes().nodes();
        nodes.forEach(node -> add(found, node, node.key()));
        return nodes.size();
    }

    private int scanBindings(Map<InterestKey, LinkInterest> found) {
        RoutingTable<QueueProxy> table = host.table();
        int examined = table.exchangeCount();
        for (Exchange<QueueProxy> exchange : table.exchanges()) {
            if (LinkBindings.isRelevant(spec, exchange)) {
                examined += exchange.bindingCount();
                for (Binding binding : exchange.bindings()) {
                    String key = LinkBindings.isTopicExchange(exchange.name())
                            ? LinkBindings.narrow(spec, binding.routingKey())
                            : binding.routingKey();
                    if (key != null && LinkBindings.toInterest(table, binding) instanceof LinkInterest interest) {
                        add(found, interest, key);
                    }
                }
            }
        }
        return examined;
    }

    /** Keeps the nearest of equal interests. */
    private void add(Map<InterestKey, LinkInterest> found, LinkInterest interest, String key) {
        if (interest.mayReach(spec.peerNode(), spec.maxHops())) {
            List<String> via = new ArrayList<>(interest.via());
            via.add(host.nodeId());
            found.merge(
                    new InterestKey(interest.exchange(), key, interest.durable()),
                    new LinkInterest(interest.exchange(), key, interest.durable(), via),
                    (one, other) -> one.via().size() <= other.via().size() ? one : other);
        }
    }
}
