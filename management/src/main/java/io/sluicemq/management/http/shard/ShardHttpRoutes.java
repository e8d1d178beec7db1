package io.sluicemq.management.http.shard;

import io.sluicemq.api.admin.BrokerAdmin;
import io.sluicemq.api.admin.BrokerEvent;
import io.sluicemq.api.admin.ServerAdmin;
import io.sluicemq.api.bridge.BridgePolicy;
import io.sluicemq.api.bridge.BridgeStatus;
import io.sluicemq.api.shard.ShardList;
import io.sluicemq.api.shard.ShardMembership;
import io.sluicemq.api.shard.ShardNetwork;
import io.sluicemq.api.shard.ShardRequestException;
import io.sluicemq.api.users.AdminRole;
import io.sluicemq.base.AuditLogger;
import io.sluicemq.base.LogEvent;
import io.sluicemq.management.http.route.ApiException;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.management.http.route.ApiRequest;
import io.sluicemq.management.http.route.ApiResponse;
import io.sluicemq.management.http.route.HttpRoute;
import io.sluicemq.management.http.route.ShardRequests;
import io.sluicemq.management.http.route.ShardRequests.Outgoing;
import io.sluicemq.management.http.snapshot.BrokerSnapshotCache;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.BiConsumer;
import tools.jackson.databind.node.ObjectNode;

/** HTTP routes that show the shards and change their state. */
public record ShardHttpRoutes(BrokerAdmin broker, BrokerSnapshotCache snapshots, ServerAdmin server) {

    private static final String ONE = "/api/shards/{name}";

    public List<HttpRoute> routes() {
        return List.of(
                HttpRoute.get("/api/shards", AdminRole.MONITOR, "The state and load of each shard", this::list),
                HttpRoute.post(ONE + "/drain", AdminRole.ADMINISTRATOR,
                        "Starts to move a shard's clients and messages to the other shards", "empty", this::drain),
                HttpRoute.get(ONE + "/drain", AdminRole.ADMINISTRATOR, "What a draining shard still holds, and why",
                        call -> progress(remaining(call))),
                HttpRoute.post(ONE + "/drain/complete", AdminRole.ADMINISTRATOR,
                        "Allows the removal of a draining shard if it holds nothing; otherwise 202", "empty",
                        this::complete),
                HttpRoute.delete(ONE + "/drain", AdminRole.ADMINISTRATOR, "Cancels the drain of a shard",
                        call -> change(call, "cancelled the drain of", (all, name) -> all.setDraining(name, false))),
                HttpRoute.post(ONE + "/owner", AdminRole.ADMINISTRATOR, "Makes a shard the owner of the definitions",
                        "empty", call -> change(call, "gave the definitions to", ShardMembership::setOwner)),
                HttpRoute.post(ONE + "/forget", AdminRole.ADMINISTRATOR, "Gives up the data of a lost shard", "empty",
                        call -> change(call, "gave up the data of", ShardMembership::forget)));
    }

    private ShardNetwork network() {
        return server.shards().orElseThrow(() -> {
            var _ = broker.virtualHosts(); // throws on a cluster node without a leader
            return ApiException.notFound("this broker's configuration has no shards section");
        });
    }

    private ShardList.Shard find(ApiRequest call) {
        return network().list().find(call.path("name"))
                .orElseThrow(() -> ApiException.notFound("no shard '" + call.path("name") + "'"));
    }

    private ApiResponse list(ApiRequest call) {
        ShardList list = network().list();
        if (!(call.shards() instanceof ShardRequests shards)) {
            return ApiResponse.of(load(call));
        }
        Map<String, ApiResponse> loads = shards.names().stream().anyMatch(shards::isConnected)
                ? shards.gather(shards.origin(), false)
                : Map.of();
        return ApiResponse.ofEach(list.shards().stream().filter(each -> shards.names().contains(each.name())).toList(),
                shard -> {
                    ObjectNode json = ApiJson.object().put("name", shard.name())
                            .put("owner", shard.name().equals(list.owner()));
                    shard.urls().stream().map(Object::toString).forEach(json.putArray("urls")::add);
                    return loads.get(shard.name()) instanceof ApiResponse load
                            ? json.put("state", shard.drained() ? "drained" : shard.draining() ? "draining" : "running")
                                    .setAll(ApiJson.read(load.body()))
                            : json.put("state", "unavailable").put("reason", shards.missing().get(shard.name()));
                });
    }

