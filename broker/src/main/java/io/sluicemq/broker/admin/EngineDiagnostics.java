package io.sluicemq.broker.admin;

import io.sluicemq.api.admin.AdminCaller;
import io.sluicemq.api.admin.AdminPublishRequest;
import io.sluicemq.api.admin.BacklogView;
import io.sluicemq.api.admin.BacklogView.Ranking;
import io.sluicemq.api.admin.DiagnosticsAdmin;
import io.sluicemq.api.admin.QueueDescriptor;
import io.sluicemq.api.admin.RoutePreview;
import io.sluicemq.api.admin.UnroutedProducerView;
import io.sluicemq.api.message.AddressScope;
import io.sluicemq.api.topology.Destination;
import io.sluicemq.api.topology.PublishDestination;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.broker.eventloop.BatchedLoopQuery;
import io.sluicemq.broker.eventloop.LoopContext;
import io.sluicemq.broker.host.VirtualHost;
import io.sluicemq.broker.queue.BacklogAnalysis;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.routing.Binding;
import io.sluicemq.broker.routing.NearestBinding;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Analyzes backlogs on the loops of their queues, and routes on the published routing table. */
record EngineDiagnostics(Function<String, VirtualHost> hosts, LoopContext[] contexts, AdminActions actions)
        implements DiagnosticsAdmin {

    /** Selects the most urgent backlogs of one loop, and explains only those. */
    private final class TopBacklogs {
        private final PriorityQueue<BacklogView> kept = new PriorityQueue<>(BacklogView.BY_URGENCY.reversed());
        private int omitted;

        void add(Queue queue) {
            BacklogAnalysis backlog = queue.backlog();
            if (!backlog.exists()) {
                return;
            }
            if (kept.size() == Ranking.MAX_BACKLOGS) {
                omitted++;
                BacklogView least = kept.element();
                if (least.incident() == backlog.isIncident()
                        ? backlog.depth() <= least.readyMessages() + least.unsettledMessages()
                        : least.incident()) {
                    return;
                }
                kept.remove();
            }
            kept.add(backlog.explain(contexts[queue.loop().index()].storage().disk().remainingBytes(queue)));
        }

        Ranking ranking() {
            return new Ranking(kept.stream().sorted(BacklogView.BY_URGENCY).toList(), omitted);
        }
    }

    @Override
    public CompletableFuture<Map<String, Ranking>> incidents() {
        return BatchedLoopQuery.concat(contexts, context -> {
            Map<String, TopBacklogs> found = new HashMap<>();
            return BatchedLoopQuery
                    .queryAll(context.loop(), () -> context.queues().all(), BatchedLoopQuery.QUEUES, queue -> {
                        if (queue.backlog().isIncident()) {
                            found.computeIfAbsent(queue.account().virtualHost(), _ -> new TopBacklogs()).add(queue);
                        }
                        return null;
                    }).thenApply(_ -> List.copyOf(found.entrySet()));
        }).thenApply(all -> all.stream()
                .collect(Collectors.toMap(Map.Entry::getKey, each -> each.getValue().ranking(), Ranking::plus)));
    }

    @Override
    public CompletableFuture<Ranking> backlogs(List<QueueDescriptor> queues) {
        List<TopBacklogs> byLoop = Stream.generate(TopBacklogs::new).limit(contexts.length).toList();
        return BatchedQueueQuery.of(queues, name -> hosts.apply(name).table(), (_, queue) -> {
            byLoop.get(queue.loop().index()).add(queue);
            return true;
        }, _ -> {}).thenApply(_ -> byLoop.stream().map(TopBacklogs::ranking).reduce(Ranking.NONE, Ranking::plus));
    }

    @Override
    public CompletableFuture<List<UnroutedProducerView>> unroutedProducers() {
        return BatchedLoopQuery.concat(
                contexts,
                context -> BatchedLoopQuery.query(context.loop(), context.metrics().unroutedProducers()::all));
    }

    private RouteInspector inspector(String virtualHost) {
        VirtualHost host = hosts.apply(virtualHost);
        return new RouteInspector(host.table(), host.rules());
    }

    @Override
    public List<QueueDescriptor> reachableQueues(String virtualHost, String name) {
        return inspector(virtualHost).reachableQueues(name).stream()
                .map(each -> AdminViewMapper.info(virtualHost, each))
                .toList();
    }

    @Override
    public CompletableFuture<PublishDestination> resolve(
            AdminCaller caller, String virtualHost, Destination destination) {
        return actions.begin(
                caller, virtualHost, action -> action.done(action.session().addresses().route(destination).current()));
    }

    @Override
    public RoutePreview preview(String virtualHost, AdminPublishRequest message, AddressScope scope) {
        return inspector(virtualHost).preview(actions.messageFactory().message(message).scope(scope));
    }

    @Override
    public Optional<BindingSpec> nearestBinding(
            String virtualHost, String exchange, String key, Map<String, @Nullable Object> headers) {
        return NearestBinding.find(hosts.apply(virtualHost).table(), exchange, key, headers).map(Binding::toSpec);
    }
}
