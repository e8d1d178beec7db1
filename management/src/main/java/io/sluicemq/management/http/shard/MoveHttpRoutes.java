package io.sluicemq.management.http.shard;

import io.sluicemq.api.admin.BrokerAdmin;
import io.sluicemq.api.admin.ServerAdmin;
import io.sluicemq.api.shard.MoveAdmin;
import io.sluicemq.api.shard.ShardAdmin;
import io.sluicemq.api.shard.ShardRequestException;
import io.sluicemq.api.users.AdminRole;
import io.sluicemq.management.http.route.ApiException;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.management.http.route.ApiRequest;
import io.sluicemq.management.http.route.ApiResponse;
import io.sluicemq.management.http.route.HttpRoute;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import tools.jackson.databind.node.ObjectNode;

/** HTTP routes that move a virtual host to another shard, and drain a shard. */
public record MoveHttpRoutes(BrokerAdmin broker, ServerAdmin server) {

    private static final String MOVE = "/api/vhosts/{vhost}/move";
    private static final String DRAIN = "/api/shards/{name}/drain";
    private static final String OPTIONS = "`discard_non_persistent` (false), `dry_run` (false)";

    public List<HttpRoute> routes() {
        AdminRole role = AdminRole.ADMINISTRATOR;
        return List.of(
                HttpRoute.get("/api/shards/moves", role, "The virtual hosts that are moving or whose move failed",
                        this::list),
                HttpRoute.post(MOVE, role, "Previews or starts the move of a virtual host", "`to`, " + OPTIONS,
                        this::move),
                HttpRoute.get(MOVE, role, "The progress or outcome of the latest move",
                        call -> ApiResponse.of(status(call, virtualHost(call)))),
                HttpRoute.delete(MOVE, role, "Cancels a move that is not committed", this::cancelMove),
                HttpRoute.post(DRAIN, role, "Previews or starts the move of all virtual hosts of a shard", OPTIONS,
                        this::drain),
                HttpRoute.get(DRAIN, role, "What a draining shard still holds, and why", this::drainStatus),
                HttpRoute.delete(DRAIN, role, "Ends the drain of a shard", this::cancelDrain));
    }

    private ShardAdmin shards() {
        return server.shardAdmin().orElseThrow(() -> {
            var _ = broker.virtualHosts(); // throws on a cluster node without a leader
            return ApiException.notFound("this broker's configuration has no shards section");
        });
    }

    private String virtualHost(ApiRequest call) {
        String name = call.path("vhost");
        if (!shards().view().placements().containsKey(name)) {
            throw ApiException.notFound("no vhost '" + name + "'");
        }
        return name;
    }

    private String shard(ApiRequest call) {
        return server.shards().flatMap(network -> network.list().find(call.path("name")))
                .orElseThrow(() -> ApiException.notFound("no shard '" + call.path("name") + "'")).name();
    }

    private <T> T await(ApiRequest call, Function<MoveAdmin, CompletableFuture<T>> operation) {
        CompletableFuture<T> result = operation.apply(shards().moves());
        try {
            return call.await(result);
        } catch (ShardRequestException e) {
            throw ApiException.conflict(e.getMessage());
        } catch (ApiException e) {
            // A write to the catalog cannot be withdrawn.
            throw result.isCancelled()
                    ? new ApiException(503, "timeout", "timeout waiting for the shards; a change may still take effect")
                    : e;
        }
    }

    private ApiResponse list(ApiRequest call) {
        List<ObjectNode> moves = shards().view().placements().entrySet().stream()
                .filter(each -> each.getValue().move() != null || !each.getValue().moveFailure().isEmpty())
                .map(each -> status(call, each.getKey()))
                .toList();
        return ApiResponse.of(ApiJson.array().addAll(moves));
    }

    private ObjectNode status(ApiRequest call, String name) {
        MoveAdmin.MoveStatus status = await(call, moves -> moves.moveStatus(name));
        return ApiJson.object()
                .put("vhost", name)
                .put("state", status.target() != null ? "moving" : status.reason().isEmpty() ? "idle" : "failed")
                .put("shard", status.shard())
                .put("target", status.target())
                .put("copied_bytes", status.copiedBytes())
                .put("total_bytes", status.totalBytes())
                .put("reason", status.reason());
    }

    private static ObjectNode toJson(MoveAdmin.Preview preview) {
        return ApiJson.object()
                .put("vhost", preview.virtualHost())
                .put("shard", preview.shard())
                .put("target", preview.target())
                .put("messages", preview.size().messages())
                .put("bytes", preview.size().bytes())
                .put("non_persistent_messages", preview.size().nonPersistentMessages())
                .put("expected_ms", preview.expectedMillis())
                .put("refusal", preview.refusal());
    }

    private static boolean discards(ApiRequest call) {
        return call.flag("discard_non_persistent", false);
    }

    private static String optionText(ApiRequest call) {
        return discards(call) ? ", discarding non-persistent messages" : "";
    }

    private ApiResponse move(ApiRequest call) {
        String name = virtualHost(call);
        String target = call.text("to");
        if (call.flag("dry_run", false)) {
            return ApiResponse.of(toJson(await(call, moves -> moves.previewMove(name, target, discards(call)))));
        }
        MoveAdmin.Preview preview = await(call, moves -> moves.startMove(name, target, discards(call)));
        call.audit(broker, "", name, "started to move vhost '" + name + "' to shard " + target + optionText(call));
        return ApiResponse.of(202, toJson(preview));
    }

    private ApiResponse cancelMove(ApiRequest call) {
        String name = virtualHost(call);
        var _ = await(call, moves -> moves.cancelMove(name));
        call.audit(broker, "", name, "cancelled the move of vhost '" + name + "'");
        return ApiResponse.of(204);
    }

    private ApiResponse drain(ApiRequest call) {
        boolean dryRun = call.flag("dry_run", false);
        List<MoveAdmin.Preview> previews = await(call, moves -> dryRun
                ? moves.previewDrain(shard(call), discards(call))
                : moves.startDrain(shard(call), discards(call)));
        if (!dryRun) {
            call.audit(broker, "", call.path("name"), "started to drain shard " + call.path("name") + optionText(call));
        }
        ObjectNode json = ApiJson.object();
        json.putArray("moves").addAll(previews.stream().map(MoveHttpRoutes::toJson).toList());
        return ApiResponse.of(dryRun ? 200 : 202, json);
    }

    private ApiResponse drainStatus(ApiRequest call) {
        MoveAdmin.DrainStatus status = await(call, moves -> moves.drainStatus(shard(call)));
        String state = status.remaining().isEmpty() ? "drained" : status.blocked() ? "blocked" : "draining";
        return ApiResponse.of(ApiJson.object()
                .put("state", status.requested() ? state : "none")
                .set("remaining", ApiJson.value(status.remaining())));
    }

    private ApiResponse cancelDrain(ApiRequest call) {
        var _ = await(call, moves -> moves.cancelDrain(shard(call)));
        call.audit(broker, "", call.path("name"), "ended the drain of shard " + call.path("name"));
        return ApiResponse.of(204);
    }
}
