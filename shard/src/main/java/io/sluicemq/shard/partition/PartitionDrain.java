package io.sluicemq.shard.partition;

import static java.util.concurrent.CompletableFuture.completedFuture;

import io.sluicemq.api.admin.PartitionStore;
import io.sluicemq.api.placement.VirtualHostStore;
import io.sluicemq.api.shard.Placement;
import io.sluicemq.api.shard.ShardRequestException;
import io.sluicemq.shard.catalog.Catalog;
import io.sluicemq.shard.catalog.CatalogReplica;
import io.sluicemq.shard.catalog.LocalShard;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Removes a draining shard's partitions from their placements once they are empty. The links between the partitions move
 * the messages. The state belongs to the serial executor.
 */
final class PartitionDrain {

    private static final String TRANSFERS = "partition-transfers";
    private static final int MAX_LISTED = 3;

    private final CatalogReplica catalog;
    private final PartitionStore store;
    private final VirtualHostStore copies;
    private final PartitionRequests requests;
    private final Executor executor;
    private final Executor delayed;

    /** The partitions that are draining, and what their latest inspection has found. */
    private final Map<LocalPartition, List<String>> obstacles = new LinkedHashMap<>();

    PartitionDrain(CatalogReplica catalog, PartitionStore store, VirtualHostStore copies, PartitionRequests requests,
            Executor executor, Executor delayed) {
        this.catalog = catalog;
        this.store = store;
        this.copies = copies;
        this.requests = requests;
        this.executor = executor;
        this.delayed = delayed;
        requests.serve(TRANSFERS, (shard, name) -> store.transfersTo(name, shard).thenApply(
                open -> open ? "shard " + requests.self() + " has transfers in flight or in doubt" : ""));
    }

    Stream<String> obstacles() {
        return obstacles.entrySet().stream().flatMap(each -> each.getValue().stream()
                .map(obstacle -> "partition of vhost '" + each.getKey().name + "': " + obstacle));
    }

    /** Starts to watch a partition if it is leaving. */
    void update(LocalPartition partition) {
        if (isLeaving(partition) && obstacles.putIfAbsent(partition, List.of()) == null) {
            inspect(partition);
        }
    }

    private boolean isLeaving(LocalPartition partition) {
        LocalShard shard = catalog.state();
        return shard.confirmed() && copies.copies().containsKey(partition.name)
                && shard.catalog().placements().get(partition.name) instanceof Placement placement
                && placement.epoch() == partition.epoch
                && (shard.list().isDraining(shard.name()) || !placement.shards().contains(shard.name()));
    }

    private void inspect(LocalPartition partition) {
        if (!isLeaving(partition)) {
            obstacles.remove(partition);
            return;
        }
        var _ = ifNone(store.describeContents(partition.name), () -> leave(partition))
                .whenCompleteAsync((found, error) -> {
                    obstacles.put(partition, error != null
                            ? List.of(ShardRequestException.reasonOf(error))
                            : found.stream().limit(MAX_LISTED).toList());
                    delayed.execute(() -> executor.execute(() -> inspect(partition)));
                }, executor);
    }

    private CompletableFuture<List<String>> leave(LocalPartition partition) {
        List<String> others = new ArrayList<>(partition.placementIn(catalog.state().catalog()).shards());
        if (!others.remove(requests.self())) {
            return copies.delete(partition.name).thenRun(catalog::onCopiesChanged).thenApply(_ -> List.of());
        }
        // Only this partition's high-water marks can resolve what the others have sent to it. Every shard must know of
        // the drain, so that none confirms a restored snapshot that takes clients again.
        CompletableFuture<List<String>> transfers = catalog.awaitApplied(catalog.state().catalog().memberNames())
                .thenCompose(_ -> requests.sendAll(others, TRANSFERS, partition.name))
                .thenApply(all -> all.stream().filter(each -> !each.isEmpty()).toList());
        return ifNone(transfers, () -> {
            // One inspection can miss a dead letter on its way between two queues.
            CompletableFuture<List<String>> contents = ifNone(
                    partition.seal(true).thenCompose(_ -> store.describeContents(partition.name)),
                    () -> store.describeContents(partition.name));
            return ifNone(contents,
                    () -> catalog.update(latest -> without(partition, latest)).thenApply(_ -> List.of()))
                    .whenCompleteAsync((_, _) -> {
                        var _ = partition.seal(false);
                    }, executor);
        });
    }

    private Catalog without(LocalPartition partition, Catalog latest) {
        Placement placement = partition.placementIn(latest);
        List<String> others = placement.shards().stream().filter(each -> !each.equals(requests.self())).toList();
        if (others.isEmpty()) {
            throw new ShardRequestException("it is the last partition; delete the vhost, or cancel the drain");
        }
        return latest.member(requests.self()).draining()
                ? latest.withPlacement(partition.name, placement.withShards(others))
                : latest;
    }

    /** Takes the next step if there is no obstacle. */
    private CompletableFuture<List<String>> ifNone(
            CompletableFuture<List<String>> inspection, Supplier<CompletableFuture<List<String>>> next) {
        return inspection.thenComposeAsync(found -> found.isEmpty() ? next.get() : completedFuture(found), executor);
    }
}