    /** Returns this shard's figures in the caller's virtual hosts. */
    private ObjectNode load(ApiRequest call) {
        List<BridgeStatus> links = call.await(server.links().status()).stream()
                .filter(each -> each.mode() == BridgePolicy.Mode.SHARD
                        && call.canAccess(each.virtualHost()))
                .toList();
        ShardNetwork network = network();
        List<String> lost = network.list().peers().stream().map(ShardList.Shard::name)
                .filter(each -> network.unavailable(each) != null).toList();
        return ApiJson.object()
                .put("reason", lost.isEmpty() ? "" : "not connected to " + String.join(", ", lost))
                .put("messages", call.visibleVirtualHosts().stream()
                        .flatMap(host -> call.await(broker.virtualHost(host)).stream())
                        .mapToLong(host -> host.readyMessages() + host.unsettledMessages() + host.delayedMessages())
                        .sum())
                .put("connections", snapshots.connections(call).stream().filter(
                        each -> !each.user().equals(ShardNetwork.USER)
                                && call.canAccess(each.virtualHost()))
                        .count())
                .put("sent", links.stream().mapToLong(BridgeStatus::sent).sum())
                .put("received", links.stream().mapToLong(BridgeStatus::received).sum());
    }

    /** Runs at the owner. */
    private ApiResponse drain(ApiRequest call) {
        ShardList.Shard shard = find(call);
        ShardNetwork network = network();
        if (!shard.draining()) {
            if (shard.name().equals(network.list().owner())) {
                throw ApiException.conflict("shard " + shard.name()
                        + " owns the definitions; first give them to another shard with 'sluicemq shard owner'");
            }
            if (network.unavailable(shard.name()) instanceof String reason) {
                throw ApiException.conflict("shard " + shard.name() + " is unavailable: " + reason);
            }
        }
        return change(call, "started to drain", (all, name) -> all.setDraining(name, true));
    }

    /** Returns what keeps a shard from being removed: on all shards or, for a part, on this one. */
    private List<String> remaining(ApiRequest call) {
        ShardList.Shard shard = find(call);
        if (!(call.shards() instanceof ShardRequests shards)) {
            return new DrainProgress(broker, server, call, network().list()).remaining(shard.name());
        }
        if (!shard.draining()) {
            throw ApiException.conflict("shard " + shard.name() + " is not draining");
        }
        List<String> all = new ArrayList<>();
        Map<String, ApiResponse> parts = shards.gather(Outgoing.get("shards", shard.name(), "drain"), false);
        parts.values().forEach(
                part -> ApiJson.read(part.body()).path("remaining").forEach(each -> all.add(each.asString())));
        // Such a shard may hold messages that are in doubt, which only the draining shard can resolve.
        shards.names().stream().filter(each -> !parts.containsKey(each)).forEach(each -> all.add("shard " + each
                + " is unavailable: " + shards.missing().getOrDefault(each, "it has another list of shards")));
        return all;
    }

    private static ApiResponse progress(List<String> remaining) {
        return ApiResponse.of(remaining.isEmpty() ? 200 : 202,
                ApiJson.object().set("remaining", ApiJson.value(remaining)));
    }

    private ApiResponse complete(ApiRequest call) {
        List<String> remaining = remaining(call);
        if (remaining.isEmpty()) {
            remaining = remaining(call); // a scan can miss a message that moves between two queues
        }
        if (remaining.isEmpty() && !find(call).drained()) {
            var _ = change(call, "completed the drain of", ShardMembership::markDrained);
        }
        return progress(remaining);
    }

    private ApiResponse change(ApiRequest call, String verb, BiConsumer<ShardMembership, String> change) {
        String name = find(call).name();
        try {
            change.accept(server.shardMembership().orElseThrow(), name);
        } catch (ShardRequestException e) {
            ShardList list = network().list();
            throw list.isOwner() || network().unavailable(list.owner()) == null
                    ? ApiException.conflict(e.getMessage())
                    : new ApiException(503, "shard_unavailable", e.getMessage());
        }
        String text = verb + " shard " + name;
        AuditLogger.logChange(LogEvent.ADMIN_ACTION, call.actor().toString(), text);
        broker.recordEvent(BrokerEvent.Kind.ADMIN_ACTION, "", name, call.actor() + " " + text);
        return ApiResponse.of(204);
    }
}
