package io.sluicemq.broker.bridge;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.bridge.BridgeOperations;
import io.sluicemq.api.shard.ShardList;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.vhost.TopologyListener;
import io.sluicemq.broker.vhost.VirtualHost;
import java.util.LinkedHashSet;
import java.util.Set;

/** Knows which partitions of a virtual host offer messages to other shards. Owned by the host's home loop. */
@LoopOwned
public final class PartitionRegistry implements TopologyListener {

    private final VirtualHost host;
    private final Set<QueueProxy> announced = new LinkedHashSet<>();
    private final Set<BridgeOperations.SupplyListener> listeners = new LinkedHashSet<>();

    PartitionRegistry(VirtualHost host) {
        this.host = host;
    }

    /** Starts to track the present and future shared queues. */
    public void start() {
        host.topologyListeners().add(this);
        update();
    }

    /** Follows a change of the list of shards. */
    public void update() {
        host.table().queues().forEach(this::onQueueAdded);
    }

    @Override
    public void onQueueAdded(QueueProxy proxy) {
        if (proxy.isShared()) {
            ShardList list = requireNonNull(host.shards()).list();
            proxy.run(host.home().loop, () -> proxy.queue().trackSupply(list,
                    offered -> proxy.home().loop.send(host.home().loop, () -> onSupply(proxy, offered))));
        }
    }

    @Override
    public void onQueueRemoved(QueueProxy proxy) {
        onSupply(proxy, false);
    }

    private void onSupply(QueueProxy proxy, boolean offered) {
        String name = proxy.queue().name();
        if (offered ? proxy.equals(host.table().queue(name)) && announced.add(proxy) : announced.remove(proxy)) {
            listeners.forEach(listener -> listener.onSupply(name, offered));
        }
    }

    /** Reports the announced queues, and each later change, on the home loop. */
    void addListener(BridgeOperations.SupplyListener listener) {
        listeners.add(listener);
        announced.forEach(proxy -> listener.onSupply(proxy.queue().name(), true));
    }

    void removeListener(BridgeOperations.SupplyListener listener) {
        listeners.remove(listener);
    }
}
