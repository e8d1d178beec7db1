package io.sluicemq.shard.partition;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.sluicemq.api.shard.ShardNetwork;
import io.sluicemq.api.shard.ShardRequestException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.BiFunction;
import java.util.function.Supplier;

/** Sends text requests to any shard, including this one. Handlers and results run on one serial executor. */
final class PartitionRequests {

    private final ShardNetwork network;
    private final Executor executor;
    private final Map<String, BiFunction<String, String, CompletableFuture<String>>> handlers = new HashMap<>();

    PartitionRequests(ShardNetwork network, Executor executor) {
        this.network = network;
        this.executor = executor;
    }

    String self() {
        return network.list().self();
    }

    /** Call before the network starts. The handler receives the requesting shard and the body. */
    void serve(String service, BiFunction<String, String, CompletableFuture<String>> handler) {
        handlers.put(service, handler);
        network.serve(service, (shard, body) -> submit(() -> handler.apply(shard, new String(body, UTF_8)))
                .thenApply(response -> response.getBytes(UTF_8)));
    }

    /** The failure names the shard. */
    CompletableFuture<String> send(String shard, String service, String body) {
        CompletableFuture<String> response = shard.equals(self())
                ? submit(() -> Objects.requireNonNull(handlers.get(service)).apply(shard, body))
                : network.request(shard, service, body.getBytes(UTF_8)).thenApply(bytes -> new String(bytes, UTF_8));
        return response.handleAsync((text, error) -> {
            if (error != null) {
                throw new ShardRequestException("shard " + shard + " (" + ShardRequestException.reasonOf(error) + ")");
            }
            return text;
        }, executor);
    }

    /** Waits for every shard, even after one has failed. */
    CompletableFuture<List<String>> sendAll(List<String> shards, String service, String body) {
        return all(shards.stream().map(shard -> send(shard, service, body)).toList());
    }

    <T> CompletableFuture<T> submit(Supplier<CompletableFuture<T>> operation) {
        return CompletableFuture.supplyAsync(operation, executor).thenCompose(result -> result);
    }

    static <T> CompletableFuture<List<T>> all(List<CompletableFuture<T>> futures) {
        return CompletableFuture.allOf(futures.toArray(CompletableFuture<?>[]::new))
                .thenApply(_ -> futures.stream().map(CompletableFuture::resultNow).toList());
    }
}
