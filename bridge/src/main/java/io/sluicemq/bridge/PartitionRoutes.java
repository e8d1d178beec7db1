package io.sluicemq.bridge;

import io.sluicemq.api.bridge.BridgeOperations;
import io.sluicemq.api.bridge.DemandSource;
import io.sluicemq.api.bridge.QueueDemand;
import io.sluicemq.api.bridge.QueueWatchSpec;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import org.apache.qpid.protonj2.types.Symbol;
import org.apache.qpid.protonj2.types.transport.ConnectionError;
import org.apache.qpid.protonj2.types.transport.ErrorCondition;
import org.jspecify.annotations.Nullable;

/**
 * One data connection's routes for partitioned queues. Each shard announces the queues in which messages wait, and the
 * other attaches a link while it has consumers for one of them. A queue that is not announced costs nothing here.
 */
@LoopOwned
final class PartitionRoutes {

    /** How a shard offers the messages of a queue to its peer. */
    enum Offer {
        NONE,
        /** The peer takes what its consumers can process. */
        ON_DEMAND,
        /** The peer takes everything. */
        DRAIN;

        /** The property that lists the queues whose offer has changed to this one. */
        Symbol property() {
            return LinkProperties.key("offer-" + name().toLowerCase(Locale.ROOT));
        }
    }

    /** Keeps a frame with one further name below the smallest frame size that a broker can be configured with. */
    private static final int MAX_LIST_CHARS = 1024;

    /** A queue, and the age of its oldest message in milliseconds; -1 if none waits. The shards' clocks may differ. */
    private static final Symbol OLDEST_IN = LinkProperties.key("oldest-in");
    private static final Symbol OLDEST_AGE = LinkProperties.key("oldest-age");

    private static final QueueDemand EVERYTHING =
            new QueueDemand(true, List.of(DemandSource.LOCAL), Integer.MAX_VALUE, 0, 0, 1);

    private final BridgedPeer peer;
    private final ShardLinks shards;
    private final BridgeOperations.Selection demand;
    private final BridgeOperations.Watch supply;

    /** This shard's queues with waiting messages, and the offers that the peer knows or is about to be sent. */
    private final Map<String, Offer> offered = new HashMap<>();
    private final Map<String, Offer> unsent = new LinkedHashMap<>();

    /** The peer's queues that it is draining to this shard. */
    private final Set<String> drained = new HashSet<>();
    /** The queues whose route has a demand. */
    private final Map<String, StarvationRule> routed = new HashMap<>();

    PartitionRoutes(BridgedPeer peer) {
        this.peer = peer;
        this.shards = peer.engine().shards();
        QueueWatchSpec spec = new QueueWatchSpec(_ -> true, peer.node(), 1, QueueWatchSpec.Detail.CAPACITY);
        this.demand = peer.operations().watchSelected(spec, new BridgeOperations.QueueListener() {
            @Override
            public void onDemand(String queue, QueueDemand latest) {
                setDemand(queue, drained.contains(queue) ? EVERYTHING : latest);
            }

            @Override
            public void onRemoved(String queue) {
                setDemand(queue, null);
            }
        });
        this.supply = peer.operations().watchSupply(this::onSupply);
    }

    void start() {
        shards.onOpened(this);
    }

    void stop() {
        demand.close();
        supply.close();
        shards.onClosed(this);
    }

    String shard() {
        return peer.entry().name();
    }

    Loop loop() {
        return peer.loop();
    }

    void resolveInDoubt() {
        peer.resolveInDoubt();
    }

    void disconnect(String reason) {
        peer.connection().close(new ErrorCondition(ConnectionError.CONNECTION_FORCED, reason));
    }

    // ---- this shard's supply

    private void onSupply(String queue, boolean waiting) {
        if (waiting) {
            offered.putIfAbsent(queue, Offer.NONE);
            announce(queue);
        } else if (offered.remove(queue) instanceof Offer before && before != Offer.NONE) {
            send(queue, Offer.NONE);
        }
    }

    /** Announces the offers that a change among the shards has affected. */
    void announceAll() {
        offered.keySet().forEach(this::announce);
    }

    void announce(String queue) {
        Offer offer = shards.offerTo(shard(), peer.session().virtualHost(), queue);
        if (offered.replace(queue, offer) instanceof Offer before && before != offer) {
            send(queue, offer);
        }
    }

    private void send(String queue, Offer offer) {
        if (unsent.isEmpty()) {
            loop().atIterationEnd(this::flush);
        }
        unsent.put(queue, offer);
    }

    private void flush() {
        for (Offer offer : Offer.values()) {
            List<String> queues = new ArrayList<>();
            int chars = 0;
            for (Map.Entry<String, Offer> each : unsent.entrySet()) {
                if (each.getValue() == offer) {
                    queues.add(each.getKey());
                    chars += each.getKey().length();
                }
                if (chars > MAX_LIST_CHARS) {
                    write(offer, queues);
                    chars = 0;
                }
            }
            write(offer, queues);
        }
        unsent.clear();
    }

    private void write(Offer offer, List<String> queues) {
        if (peer.isRunning() && !queues.isEmpty()) {
            peer.connection().sendProperties(new LinkProperties().putList(offer.property(), queues).map());
        }
        queues.clear();
    }

    static void announceOldest(BridgedPeer peer, String queue, long readyMillis) {
        long age = Math.max(-1, peer.loop().currentTimeMillis() - readyMillis);
        peer.connection().sendProperties(new LinkProperties().put(OLDEST_IN, queue).put(OLDEST_AGE, age).map());
    }

    // ---- the peer's supply

    @Nullable
    StarvationRule starvationRule(String queue) {
        return routed.get(queue);
    }

    void onProperties(LinkProperties properties) {
        if (routed.get(properties.text(OLDEST_IN)) instanceof StarvationRule rule) {
            try {
                rule.onPeerAge(properties.number(OLDEST_AGE, -1, Long.MAX_VALUE), loop().currentTimeMillis());
            } catch (IllegalArgumentException e) {
                disconnect("invalid flow frame: " + e.getMessage());
            }
        }
        for (Offer offer : Offer.values()) {
            for (String queue : properties.list(offer.property())) {
                if (offer == Offer.DRAIN ? drained.add(queue) : drained.remove(queue)) {
                    demand.select(queue, false); // a new watch reports the demand again
                }
                demand.select(queue, offer != Offer.NONE);
            }
        }
    }

    private void setDemand(String queue, @Nullable QueueDemand latest) {
        boolean needsRoute =
                latest == null ? routed.remove(queue) != null : latest.hasDemand() || routed.containsKey(queue);
        if (needsRoute) {
            if (latest != null) {
                routed.computeIfAbsent(queue, _ -> new StarvationRule()).onDemand(latest);
            }
            peer.route(queue, queue, false).setDemand(latest);
        }
    }
}
