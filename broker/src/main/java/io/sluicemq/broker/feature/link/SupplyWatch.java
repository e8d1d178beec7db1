package io.sluicemq.broker.feature.link;

import io.sluicemq.api.bridge.BridgeOperations;
import io.sluicemq.base.Loop;
import io.sluicemq.base.LoopOwned;

/** Relays the announcements of a virtual host's partitions from the home loop to a session's loop. */
@LoopOwned
final class SupplyWatch implements BridgeOperations.Watch, SessionBridgeOperations.Resource {

    private final SessionBridgeOperations links;
    private final PartitionRegistry partitions;
    private final Loop home;
    private final BridgeOperations.SupplyListener relay;

    SupplyWatch(SessionBridgeOperations links, PartitionRegistry partitions, BridgeOperations.SupplyListener listener) {
        this.links = links;
        this.partitions = partitions;
        this.home = links.session().host().home().loop();
        this.relay = (queue, offered) -> home.send(links.session().loop(), () -> {
            if (links.resources().contains(this)) {
                listener.onSupply(queue, offered);
            }
        });
    }

    void start() {
        home.execute(() -> partitions.addListener(relay));
    }

    @Override
    public void close() {
        links.resources().remove(this);
        home.execute(() -> partitions.removeListener(relay));
    }
}
