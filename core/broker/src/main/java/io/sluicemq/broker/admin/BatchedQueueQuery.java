package io.sluicemq.broker.admin;

import io.sluicemq.api.admin.QueueDescriptor;
import io.sluicemq.base.Loop;
import io.sluicemq.broker.eventloop.LoopQueries;
import io.sluicemq.broker.eventloop.QueueProxy;
import io.sluicemq.broker.queue.Queue;
import io.sluicemq.broker.routing.RoutingTable;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * Queries many queues on their loops in batches, so that both querying and merging take bounded time per iteration.
 * Each step runs on the loop that responded last; steps never overlap.
 */
public final class BatchedQueueQuery {

    /** Bounds the results that are held before the collector reduces them. */
    public static final int BATCH_SIZE = 1024;

    private record IndexedQueue(int index, QueueDescriptor info, Queue queue) {}

    private record IndexedResult<T>(int index, T result) {}

    private BatchedQueueQuery() {}

    /**
     * Queries each queue that still exists; completes after the last batch.
     *
     * @param tables maps a virtual host name to its routing table
     * @param collector receives each batch of results, in the order of {@code selected}
     */
    public static <T> CompletableFuture<Void> of(
            List<QueueDescriptor> selected, Function<String, RoutingTable<QueueProxy>> tables,
            BiFunction<QueueDescriptor, Queue, T> query, Consumer<List<T>> collector) {
        // The first batch starts in this call, so that an unknown virtual host is thrown to the caller.
        CompletableFuture<Void> done = queryBatch(batch(selected, 0), tables, query).thenAccept(collector);
        for (int from = BATCH_SIZE; from < selected.size(); from += BATCH_SIZE) {
            List<QueueDescriptor> batch = batch(selected, from);
            done = done.thenCompose(_ -> queryBatch(batch, tables, query)).thenAccept(collector);
        }
        return done;
    }

    private static List<QueueDescriptor> batch(List<QueueDescriptor> selected, int from) {
        return selected.subList(from, Math.min(selected.size(), from + BATCH_SIZE));
    }

    private static <T> CompletableFuture<List<T>> queryBatch(List<QueueDescriptor> batch,
            Function<String, RoutingTable<QueueProxy>> tables, BiFunction<QueueDescriptor, Queue, T> query) {
        Map<Loop, List<IndexedQueue>> byLoop = new HashMap<>();
        int index = 0;
        for (QueueDescriptor info : batch) {
            QueueProxy proxy = tables.apply(info.virtualHost()).queue(info.name());
            if (proxy != null) {
                byLoop.computeIfAbsent(proxy.home().loop(), home -> new ArrayList<>())
                        .add(new IndexedQueue(index, info, proxy.queue()));
            }
            index++;
        }
        List<CompletableFuture<List<IndexedResult<T>>>> parts = new ArrayList<>();
        byLoop.forEach((loop, queues) -> parts.add(LoopQueries.query(
                loop, queues,
                each -> each.queue().isRemoved()
                        ? null
                        : new IndexedResult<>(each.index(), query.apply(each.info(), each.queue())))));
        return LoopQueries.concat(parts).thenApply(all -> all.stream()
                .sorted(Comparator.comparingInt(IndexedResult::index))
                .map(IndexedResult::result)
                .toList());
    }
}
