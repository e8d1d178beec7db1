package io.sluicemq.management.http.shard;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.admin.BrokerAdmin;
import io.sluicemq.api.admin.ServerAdmin;
import io.sluicemq.api.shard.ShardAdmin;
import io.sluicemq.api.shard.ShardList;
import io.sluicemq.api.shard.ShardNetwork;
import io.sluicemq.api.users.AdminRole;
import io.sluicemq.management.http.route.ApiException;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.management.http.route.ApiRequest;
import io.sluicemq.management.http.route.ApiResponse;
import io.sluicemq.management.http.route.HttpRoute;
import io.sluicemq.management.http.route.ShardRequests;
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
                HttpRoute.post(ONE + "/catalog", AdminRole.ADMINISTRATOR, "Transfers the catalog to a shard", "empty",
                        call -> change(call, find(call).name(), "transferred the catalog to",
                                ShardAdmin::transferCatalog)),
                HttpRoute.post(ONE + "/accept", AdminRole.ADMINISTRATOR,
                        "Accepts the loss of the virtual hosts that a shard's data directory lacks", "empty",
                        call -> change(call, find(call).name(), "accepted the data directory of", ShardAdmin::accept)),
                HttpRoute.post("/api/shards/recover", AdminRole.ADMINISTRATOR,
                        "Recovers a lost catalog on the shard that is asked", "`force` (false)",
                        call -> change(call, network().list().self(), "recovered the catalog on",
                                (admin, _) -> admin.recoverCatalog(call.flag("force", false)))));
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
                            .put("catalog", shard.name().equals(list.catalog()));
                    call.administeredVirtualHosts().stream()
                            .filter(each -> requireNonNull(call.placement(each)).shard().equals(shard.name()))
                            .forEach(json.putArray("vhosts")::add);
                    shard.urls().stream().map(Object::toString).forEach(json.putArray("urls")::add);
                    return loads.get(shard.name()) instanceof ApiResponse load
                            ? json.setAll(ApiJson.read(load.body()))
                            : json.put("state", "unavailable").put("reason", shards.missing().get(shard.name()));
                });
    }

    /** Returns this shard's figures in the caller's virtual hosts. */
    private ObjectNode load(ApiRequest call) {
        ShardNetwork network = network();
        List<String> lost = network.list().peers().stream().map(ShardList.Shard::name)
                .filter(each -> network.unavailable(each) != null).toList();
        List<String> reasons = new ArrayList<>(server.shardAdmin().orElseThrow().problems());
        String self = network.list().self();
        boolean empty =
                call.allVirtualHosts().stream().noneMatch(each -> requireNonNull(call.placement(each)).involves(self));
        String state = network.list().isDraining(self)
                ? (empty ? "drained" : "draining")
                : (reasons.isEmpty() ? "running" : "degraded");
        if (!call.seesWholeBroker()) {
            reasons.clear(); // they name the virtual hosts of other tenants
        }
        if (!lost.isEmpty()) {
            reasons.add("not connected to " + String.join(", ", lost));
        }
        return ApiJson.object()
                .put("state", state)
                .put("reason", String.join("; ", reasons))
                .put("messages", call.visibleVirtualHosts().stream()
                        .flatMap(host -> call.await(broker.virtualHost(host)).stream())
                        .mapToLong(host -> host.readyMessages() + host.unsettledMessages() + host.delayedMessages())
                        .sum())
                .put("connections", snapshots.connections(call).stream().filter(
                        each -> !each.user().equals(ShardNetwork.USER)
                                && call.canAccess(each.virtualHost()))
                        .count());
    }

    private ApiResponse change(ApiRequest call, String name, String verb, BiConsumer<ShardAdmin, String> change) {
        ApiException.run(() -> change.accept(server.shardAdmin().orElseThrow(), name));
        call.audit(broker, "", name, verb + " shard " + name);
        return ApiResponse.of(204);
    }
}
