package io.sluicemq.broker.feature.link;

import io.sluicemq.api.Completion;
import io.sluicemq.api.bridge.BridgeOperations;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.host.TopologyListener;
import io.sluicemq.broker.host.VirtualHost;
import java.util.LinkedHashSet;
import java.util.Set;

/** Knows which partitions of a virtual host offer messages to other shards. Owned by the host's home loop. */
@LoopOwned
public final class PartitionRegistry implements TopologyListener {

    private final VirtualHost host;
    private final Set<QueueProxy> announced = new LinkedHashSet<>();
    private final Set<BridgeOperations.SupplyListener> listeners = new LinkedHashSet<>();
    private boolean paused;

    PartitionRegistry(VirtualHost host) {
        this.host = host;
    }

    /** Starts to track the present and future shared queues, or follows the start or end of a drain. */
    public void update() {
        host.topologyListeners().add(this);
        host.table().queues().forEach(this::onQueueAdded);
    }

    /** Runs {@code done} once the numbers of all messages in transit are durable. */
    public void pauseTransfers(boolean pause, Runnable done) {
        paused = pause;
        update();
        Completion durable = Completion.of(host.home().loop(), _ -> done.run());
        for (QueueProxy proxy : host.table().queues()) {
            durable.addPending();
            proxy.run(host.home().loop(), () -> proxy.whenDurable(() -> durable.succeed(proxy.home().loop())));
        }
        durable.seal();
    }

    @Override
    public void onQueueAdded(QueueProxy proxy) {
        if (proxy.isShared()) {
            boolean draining = host.partition().state().draining();
            boolean pause = paused;
            proxy.run(host.home().loop(), () -> proxy.queue().trackSupply(draining, pause,
                    offered -> proxy.home().loop().send(host.home().loop(), () -> onSupply(proxy, offered))));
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
