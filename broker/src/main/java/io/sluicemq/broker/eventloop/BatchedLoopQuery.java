package io.sluicemq.broker.eventloop;

import io.sluicemq.base.Loop;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Queries loop-owned state from any thread, one batch per iteration so that message traffic is not delayed. */
public final class BatchedLoopQuery {

    /** Batch sizes by kind of item. A batch of queues takes a few hundred microseconds. */
    public static final int QUEUES = 256;

    public static final int CONNECTIONS = 16;

    public static final int CONSUMERS = 256;

    private BatchedLoopQuery() {}

    public static <T> CompletableFuture<T> query(Loop loop, Supplier<T> query) {
        CompletableFuture<T> result = new CompletableFuture<>();
        loop.execute(() -> {
            try {
                result.complete(query.get());
            } catch (RuntimeException | Error e) {
                result.completeExceptionally(e);
            }
        });
        return result;
    }

    /** Queries items owned by {@code loop} and returns the non-null results in order. */
    public static <S, T> CompletableFuture<List<T>> query(Loop loop, List<S> items, int batchSize,
            Function<S, @Nullable T> query) {
        if (items.isEmpty()) {
            return CompletableFuture.completedFuture(List.of());
        }
        BatchTask<S, T> task = new BatchTask<>(loop, items, batchSize, query);
        loop.execute(task);
        return task.results;
    }

    /** Isolates a query: on failure, returns null and rethrows in a separate task on the loop. */
    public static <T> @Nullable T guarded(Loop loop, Supplier<@Nullable T> query) {
        try {
            return query.get();
        } catch (RuntimeException e) {
            loop.execute(() -> {
                throw e;
            });
        } catch (Error e) {
            loop.execute(() -> {
                throw e;
            });
        }
        return null;
    }

    public static <T> CompletableFuture<List<T>> concat(Collection<CompletableFuture<List<T>>> parts) {
        return CompletableFuture.allOf(parts.toArray(CompletableFuture<?>[]::new)).thenApply(all -> {
            List<T> sum = new ArrayList<>();
            parts.forEach(part -> sum.addAll(part.resultNow()));
            return sum;
        });
    }

    private static final class BatchTask<S, T> implements Runnable {

        private final Loop loop;
        private final List<S> items;
        private final int batchSize;
        private final Function<S, @Nullable T> query;
        private final List<T> found = new ArrayList<>();
        private final CompletableFuture<List<T>> results = new CompletableFuture<>();
        private int next;

        BatchTask(Loop loop, List<S> items, int batchSize, Function<S, @Nullable T> query) {
            this.loop = loop;
            this.items = items;
            this.batchSize = batchSize;
            this.query = query;
        }

        @Override
        public void run() {
            try {
                int end = Math.min(items.size(), next + batchSize);
                for (; next < end; next++) {
                    T result = query.apply(items.get(next));
                    if (result != null) {
                        found.add(result);
                    }
                }
            } catch (RuntimeException | Error e) {
                results.completeExceptionally(e);
                return;
            }
            if (next < items.size()) {
                loop.execute(this);
            } else {
                results.complete(found);
            }
        }
    }
}
