package io.sluicemq.broker.feature.link;

import io.sluicemq.api.link.LinkOperations;
import io.sluicemq.api.link.LinkQueueSpec;
import io.sluicemq.api.session.BrokerSession;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.eventloop.RoutingResult;
import io.sluicemq.broker.feature.link.queue.LinkQueueFilter;
import io.sluicemq.broker.feature.link.queue.QueueLinks;
import io.sluicemq.broker.feature.link.queue.RecoveredTransfers;
import io.sluicemq.broker.host.HostExtension;
import io.sluicemq.broker.host.VirtualHost;
import io.sluicemq.broker.host.VirtualHostDeletion;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.queue.checkpoint.RecoveredMessages;
import io.sluicemq.broker.recovery.CheckpointChunkType;
import io.sluicemq.broker.recovery.JournalReplayer;
import io.sluicemq.broker.routing.RouteFilter;
import io.sluicemq.broker.session.ServerSession;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** The state of links in one virtual host: high-water marks, link queues and the routes of replies. */
public final class HostLinks implements HostExtension {
    private final VirtualHost host;
    private final TransferMarkRegistry marks;
    private final LinkQueueRegistry queues;
    private final ReplyRoutes replyRoutes;

    public HostLinks(VirtualHost host) {
        this.host = host;
        this.marks = new TransferMarkRegistry(host);
        this.queues = new LinkQueueRegistry(host);
        this.replyRoutes = new ReplyRoutes(host);
    }

    /** May be called from any thread. */
    public static HostLinks of(VirtualHost host) {
        return host.extension(HostLinks.class);
    }

    TransferMarkRegistry marks() {
        return marks;
    }

    ReplyRoutes replyRoutes() {
        return replyRoutes;
    }

    /** See {@link io.sluicemq.api.link.LinkBroker#retireLinkQueues}. Call on the host's home loop. */
    public void retire(Predicate<QueueSpec> obsolete) {
        queues.retire(obsolete);
    }

    @Override
    public @Nullable RouteFilter filterOf(QueueSpec queue) {
        return LinkQueueSpec.linkOf(queue) instanceof String link ? new LinkQueueFilter(link) : null;
    }

    @Override
    public void restore(JournalReplayer state, List<QueueProxy> recovered) {
        state.extension(LinkReplayer.class).marks(host.name()).forEach(marks::add);
    }

    @Override
    public void restoreQueue(Queue queue, RecoveredMessages messages) {
        if (messages.deliveries() instanceof RecoveredTransfers transfers) {
            QueueLinks.of(queue).restore(transfers);
        }
    }

    @Override
    public void checkpoint(CheckpointSink out) {
        marks.records().forEach(mark -> out.add(CheckpointChunkType.LINK, mark.encode()));
    }

    @Override
    public CompletableFuture<?> delete() {
        return VirtualHostDeletion.forEach(host.home().loop(), marks::records, mark -> marks.forget(mark.sequence()));
    }

    @Override
    public @Nullable SessionPart attach(Class<?> type, BrokerSession session) {
        return type == LinkOperations.class ? new SessionLinkOperations((ServerSession) session, queues) : null;
    }

    @Override
    public @Nullable RoutingResult findRemoteRoute(String name) {
        return replyRoutes.find(name);
    }
}
