package io.sluicemq.broker.feature.link;

import io.sluicemq.api.bridge.BridgeInterest;
import io.sluicemq.api.bridge.BridgeOperations;
import io.sluicemq.api.bridge.BridgeQueueSpec;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.CrossLoopCallback;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.host.HostExtension;
import io.sluicemq.broker.host.VirtualHost;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** A virtual host's queues for the topics and replies of links. Owned by the host's home loop. */
@LoopOwned
public final class BridgeQueueRegistry implements HostExtension {

    private final VirtualHost host;
    private final Map<String, BridgeQueue> queues = new HashMap<>();

    public BridgeQueueRegistry(VirtualHost host) {
        this.host = host;
    }

    @Override
    public @Nullable SessionPart attach(Class<?> type, BrokerSession session) {
        return type == BridgeOperations.class ? new SessionBridgeOperations((BridgeSession) session, this) : null;
    }

    void update(BridgeSession session, BridgeQueueSpec spec, @Nullable List<BridgeInterest> interests,
            CrossLoopCallback<@Nullable Void> done) {
        queues.computeIfAbsent(spec.queue(), name -> new BridgeQueue(host, name)).update(session, spec, interests,
                done);
    }

    void reauthorize(String name) {
        BridgeQueue queue = queues.get(name);
        if (queue != null) {
            queue.requestSync();
        }
    }

    void detach(BridgeSession session, String name) {
        BridgeQueue queue = queues.get(name);
        if (queue != null && queue.detach(session)) {
            queues.remove(name);
        }
    }

    /** See {@code BridgeBroker.retireLinkQueues}. */
    public void retire(Predicate<QueueSpec> obsolete) {
        for (QueueProxy proxy : host.table().queues()) {
            QueueSpec spec = proxy.queue().spec();
            if (BridgeQueueSpec.linkOf(spec) != null && !spec.exclusive() && obsolete.test(spec)) {
                Objects.requireNonNullElseGet(queues.remove(spec.name()), () -> new BridgeQueue(host, spec.name()))
                        .retire(proxy);
            }
        }
    }
}
