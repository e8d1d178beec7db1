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
import java.util.Map;
import java.util.TreeMap;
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

    /** A recovery of the catalog can add declarations that clients already use on other partitions. */
    private long generation;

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
        long previous = generation;
        generation = catalog.state().catalog().revision().generation();
        pending = placementIn(catalog.state().catalog()).pending().contains(catalog.state().name());
        if (refusal == null && !pending && !wasPending && generation == previous || !catalog.state().confirmed()) {
            return configure();
        }
        // The pending ones route messages on the other partitions. Their rejections are reported by applyChanges.
        TopologyDeclarations none = TopologyDeclarations.of(name, List.of());
        return change(declared -> store.apply(declared.active(), none)
                .thenComposeAsync(failures -> store.apply(declared.added(), none).thenApply(_ -> failures), executor)
                .thenComposeAsync(failures -> {
                    refusal = failures.isEmpty()
                            ? null
                            : "this partition of vhost '" + name + "' lacks a declaration: " + describe(failures);
                    return configure();
                }, executor));
    }

    /** Completes when the partition has durably applied the pending changes that it does not reject. */
    CompletableFuture<PartitionDeclarations.Outcome> applyChanges() {
        return change(declared -> store.apply(declared.added(), declared.removed()).thenApply(failures -> {
            List<Object> changes = declared.pending();
            Map<Integer, String> rejections = new TreeMap<>();
            failures.forEach(each -> rejections.put(
                    changes.indexOf(each.spec()), "shard " + catalog.state().name() + " (" + each.error() + ")"));
            return new PartitionDeclarations.Outcome(declared.version(), rejections);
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
