package io.sluicemq.metadata.store;

import io.sluicemq.metadata.config.ServerConfig;
import io.sluicemq.shard.catalog.Catalog;
import io.sluicemq.shard.catalog.CatalogReplica;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/** A running shard's way to the catalog. Thread-safe. */
public interface CatalogAccess {

    CatalogReplica catalog();

    /** Waits for an operation on the catalog, and throws as {@code ShardAdmin} describes. */
    <T> T await(CompletableFuture<T> operation);

    /** Places the virtual hosts that have no placement: first those for which the operator has chosen a shard. */
    Catalog place(Catalog current, ServerConfig settings, Map<String, String> requested);

    /** Waits until the other shards have applied the latest revision, unless the caller will do that later. */
    void awaitOtherShards();
}
