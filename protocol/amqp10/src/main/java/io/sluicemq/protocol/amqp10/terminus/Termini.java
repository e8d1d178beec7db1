package io.sluicemq.protocol.amqp10.terminus;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.Client;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.protocol.amqp10.terminus.DynamicNode.LinkKey;
import io.sluicemq.protocol.amqp10.terminus.SourceNode.Tenure;
import java.util.Map;
import org.apache.qpid.protonj2.types.Symbol;
import org.apache.qpid.protonj2.types.UnsignedInteger;
import org.apache.qpid.protonj2.types.messaging.Source;
import org.apache.qpid.protonj2.types.messaging.Target;
import org.apache.qpid.protonj2.types.messaging.TerminusDurability;
import org.apache.qpid.protonj2.types.messaging.TerminusExpiryPolicy;

/**
 * Maps the sources and targets of one connection's links (part 3, §3.5) to queues, exchanges and subscriptions.
 * Callbacks run on the connection's event loop.
 */
@LoopOwned
public final class Termini {

    private static final Symbol MOVE = Symbol.valueOf("move");

    private final Client client;
    private final TerminusOptions options;
    private final Destinations destinations;
    private final DynamicNodes dynamicNodes;
    private final Subscriptions subscriptions;

    /** @param containerId the client's container-id, which scopes its durable subscriptions */
    public Termini(Client client, String containerId, TerminusOptions options) {
        this.client = client;
        this.options = options;
        NewQueues newQueues = new NewQueues(client);
        this.destinations = new Destinations(client, options.autoCreateQueues(), newQueues);
        this.dynamicNodes = new DynamicNodes(client, options.names());
        this.subscriptions = new Subscriptions(client, containerId, destinations, newQueues);
    }

    // ---- targets

    /** Resolves the target of a producer link, creating the destination if necessary. */
    public void target(String linkName, Target wanted, Answer<TargetNode> answer) {
        NodeKind kind = NodeKind.of(wanted.getCapabilities());
        if (wanted.isDynamic()) {
            dynamicTarget(linkName, wanted, kind, answer);
            return;
        }
        String address = wanted.getAddress();
        if (address == null || address.isEmpty()) {
            answer.done(new Relay(linkName, answered(wanted, null), destinations));
            return;
        }
        destinations.resolve(address, kind, new Answer<>() {
            @Override
            public void done(Destination destination) {
                DynamicNode.Link link = dynamicNodes.link(
                        nodeName(destination), new LinkKey(linkName, true), expiry(wanted));
                boolean queue = destination.exchange().isEmpty();
                Symbol echoed = (queue ? kind.isQueue() : kind.isTopic()) ? kind.capability() : null;
                answer.done(new TargetNode.Fixed(linkName, answered(wanted, echoed), destination, link));
            }

            @Override
            public void refused(TerminusError error) {
                answer.refused(error);
            }
        });
    }

    private void dynamicTarget(String linkName, Target wanted, NodeKind kind, Answer<TargetNode> answer) {
        LinkKey creator = new LinkKey(linkName, true);
        dynamicNodes.create(kind, wanted.getDynamicNodeProperties(), creator, new Answer<>() {
            @Override
            public void done(DynamicNode node) {
                TerminusExpiryPolicy expiry = dynamicExpiry(expiry(wanted));
                Target answered = answered(wanted, kind.capability());
                answered.setAddress(node.name());
                answered.setDynamic(true);
                answered.setDynamicNodeProperties(lifetime(node));
                answered.setExpiryPolicy(expiry);
                answered.setTimeout(UnsignedInteger.ZERO);
                Destination destination = node.isTopic()
                        ? new Destination(node.name(), null, Destination.Unreached.ACCEPTED)
                        : Destination.queue(node.name());
                answer.done(new TargetNode.Fixed(linkName, answered, destination, node.link(creator, expiry)));
            }

            @Override
            public void refused(TerminusError error) {
                answer.refused(error);
            }
        });
    }

    /** Targets are never durable: their only state is unsettled deliveries, which are retained in memory. */
    private static Target answered(Target wanted, Symbol capability) {
        Target answer = new Target();
        answer.setAddress(wanted.getAddress());
        answer.setDurable(TerminusDurability.NONE);
        answer.setExpiryPolicy(expiry(wanted));
        answer.setTimeout(Keeping.timeout(wanted.getTimeout()));
        if (capability != null) {
            answer.setCapabilities(capability);
        }
        return answer;
    }

