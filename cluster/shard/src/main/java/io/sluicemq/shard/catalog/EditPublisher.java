package io.sluicemq.shard.catalog;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Publishes a shard's {@link CatalogEdit}s to the catalog. It runs on the executor of its {@link CatalogReplica}. */
final class EditPublisher {
    private static final Logger LOG = LoggerFactory.getLogger(EditPublisher.class);

    private final CatalogReplica replica;
    private final CatalogReplica.Host host;
    private final Executor delayed;
    private final List<CompletableFuture<Void>> waiters = new ArrayList<>();
    private boolean publishing;
    private boolean failed;

    EditPublisher(CatalogReplica replica, CatalogReplica.Host host, Executor delayed) {
        this.replica = replica;
        this.host = host;
        this.delayed = delayed;
    }

    void addWaiter(CompletableFuture<Void> waiter) {
        waiters.add(waiter);
    }

    void advance() {
        List<CatalogEdit> edits = replica.state().edits();
        if (edits.isEmpty() || failed || replica.unavailable() != null) {
            waiters.forEach(each -> each.complete(null));
            waiters.clear();
        } else if (!publishing) {
            publishing = true;
            var _ = replica
                    .update(catalog -> host.merge(catalog,
                            edits.stream().filter(each -> each.appliesTo(catalog)).toList()))
                    .thenCompose(_ -> replica.forget(edits))
                    .whenComplete((_, error) -> replica.run(() -> onEnded(error)));
        }
    }

    private void onEnded(@Nullable Throwable error) {
        publishing = false;
        if (error != null) {
            LOG.debug("Repeating the publication of edits", error);
            failed = true;
            delayed.execute(() -> replica.run(() -> failed = false));
        }
    }
}
