package io.sluicemq.broker.bridge;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.bridge.BridgeOperations;
import io.sluicemq.api.shard.ShardNetwork;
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
    private boolean draining;

    PartitionRegistry(VirtualHost host) {
        this.host = host;
    }

    /** Starts to track the present and future shared queues. */
    public void start() {
        host.topologyListeners().add(this);
        draining = isDraining();
        host.table().queues().forEach(this::onQueueAdded);
    }

    /** Follows a change of the list of shards. */
    public void update() {
        if (draining != isDraining()) {
            draining = !draining;
            host.table().queues().forEach(this::onQueueAdded);
        }
    }

    private boolean isDraining() {
        return host.shards() instanceof ShardNetwork network && network.list().isDraining(network.list().self());
    }

    @Override
    public void onQueueAdded(QueueProxy proxy) {
        if (proxy.isShared()) {
            boolean drain = draining;
            String self = requireNonNull(host.shards()).list().self();
            proxy.run(host.home().loop, () -> proxy.queue().trackSupply(self,
                    offered -> proxy.home().loop.send(host.home().loop, () -> onSupply(proxy, offered)), drain));
        }
    }

    @Override
    public void onQueueRemoved(QueueProxy proxy) {
        onSupply(proxy, false);
    }

    private void onSupply(QueueProxy proxy, boolean offered) {
        String name = proxy.queue().name();
        if (offered ? proxy.equals(host.table().queue(name)) : announced.remove(proxy)) {
            if (offered) {
                announced.add(proxy);
            }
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
