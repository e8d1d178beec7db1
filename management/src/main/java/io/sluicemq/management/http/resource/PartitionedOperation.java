package io.sluicemq.management.http.resource;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.admin.MessageAction;
import io.sluicemq.api.admin.MessageOperationStatus;
import io.sluicemq.api.admin.MessageOperationStatus.State;
import io.sluicemq.api.admin.MessageSelection;
import io.sluicemq.management.http.route.ApiException;
import io.sluicemq.management.http.route.ApiRequest;
import io.sluicemq.management.http.route.ShardRequests;
import io.sluicemq.management.http.route.ShardRequests.Outgoing;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * Runs an operation on messages in one partition of a queue after the other, so that its count holds for the whole
 * queue. It continues after a partition has failed, and completes only if it has covered every selected message.
 */
final class PartitionedOperation {

    private final ShardRequests shards;
    private final ObjectNode request;
    private final String virtualHost;
    private final MessageSelection selection;
    private final boolean replays;
    private final Map<String, JsonNode> partitions;

    /** The latest JSON of the operation on each shard. */
    private final Map<String, JsonNode> parts = new LinkedHashMap<>();

    private final List<String> failures = new ArrayList<>();

    /** @throws ApiException if no shard has the queue */
    PartitionedOperation(ApiRequest call, ShardRequests shards, MessageSelection selection, MessageAction action) {
        this.shards = shards;
        this.request = call.json().deepCopy();
        this.virtualHost = call.virtualHost();
        this.selection = selection;
        this.replays = action.kind() == MessageAction.Kind.REPLAY;
        this.partitions = replays ? shards.partitions(virtualHost, action.routingKey()) : shards.partitions(call);
        shards.describeMissing().ifPresent(failures::add);
    }

    /** Has the contract of {@code MessageAdmin.apply}, and runs on a thread of its own. */
    CompletableFuture<MessageOperationStatus> start(
            Consumer<MessageOperationStatus> progress, CompletableFuture<?> cancellation) {
        return CompletableFuture.supplyAsync(() -> {
            boolean cancelled = false;
            for (String shard : partitions.keySet()) {
                cancelled |= !hasAll() && (cancellation.isDone() || !run(shard, progress, cancellation));
            }
            return hasAll() || (failures.isEmpty() && !cancelled)
                    ? status(State.COMPLETED, incompleteness())
                    : failures.isEmpty()
                            ? status(State.CANCELLED, null)
                            : status(State.FAILED, String.join("; ", failures));
        }, Thread::startVirtualThread);
    }

    /** Returns whether the count is reached, or every ID has been found. */
    private boolean hasAll() {
        int ids = replays ? 0 : selection.ids().size(); // a correlation ID selects any number of messages
        return sum("processed") >= Math.min(selection.limit(), ids == 0 ? Long.MAX_VALUE : ids);
    }

    /** Returns false if the operation has been cancelled. */
    private boolean run(String shard, Consumer<MessageOperationStatus> progress, CompletableFuture<?> cancellation) {
        try {
            JsonNode part = shards.call(shard,
                    shards.origin()
                            .withBody(request.put("count", selection.limit() - sum("processed")).put("wait", 1)));
            String path = Outgoing.get("operations", virtualHost, part.path("id").asString()).path();
            while (true) {
                parts.put(shard, part);
                String reason = "shard " + shard + ": " + part.path("reason").asString("");
                switch (part.path("state").asString()) {
                    case "running" -> progress.accept(status(State.RUNNING, null));
                    case "blocked" -> progress.accept(status(State.BLOCKED, reason));
                    case "failed" -> {
                        failures.add(reason);
                        return true;
                    }
                    case String ended -> {
                        return ended.equals("completed");
                    }
                }
                part = shards.call(shard, cancellation.isDone()
                        ? new Outgoing("DELETE", path, Map.of(), new byte[0])
                        : new Outgoing("GET", path, Map.of("wait", "1"), new byte[0]));
            }
        } catch (ApiException e) {
            if (parts.isEmpty() && (e.status() == 400 || e.status() == 403)) {
                throw e; // every shard would reject the request
            }
            failures.add(e.error().equals("shard_unavailable")
                    ? String.valueOf(e.getMessage())
                    : "shard " + shard + ": " + e.getMessage());
            return true;
        }
    }

    /** Returns why the completed parts of a replay may lack messages, or null. */
    private @Nullable String incompleteness() {
        return parts.entrySet().stream().filter(each -> replays && each.getValue().hasNonNull("reason"))
                .map(each -> "shard " + each.getKey() + ": " + each.getValue().get("reason").asString())
                .reduce((first, second) -> first + "; " + second).orElse(null);
    }

    private long sum(String field) {
        return parts.values().stream().mapToLong(each -> each.path(field).asLong()).sum();
    }

    private MessageOperationStatus status(State state, @Nullable String reason) {
        long ahead = partitions.entrySet().stream().filter(each -> !parts.containsKey(each.getKey()))
                .mapToLong(each -> each.getValue().path("messages_ready").asLong()).sum();
        long processed = sum("processed");
        // Each partition skips the IDs of the others.
        long skipped = selection.ids().isEmpty()
                ? sum("skipped")
                : state == State.COMPLETED && !hasAll() ? Math.max(0, selection.ids().size() - processed) : 0;
        return new MessageOperationStatus(state, sum("total") + ahead, sum("examined"), processed, skipped,
                sum("remaining") + ahead, reason == null ? null : new BrokerError.Unavailable(reason));
    }
}
