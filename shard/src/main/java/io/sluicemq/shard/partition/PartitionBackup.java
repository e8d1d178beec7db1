package io.sluicemq.shard.partition;

import static java.util.concurrent.CompletableFuture.completedFuture;

import io.sluicemq.api.admin.PartitionStore;
import io.sluicemq.api.shard.ShardNetwork;
import io.sluicemq.api.shard.ShardRequestException;
import io.sluicemq.shard.catalog.Catalog;
import io.sluicemq.shard.catalog.CatalogReplica;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Gives all shards that have partitions one consistent <em>backup set</em>. They pause their transfers, each pins a
 * position of its journal, and they resume. The first of these shards coordinates, one set at a time.
 *
 * <p>The public methods are thread-safe and do not block. The state belongs to one serial executor.
 */
public final class PartitionBackup {

    private static final String PREPARE = "backup-prepare";
    private static final String PENDING = "backup-pending";
    private static final String PAUSE = "backup-pause";
    private static final String PIN = "backup-pin";
    private static final String RESUME = "backup-resume";
    private static final String COMMIT = "backup-commit";

    /** This shard's pinned positions. It is called on the serial executor, and may block. */
    public interface Positions {

        /** Returns a name that no other set has. */
        String newSetName();

        /** Keeps the journal's present contents readable. */
        void pin(String set);

        /** Makes a pinned position that of the next backup, and discards the others. */
        void commit(String set);

        /** Returns whether a committed position awaits its backup. */
        boolean isPending();
    }

    private final CatalogReplica catalog;
    private final PartitionStore store;
    private final PartitionRequests requests;
    private final Positions positions;
    private final Executor executor;
    private CompletableFuture<String> lastSet = completedFuture("");

    /** The set for which the transfers are paused, or null. */
    private @Nullable String paused;

    /**
     * Registers with the network, which must not have started.
     *
     * @param executor runs one task at a time, in order, and never within the call
     * @param timeout runs a task after the longest permitted pause. A set whose pause it ends fails.
     */
    public PartitionBackup(CatalogReplica catalog, ShardNetwork network, PartitionStore store, Positions positions,
            Executor executor, Executor timeout) {
        this.catalog = catalog;
        this.store = store;
        this.positions = positions;
        this.executor = executor;
        this.requests = new PartitionRequests(network, executor);
        requests.serve(PREPARE, (shard, _) -> coordinate(shard));
        requests.serve(PENDING, (_, _) -> completedFuture(String.valueOf(positions.isPending())));
        requests.serve(PAUSE, (_, set) -> {
            paused = set;
            CompletableFuture<String> response = store.pauseTransfers(true).thenApply(_ -> "");
            timeout.execute(() -> executor.execute(() -> {
                resume(set);
                response.completeExceptionally(new ShardRequestException("its journal did not sync in time"));
            }));
            return response;
        });
        requests.serve(PIN, (_, set) -> {
            positions.pin(set);
            return completedFuture("");
        });
        requests.serve(RESUME, (_, set) -> resume(set)
                ? completedFuture("")
                : CompletableFuture.failedFuture(new ShardRequestException("its pause ended too early")));
        requests.serve(COMMIT, (_, set) -> {
            positions.commit(set);
            return completedFuture("");
        });
    }

    /** Completes when this shard, which must be one of {@link Catalog#backupShards}, has a position for its next backup. */
    public CompletableFuture<?> prepare() {
        return requests.submit(() -> positions.isPending()
                ? completedFuture("")
                : requests.send(catalog.state().catalog().backupShards().getFirst(), PREPARE, ""));
    }

    /** Backups that start at the same time share the set of the first. */
    private CompletableFuture<String> coordinate(String requester) {
        lastSet = lastSet.exceptionally(_ -> "")
                .thenCompose(_ -> requests.send(requester, PENDING, ""))
                .thenComposeAsync(pending -> Boolean.parseBoolean(pending) ? completedFuture("") : createSet(),
                        executor);
        return lastSet;
    }

    private CompletableFuture<String> createSet() {
        List<String> shards = catalog.state().catalog().backupShards();
        String set = positions.newSetName();
        CompletableFuture<?> pinned =
                requests.sendAll(shards, PAUSE, set).thenCompose(_ -> requests.sendAll(shards, PIN, set));
        CompletableFuture<?> resumed =
                pinned.handle((_, _) -> set).thenCompose(_ -> requests.sendAll(shards, RESUME, set));
        return CompletableFuture.allOf(pinned, resumed)
                .thenCompose(_ -> requests.sendAll(shards, COMMIT, set))
                .thenApply(_ -> set);
    }

    /** Returns whether the transfers were still paused for the set. */
    private boolean resume(String set) {
        if (!set.equals(paused)) {
            return false;
        }
        paused = null;
        var _ = store.pauseTransfers(false);
        return true;
    }
}
