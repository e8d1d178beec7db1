package io.sluicemq.broker.engine;

import io.sluicemq.api.admin.PartitionStore;
import io.sluicemq.api.admin.TopologyDeclarations;
import io.sluicemq.api.admin.TopologyDeclarations.Rejection;
import io.sluicemq.api.admin.VirtualHostMetadata;
import io.sluicemq.api.bridge.BridgeConsumerSpec;
import io.sluicemq.api.topology.QueueKind;
import io.sluicemq.base.CountFormat;
import io.sluicemq.broker.eventloop.BatchedLoopQuery;
import io.sluicemq.broker.eventloop.LoopContext;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.feature.link.BridgeQueueRegistry;
import io.sluicemq.broker.host.DeclarationPlan;
import io.sluicemq.broker.host.PartitionRules;
import io.sluicemq.broker.host.VirtualHost;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.queue.QueueGauges;
import io.sluicemq.broker.routing.RoutingTable;
import io.sluicemq.broker.settings.config.BrokerConfig;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Runs the operations on partitions on the loops that own their state. Immutable. */
record EnginePartitionStore(
        BrokerEngine engine, BrokerConfig config, Map<String, VirtualHost> hosts) implements PartitionStore {

    @Override
    public CompletableFuture<?> configure(String virtualHost, State state) {
        return with(virtualHost, host -> BatchedLoopQuery.query(host.home().loop(), () -> {
            boolean changed =
                    !host.partition().isPartitioned() || host.partition().state().draining() != state.draining();
            host.partition().configure(state);
            if (changed && host.extension(BridgeQueueRegistry.class) instanceof BridgeQueueRegistry queues) {
                queues.partitions().update();
            }
            return changed;
        })).thenCompose(changed -> changed ? engine.accessChanged() : CompletableFuture.completedFuture(null));
    }

    @Override
    public boolean isConfigured(String virtualHost) {
        return hosts.get(virtualHost) instanceof VirtualHost host && host.partition().isPartitioned();
    }

    @Override
    public List<Rejection> check(TopologyDeclarations declarations) {
        List<Rejection> all = new ArrayList<>(plan(declarations, hosts.get(declarations.virtualHost())).rejections());
        all.addAll(PartitionRules.checkDeletions(engine.settings().addressSettings(), declarations));
        return all;
    }

    @Override
    public TopologyDeclarations resources(String virtualHost) {
        if (!(hosts.get(virtualHost) instanceof VirtualHost host)) {
            throw new IllegalStateException("this shard has no vhost '" + virtualHost + "'");
        }
        RoutingTable<QueueProxy> table = host.table();
        Predicate<QueueProxy> shared = queue -> queue.isShared() && queue.spec().durable();
        var exchanges = table.exchanges().stream().filter(each -> each.spec().toDeclaration().durable()).toList();
        return new TopologyDeclarations(virtualHost,
                table.addresses().stream().filter(each -> each.isDeclared()).map(each -> each.toSpec()).toList(),
                exchanges.stream().map(each -> each.spec().toDeclaration()).toList(),
                table.queues().stream().filter(shared).map(QueueProxy::spec).toList(),
                exchanges.stream().flatMap(each -> each.bindings().stream()).map(each -> each.toSpec())
                        .filter(binding -> binding.toExchange()
                                || table.queue(binding.destination()) instanceof QueueProxy queue && shared.test(queue))
                        .toList());
    }

    private DeclarationPlan plan(TopologyDeclarations declarations, @Nullable VirtualHost host) {
        String queueType = host == null ? VirtualHostMetadata.CLASSIC : host.policies().defaultQueueType();
        return new DeclarationPlan(declarations, host, queueType, config.filters(), true);
    }

    @Override
    public CompletableFuture<List<Rejection>> apply(TopologyDeclarations added, TopologyDeclarations removed) {
        return with(added.virtualHost(), host -> plan(added, host).deleting(removed).apply());
    }

    @Override
    public CompletableFuture<?> pauseTransfers(boolean paused) {
        List<CompletableFuture<?>> all = new ArrayList<>();
        hosts.values().forEach(host -> {
            BridgeQueueRegistry queues = host.extension(BridgeQueueRegistry.class);
            if (host.partition().isPartitioned()) {
                CompletableFuture<Void> done = new CompletableFuture<>();
                all.add(done);
                host.home().loop().execute(() -> queues.partitions().pauseTransfers(paused, () -> done.complete(null)));
            }
        });
        return CompletableFuture.allOf(all.toArray(CompletableFuture<?>[]::new));
    }

    @Override
    public CompletableFuture<List<String>> describeContents(String virtualHost) {
        return with(virtualHost, host -> describeSessions(host).thenCompose(
                sessions -> onQueues(host, EnginePartitionStore::describeMessages)
                        .thenApply(messages -> Stream.concat(sessions.stream(), messages.stream()).toList())));
    }

    private CompletableFuture<List<String>> describeSessions(VirtualHost host) {
        return BatchedLoopQuery.concat(contexts(), context -> BatchedLoopQuery.queryAll(
                context.loop(), engine.sessions(context.loop().index())::all, BatchedLoopQuery.CONNECTIONS,
                session -> session.host() != host || session.isShard()
                        ? null
                        : "connection " + session
                                + (session.isLink() ? " is a link that must be removed" : " is open")));
    }

    private static @Nullable String describeMessages(Queue queue) {
        QueueGauges gauges = queue.gauges();
        long count = (long) gauges.ready() + gauges.unsettled() + gauges.delayed() + gauges.pendingDeadLetters();
        return count == 0 || queue.kind() == QueueKind.HISTORY
                ? null
                : "queue '" + queue.name() + "' has " + CountFormat.format(count, "message");
    }

    @Override
    public CompletableFuture<Boolean> transfersTo(String virtualHost, String shard) {
        String link = BridgeConsumerSpec.SHARD_PREFIX + shard;
        return with(virtualHost, host -> onQueues(host, queue -> queue.transfersOver(link) ? queue.name() : null))
                .thenApply(queues -> !queues.isEmpty());
    }

    private CompletableFuture<List<String>> onQueues(VirtualHost host, Function<Queue, @Nullable String> query) {
        List<QueueProxy> queues = host.table().queues();
        return BatchedLoopQuery.concat(contexts(), context -> BatchedLoopQuery.query(context.loop(), queues,
                BatchedLoopQuery.CONSUMERS, proxy -> proxy.home() == context ? query.apply(proxy.queue()) : null));
    }

    private LoopContext[] contexts() {
        return IntStream.range(0, engine.loops()).mapToObj(engine::context).toArray(LoopContext[]::new);
    }

    private <T> CompletableFuture<T> with(String name, Function<VirtualHost, CompletableFuture<T>> operation) {
        return hosts.get(name) instanceof VirtualHost host
                ? operation.apply(host)
                : CompletableFuture.failedFuture(new IllegalStateException("this shard has no vhost '" + name + "'"));
    }
}