    // ---- sources

    /**
     * Resolves the source of a consumer link, creating the queue if necessary. Subscribing may still fail, for example
     * with {@link BrokerError.ExclusiveUse} for the second link of an unshared subscription; the caller must then call
     * {@code onLinkEnded}. If the queue was deleted in the meantime, it calls {@link #lost} and may retry.
     */
    public void source(String linkName, Source wanted, Answer<SourceNode> answer) {
        NodeKind kind = NodeKind.of(wanted.getCapabilities());
        Filters filters;
        try {
            filters = Filters.read(wanted.getFilter(), options.selectors());
        } catch (Refused e) {
            answer.refused(e.error());
            return;
        }
        if (wanted.isDynamic()) {
            dynamicSource(linkName, wanted, kind, filters, answer);
            return;
        }
        String address = wanted.getAddress();
        if (address == null) {
            answer.refused(TerminusError.invalid("a link source must have an address or be dynamic"));
            return;
        }
        Answer<SourceNode> linked = new Answer<>() {
            @Override
            public void done(SourceNode node) {
                String name = node.tenure() == Tenure.STANDING ? node.queue() : address;
                DynamicNode.Link link = dynamicNodes.link(
                        name, new LinkKey(linkName, false), node.answer().getExpiryPolicy());
                answer.done(link == null ? node : withLink(node, link));
            }

            @Override
            public void refused(TerminusError error) {
                answer.refused(error);
            }
        };
        switch (Address.parse(address, kind)) {
            case Address.Invalid invalid -> answer.refused(TerminusError.invalid(invalid.reason()));
            case Address.Name name when destinations.exchangeWins(name.name()) -> subscriptions.toExchange(
                    linkName, wanted, kind, new Address.Exchange(name.name(), null, false), filters, linked);
            case Address.Name name -> queue(linkName, wanted, kind, name.name(), true, filters, linked);
            case Address.Queue queue -> queue(linkName, wanted, kind, queue.name(), queue.create(), filters, linked);
            case Address.Topic topic -> subscriptions.toTopic(linkName, wanted, kind, topic, filters, linked);
            case Address.Exchange exchange when exchange.rabbit() -> answer.refused(TerminusError.invalid(
                    "cannot consume from '" + address + "'; use /queues/:queue"));
            case Address.Exchange exchange ->
                subscriptions.toExchange(linkName, wanted, kind, exchange, filters, linked);
        }
    }

    private void queue(
            String linkName, Source wanted, NodeKind kind, String name, boolean create, Filters filters,
            Answer<SourceNode> answer) {
        Runnable found = () -> answer.done(queueNode(linkName, wanted, kind, name, filters));
        client.findQueue(name, new On<>(status -> found.run(), error -> {
            if (!(error instanceof BrokerError.NotFound)) {
                answer.refused(TerminusError.of(error));
                return;
            }
            destinations.create(name, create, error, new Answer<>() {
                @Override
                public void done(Void result) {
                    found.run();
                }

                @Override
                public void refused(TerminusError refusal) {
                    answer.refused(refusal);
                }
            });
        }));
    }

    private static SourceNode queueNode(
            String linkName, Source wanted, NodeKind kind, String queue, Filters filters) {
        boolean browses = Subscriptions.COPY.equals(wanted.getDistributionMode());
        Source answer = new Source();
        answer.setAddress(wanted.getAddress());
        answer.setDurable(TerminusDurability.NONE);
        answer.setExpiryPolicy(expiry(wanted));
        answer.setTimeout(Keeping.timeout(wanted.getTimeout()));
        answer.setDistributionMode(browses ? Subscriptions.COPY : MOVE);
        answer.setFilter(filters.honoured(false));
        if (kind.isQueue()) {
            answer.setCapabilities(kind.capability());
        }
        Outcomes.answer(wanted, answer);
        return new SourceNode(
                linkName, queue, answer, browses, filters.noLocal(), false, filters.selector(), Tenure.STANDING, null);
    }

