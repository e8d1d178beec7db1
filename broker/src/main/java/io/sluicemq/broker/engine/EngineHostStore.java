package io.sluicemq.broker.engine;

import static java.util.concurrent.CompletableFuture.completedFuture;

import io.sluicemq.api.placement.VirtualHostCopy;
import io.sluicemq.api.placement.VirtualHostCopy.State;
import io.sluicemq.api.placement.VirtualHostSize;
import io.sluicemq.api.placement.VirtualHostStore;
import io.sluicemq.base.BackgroundWorker;
import io.sluicemq.base.ConcurrentCounter;
import io.sluicemq.broker.checkpoint.CheckpointCoordinator;
import io.sluicemq.broker.eventloop.LoopContext;
import io.sluicemq.broker.feature.move.HostExport;
import io.sluicemq.broker.feature.move.HostImport;
import io.sluicemq.broker.feature.move.HostSnapshot;
import io.sluicemq.broker.host.VirtualHost;
import io.sluicemq.broker.journal.TopologyRecord;
import io.sluicemq.store.Journal;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/** Checks the state of a copy and runs the steps of each operation on it. Immutable. */
record EngineHostStore(BrokerEngine engine, Map<String, VirtualHost> hosts, LoopContext[] contexts, Journal journal,
        ConcurrentCounter queueIds, CheckpointCoordinator checkpoints, BackgroundWorker worker)
        implements VirtualHostStore {

    @Override
    public Map<String, VirtualHostCopy> copies() {
        Map<String, VirtualHostCopy> copies = new LinkedHashMap<>();
        hosts.forEach((name, host) -> copies.put(name, host.placement().durableCopy()));
        return copies;
    }

    private VirtualHost complete(String name) {
        VirtualHost host = hosts.get(name);
        if (host == null || host.isDeleted() || host.placement().copy().state() == State.PARTIAL) {
            throw new IllegalStateException("this broker has no complete copy of vhost '" + name + "'");
        }
        return host;
    }

    private <T> CompletableFuture<T> on(String name, Function<VirtualHost, CompletableFuture<T>> operation) {
        return completedFuture(name).thenApply(this::complete).thenCompose(operation);
    }

    @Override
    public CompletableFuture<Void> activate(String name, long epoch) {
        return on(name, host -> host.placement().update(_ -> new VirtualHostCopy(State.ACTIVE, epoch, 0)));
    }

    @Override
    public CompletableFuture<Void> freeze(String name, long move) {
        return on(name, host -> host.placement().update(now -> new VirtualHostCopy(State.FROZEN, now.epoch(), move))
                .thenCompose(_ -> engine.accessChanged()));
    }

    @Override
    public CompletableFuture<VirtualHostSize> measure(String name) {
        return on(name, host -> HostSnapshot.take(host, contexts, false)).thenApply(HostSnapshot::size);
    }

    @Override
    public CompletableFuture<Long> freeBytes() {
        return worker.submit(() -> {
            try {
                return journal.freeBytes();
            } catch (IOException e) {
                throw new IllegalStateException("cannot determine the free disk space: " + e.getMessage(), e);
            }
        });
    }

    @Override
    public Export export(String name) {
        return new HostExport(complete(name), contexts, journal);
    }

    @Override
    public Import beginImport(String name, long epoch, long move) {
        if (hosts.containsKey(name)) {
            throw new IllegalStateException("this broker already has a vhost '" + name + "'");
        }
        VirtualHostCopy partial = new VirtualHostCopy(State.PARTIAL, epoch, move);
        return new HostImport(contexts[0], journal, queueIds, Features.newReplayer(engine.settings().addressSettings()),
                worker,
                (secret, state) -> engine.install(new TopologyRecord.HostPlaced(name, partial, secret), state)
                        // Only checkpoints describe the copy, and recovery may have to use the older of two.
                        .thenCompose(host -> host.recountImported()
                                .thenCompose(_ -> checkpoints.checkpoint())
                                .thenCompose(_ -> checkpoints.checkpoint())
                                .thenCompose(_ -> host.placement()
                                        .update(_ -> new VirtualHostCopy(State.FROZEN, epoch, move)))));
    }

    @Override
    public CompletableFuture<Void> delete(String name) {
        return engine.deleteVirtualHost(name);
    }
}
