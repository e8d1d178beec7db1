package io.sluicemq.shard.partition;

import static java.util.concurrent.CompletableFuture.completedFuture;

import io.sluicemq.api.admin.PartitionStore;
import io.sluicemq.api.admin.TopologyDeclarations;
import io.sluicemq.api.admin.TopologyDeclarations.Rejection;
import io.sluicemq.api.shard.Placement;
import io.sluicemq.api.shard.ShardRequestException;
import io.sluicemq.shard.catalog.Catalog;
import io.sluicemq.shard.catalog.CatalogReplica;
import io.sluicemq.shard.catalog.LocalShard;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Keeps one partition of this shard in line with the catalog. Its state belongs to the serial executor. */
final class LocalPartition {

    final String name;
    final long epoch;

    private final CatalogReplica catalog;
    private final PartitionStore store;
    private final PartitionStore.DeclarationWriter writer;
    private final Executor executor;

    /** Changes of the topology run one at a time, each with the latest catalog. */
    private CompletableFuture<?> lastChange = completedFuture(null);

    /** Null once the partition has all active declarations. */
    private @Nullable String refusal;
    private boolean sealed;

    /** Whether the partition was still being created. Until then, the active declarations can grow without it. */
    private boolean pending;

    LocalPartition(String name, long epoch, CatalogReplica catalog, PartitionStore store,
            PartitionStore.DeclarationWriter writer, Executor executor) {
        this.name = name;
        this.epoch = epoch;
        this.catalog = catalog;
        this.store = store;
        this.writer = writer;
        this.executor = executor;
        this.refusal = "this partition of vhost '" + name + "' is starting";
    }

    /** @throws ShardRequestException if the virtual host has been deleted */
    Placement placementIn(Catalog source) {
        if (source.placements().get(name) instanceof Placement placement && placement.epoch() == epoch) {
            return placement;
        }
        throw new ShardRequestException("vhost '" + name + "' was deleted");
    }

    /** A new, emptied or restored partition first creates the active declarations. */
    CompletableFuture<?> update() {
        boolean wasPending = pending;
        pending = placementIn(catalog.state().catalog()).pending().contains(catalog.state().name());
        if (refusal == null && !pending && !wasPending || !catalog.state().confirmed()) {
            return configure();
        }
        return change(declared -> store.apply(declared.active(), TopologyDeclarations.of(name, List.of()))
                .thenComposeAsync(failures -> {
                    refusal = failures.isEmpty()
                            ? null
                            : "this partition of vhost '" + name + "' lacks a declaration: " + describe(failures);
                    return configure();
                }, executor));
    }

    /** Completes with the version of the declarations that the partition has durably applied. */
    CompletableFuture<Long> applyChanges() {
        return change(declared -> store.apply(declared.added(), declared.removed()).thenApply(failures -> {
            if (!failures.isEmpty()) {
                throw new ShardRequestException(describe(failures));
            }
            return declared.version();
        }));
    }

    private static String describe(List<Rejection> failures) {
        return failures.getFirst().error().toString();
    }

    private <T> CompletableFuture<T> change(Function<PartitionDeclarations, CompletableFuture<T>> operation) {
        CompletableFuture<T> result = lastChange.handle((_, _) -> this).thenComposeAsync(_ -> {
            PartitionDeclarations declared = PartitionDeclarations.of(name, placementIn(catalog.state().catalog()));
            return configure().thenComposeAsync(_ -> operation.apply(declared), executor);
        }, executor);
        lastChange = result;
        return result;
    }

    CompletableFuture<?> seal(boolean value) {
        sealed = value;
        return configure();
    }

    private CompletableFuture<?> configure() {
        LocalShard shard = catalog.state();
        Placement placement = placementIn(shard.catalog());
        return store.configure(name, new PartitionStore.State(
                placement.shard().equals(shard.name()), shard.list().isDraining(shard.name()), sealed, refusal,
                PartitionDeclarations.of(name, placement).added(), writer));
    }
}
