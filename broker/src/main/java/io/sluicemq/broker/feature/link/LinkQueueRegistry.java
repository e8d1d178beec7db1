package io.sluicemq.broker.feature.link;

import io.sluicemq.api.link.LinkInterest;
import io.sluicemq.api.link.LinkQueueSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.base.LoopOwned;
import io.sluicemq.broker.eventloop.CrossLoopCallback;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.host.VirtualHost;
import io.sluicemq.broker.session.ServerSession;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** A virtual host's queues for the topics and replies of links. Owned by the host's home loop. */
@LoopOwned
final class LinkQueueRegistry {

    private final VirtualHost host;
    private final Map<String, LinkQueue> queues = new HashMap<>();

    LinkQueueRegistry(VirtualHost host) {
        this.host = host;
    }

    void update(ServerSession session, LinkQueueSpec spec, @Nullable List<LinkInterest> interests,
            CrossLoopCallback<@Nullable Void> done) {
        queues.computeIfAbsent(spec.queue(), name -> new LinkQueue(host, name)).update(session, spec, interests,
                done);
    }

    void reauthorize(String name) {
        LinkQueue queue = queues.get(name);
        if (queue != null) {
            queue.requestSync();
        }
    }

    void detach(ServerSession session, String name) {
        LinkQueue queue = queues.get(name);
        if (queue != null && queue.detach(session)) {
            queues.remove(name);
        }
    }

    void retire(Predicate<QueueSpec> obsolete) {
        for (QueueProxy proxy : host.table().queues()) {
            QueueSpec spec = proxy.queue().spec();
            if (LinkQueueSpec.linkOf(spec) != null && !spec.exclusive() && obsolete.test(spec)) {
                Objects.requireNonNullElseGet(queues.remove(spec.name()), () -> new LinkQueue(host, spec.name()))
                        .retire(proxy);
            }
        }
    }
}