    private void dynamicSource(
            String linkName, Source wanted, NodeKind kind, Filters filters, Answer<SourceNode> answer) {
        LinkKey creator = new LinkKey(linkName, false);
        dynamicNodes.create(kind, wanted.getDynamicNodeProperties(), creator, new Answer<>() {
            @Override
            public void done(DynamicNode node) {
                Source named = wanted.copy();
                TerminusExpiryPolicy expiry = dynamicExpiry(expiry(wanted));
                named.setAddress(node.name());
                named.setDurable(TerminusDurability.NONE);
                named.setExpiryPolicy(expiry);
                named.setTimeout(UnsignedInteger.ZERO);
                DynamicNode.Link link = node.link(creator, expiry);
                if (!node.isTopic()) {
                    answer.done(dynamic(queueNode(linkName, named, kind, node.name(), filters), link));
                    return;
                }
                subscriptions.toTopic(
                        linkName, named, kind, new Address.Topic(node.name(), true), filters, new Answer<>() {
                            @Override
                            public void done(SourceNode subscription) {
                                answer.done(dynamic(subscription, link));
                            }

                            @Override
                            public void refused(TerminusError error) {
                                dynamicNodes.ended(link, LinkEnd.CLOSED, new Answer<>() {
                                    @Override
                                    public void done(Void result) {
                                        answer.refused(error);
                                    }

                                    @Override
                                    public void refused(TerminusError second) {
                                        answer.refused(error);
                                    }
                                });
                            }
                        });
            }

            @Override
            public void refused(TerminusError error) {
                answer.refused(error);
            }
        });
    }

    private static SourceNode dynamic(SourceNode node, DynamicNode.Link link) {
        node.answer().setDynamic(true);
        node.answer().setDynamicNodeProperties(lifetime(link.node()));
        return withLink(node, link);
    }

    private static SourceNode withLink(SourceNode node, DynamicNode.Link link) {
        return new SourceNode(
                node.linkName(), node.queue(), node.answer(), node.browses(), node.noLocal(), node.exclusive(),
                node.filter(), node.tenure(), link);
    }

    /**
     * Finds the durable subscription for an attach without a source, or fails with {@code amqp:not-found}. The link
     * cannot consume; closing it deletes the subscription.
     */
    public void lookup(String linkName, Answer<SourceNode> answer) {
        subscriptions.lookup(linkName, answer);
    }

    /** Called when the source queue was deleted before the link could subscribe. */
    public void lost(SourceNode source) {
        subscriptions.lost(source);
        if (source.dynamic() != null) {
            source.dynamic().leave();
        }
    }

    // ---- cleanup

    /**
     * Deletes the resources that expire with a link, whose consumer must already be cancelled. Call this on detach, and
     * again at session end if the link was not closed.
     */
    public void ended(SourceNode source, LinkEnd how, Answer<Void> answer) {
        subscriptions.ended(source, how, new Answer<>() {
            @Override
            public void done(Void result) {
                dynamicNodes.ended(source.dynamic(), how, answer);
            }

            @Override
            public void refused(TerminusError error) {
                answer.refused(error);
            }
        });
    }

    /** Deletes the resources that expire with a producer link. Called at the same points as for a source. */
    public void ended(TargetNode target, LinkEnd how, Answer<Void> answer) {
        switch (target) {
            case TargetNode.Fixed fixed -> dynamicNodes.ended(fixed.dynamic(), how, answer);
            case Relay relay -> answer.done(null);
        }
    }

    /** Releases connection-scoped resources. Call after cancelling consumers and before closing the broker session. */
    public void clientGone() {
        dynamicNodes.clear();
        subscriptions.clear();
    }


    private static String nodeName(Destination destination) {
        return destination.exchange().isEmpty() ? destination.routingKey() : destination.exchange();
    }

    /** §3.5.3, §3.5.4: session-end is the default. */
    private static TerminusExpiryPolicy expiry(Target target) {
        return target.getExpiryPolicy() == null ? TerminusExpiryPolicy.SESSION_END : target.getExpiryPolicy();
    }

    static TerminusExpiryPolicy expiry(Source source) {
        return source.getExpiryPolicy() == null ? TerminusExpiryPolicy.SESSION_END : source.getExpiryPolicy();
    }

    /** A dynamic node never outlives its connection. */
    private static TerminusExpiryPolicy dynamicExpiry(TerminusExpiryPolicy wanted) {
        return wanted == TerminusExpiryPolicy.NEVER ? TerminusExpiryPolicy.CONNECTION_CLOSE : wanted;
    }

    private static Map<Symbol, Object> lifetime(DynamicNode node) {
        return Map.of(DynamicNodes.LIFETIME_POLICY, node.lifetime().policy());
    }
}
