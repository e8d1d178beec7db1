package io.sluicemq.shard.move;

import io.sluicemq.api.placement.VirtualHostStore;
import io.sluicemq.api.shard.Placement;
import io.sluicemq.api.shard.ShardRequestException;
import io.sluicemq.shard.catalog.CatalogJson;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/** Serves the export of a frozen virtual host to the target. */
final class MoveSource extends MoveSide {
    private final String self;
    private final VirtualHostStore store;
    private final Executor executor;
    private VirtualHostStore.@Nullable Export export;
    private CompletableFuture<byte[]> response = new CompletableFuture<>();
    private long pieces;

    MoveSource(String self, String name, Placement.Move move, VirtualHostStore store, Executor executor) {
        super(name, move);
        this.self = self;
        this.store = store;
        this.executor = executor;
    }

    CompletableFuture<byte[]> open() {
        close(); // the target may have restarted
        pieces = 0;
        export = store.export(name);
        return respond(export.size().thenApply(size -> {
            if (MoveRules.refusal(size, move.discardNonPersistent()) instanceof String refusal) {
                throw new IllegalStateException(refusal);
            }
            return CatalogJson.encode(size);
        }));
    }

    CompletableFuture<byte[]> read(long piece) {
        if (export == null || piece != pieces || !response.isDone()) {
            throw new ShardRequestException("shard " + self + " has restarted the export");
        }
        pieces++;
        return respond(export.next());
    }

    /** After a failure the target waits for the cancellation, so that the catalog records this shard's reason. */
    private CompletableFuture<byte[]> respond(CompletableFuture<byte[]> result) {
        CompletableFuture<byte[]> current = new CompletableFuture<>();
        response = current;
        var _ = result.whenCompleteAsync((body, error) -> {
            if (error == null) {
                current.complete(body);
            } else if (!current.isDone()) {
                fail(MoveFailure.of(self, error));
            }
        }, executor);
        return current;
    }

    @Override
    void close() {
        response.completeExceptionally(new ShardRequestException("the move has ended"));
        if (export != null) {
            export.close();
            export = null;
        }
    }
}
