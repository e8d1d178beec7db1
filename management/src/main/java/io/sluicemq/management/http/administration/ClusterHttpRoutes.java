package io.sluicemq.management.http.administration;

import io.sluicemq.api.admin.ClusterAdmin;
import io.sluicemq.api.admin.ClusterStatus;
import io.sluicemq.api.admin.ServerAdmin;
import io.sluicemq.api.users.AdminRole;
import io.sluicemq.base.AuditLogger;
import io.sluicemq.base.LogEvent;
import io.sluicemq.management.http.route.ApiException;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.management.http.route.ApiRequest;
import io.sluicemq.management.http.route.ApiResponse;
import io.sluicemq.management.http.route.HttpRoute;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** HTTP routes for the cluster. Every node serves them itself, even without a leader. */
public final class ClusterHttpRoutes {

    private static final String NODE = "`node`: the node's name";

    /** Shorter than the response timeout, which a copy of the journal can exceed. */
    private static final long WAIT_SECONDS = 20;

    private static final int MAX_OPERATIONS = 16;

    private final ServerAdmin server;

    /** The latest changes by ID, oldest first. Guarded by this object. */
    private final SequencedMap<String, CompletableFuture<Boolean>> operations = new LinkedHashMap<>();

    public ClusterHttpRoutes(ServerAdmin server) {
        this.server = server;
    }

    public List<HttpRoute> routes() {
        return List.of(
                HttpRoute.get("/api/cluster", AdminRole.MONITOR, "This node's view of the cluster", this::status),
                HttpRoute.get("/api/cluster/can-stop", AdminRole.MONITOR,
                        "Whether a majority remains if a node stops", this::canStop)
                        .with("node", "string", "the node's name (default: this node)"),
                HttpRoute.get("/api/cluster/operation", AdminRole.ADMINISTRATOR,
                        "Waits for a change that returned 202", call -> await(call, call.query("id")))
                        .with("id", "string", "the `operation` of that response"),
                HttpRoute.post("/api/cluster/sync", AdminRole.ADMINISTRATOR,
                        "Waits until this node's files contain every confirmed change", "empty", call -> {
                            ApiException.run(() -> cluster().sync());
                            return status(call);
                        }),
                route("init", "Creates the cluster from this node's data", "empty", _ -> cluster().init()),
                route("add", "Copies the data to a node and makes it a member", NODE,
                        node -> cluster().add(required(node))),
                route("remove", "Removes a member", NODE, node -> cluster().remove(required(node))),
                route("replace", "Replaces a member whose data is lost", NODE,
                        node -> cluster().replace(required(node))),
                route("transfer", "Transfers leadership", NODE + " (optional)", node -> cluster().transfer(node)));
    }

    /** @param change receives the node's name, or null if the request has none */
    private HttpRoute route(String action, String summary, String body, Consumer<@Nullable String> change) {
        return HttpRoute.post("/api/cluster/" + action, AdminRole.ADMINISTRATOR, summary, body, call -> {
            String node = call.textOrNull("node");
            return start(call, () -> {
                ApiException.run(() -> change.accept(node));
                AuditLogger.logChange(LogEvent.CLUSTER_AUDIT, call.actor().toString(),
                        "cluster " + action + (node == null ? "" : " " + node));
            });
        });
    }

    private ClusterAdmin cluster() {
        return server.cluster()
                .orElseThrow(() -> ApiException.notFound("this broker's configuration has no cluster section"));
    }

    private ApiResponse start(ApiRequest call, Runnable change) {
        String id = UUID.randomUUID().toString();
        synchronized (this) {
            if (operations.size() == MAX_OPERATIONS && !operations.firstEntry().getValue().isDone()) {
                throw ApiException.conflict("another cluster change is in progress");
            }
            operations.put(id, CompletableFuture.runAsync(change, Thread::startVirtualThread).thenApply(_ -> true));
            if (operations.size() > MAX_OPERATIONS) {
                operations.pollFirstEntry();
            }
        }
        return await(call, id);
    }

    private ApiResponse await(ApiRequest call, @Nullable String id) {
        return call.await(operation(id).copy().completeOnTimeout(false, WAIT_SECONDS, TimeUnit.SECONDS))
                ? status(call)
                : ApiResponse.of(202, ApiJson.object().put("operation", id));
    }

    private synchronized CompletableFuture<Boolean> operation(@Nullable String id) {
        CompletableFuture<Boolean> found = operations.get(id);
        if (found == null) {
            throw ApiException.notFound("this node has no operation '" + id + "'; check the cluster's status");
        }
        return found;
    }

    private static String required(@Nullable String node) {
        if (node == null) {
            throw ApiException.badRequest("node is missing from the request");
        }
        return node;
    }

    private ApiResponse canStop(ApiRequest call) {
        String node = Objects.requireNonNullElse(call.query("node"), cluster().status().node());
        Optional<String> objection = ApiException.call(() -> cluster().stopObjection(node));
        return ApiResponse.of(ApiJson.object()
                .put("node", node)
                .put("can_stop", objection.isEmpty())
                .put("reason", objection.orElse("")));
    }

    private ApiResponse status(ApiRequest call) {
        ClusterStatus status = cluster().status();
        ObjectNode json = ApiJson.object()
                .put("cluster_id", status.clusterId())
                .put("node", status.node())
                .put("state", status.state().label())
                .put("reason", status.blockedReason().orElse(""))
                .put("leader", status.leader())
                .put("term", status.term())
                .put("commit_index", status.commitIndex())
                .put("elections", status.elections())
                .put("failures_tolerated", status.failuresTolerated())
                .put("record_version", status.recordVersion())
                .put("commit_wait_ms", status.commitWaitMillis());
        json.put("stalled", status.stalled());
        status.waitingFor().forEach(json.putArray("waiting_for")::add);
        ArrayNode members = json.putArray("members");
        status.members().forEach(member -> members.addObject()
                .put("name", member.name())
                .put("address", member.address())
                .put("voter", member.voter())
                .put("state", member.state().label())
                .put("lag_entries", member.lagEntries())
                .put("synced_index", member.syncedIndex())
                .put("synced_age_ms", member.syncedAgeMillis())
                .put("sync_ms", member.syncMillis())
                .put("usable_bytes", member.usableBytes())
                .put("low_on_disk", member.lowOnDisk())
                .put("version", member.version())
                .put("max_record_version", member.maxRecordVersion()));
        return ApiResponse.of(json);
    }
}
