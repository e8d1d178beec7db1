package io.sluicemq.management.http.administration;

import io.sluicemq.api.admin.BrokerAdmin;
import io.sluicemq.api.admin.BrokerOverview;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.admin.ServerAdmin;
import io.sluicemq.api.admin.VirtualHostMetadata;
import io.sluicemq.api.admin.VirtualHostView;
import io.sluicemq.api.shard.Placement;
import io.sluicemq.api.topology.TopologyOperations.ExchangeSpec;
import io.sluicemq.api.users.AdminRole;
import io.sluicemq.base.ImmutableCopy;
import io.sluicemq.management.http.route.ApiException;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.management.http.route.ApiRequest;
import io.sluicemq.management.http.route.ApiResponse;
import io.sluicemq.management.http.route.CommonJsonFields;
import io.sluicemq.management.http.route.HttpRoute;
import io.sluicemq.management.http.route.RecordJson;
import io.sluicemq.management.http.snapshot.BrokerSnapshotCache;
import io.sluicemq.management.http.snapshot.QueueHealth;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** HTTP routes for broker statistics, virtual hosts and the compaction of the journal. */
public record BrokerHttpRoutes(BrokerAdmin broker, BrokerSnapshotCache snapshots, ServerAdmin server) {

    public List<HttpRoute> routes() {
        return List.of(
                HttpRoute.get("/api/overview", AdminRole.MONITOR, "Broker statistics", this::overview),
                HttpRoute.get("/api/whoami", AdminRole.MONITOR, "The authenticated user", this::whoami),
                HttpRoute.get("/api/vhosts", AdminRole.MONITOR, "The virtual hosts that the user may use or administer",
                        this::virtualHosts),
                HttpRoute.get("/api/vhosts/{vhost}", AdminRole.MONITOR, "A virtual host", this::virtualHost),
                HttpRoute.put("/api/vhosts/{vhost}", AdminRole.ADMINISTRATOR, "Creates or updates a virtual host",
                        "optional `description`, `tags`, `default_queue_type` and `shards`",
                        this::putVirtualHost),
                HttpRoute.delete("/api/vhosts/{vhost}", AdminRole.ADMINISTRATOR,
                        "Deletes a virtual host with its messages and permissions", this::deleteVirtualHost),
                HttpRoute.post("/api/fence", AdminRole.ADMINISTRATOR,
                        "Stops serving clients for a switch to the standby", "`fenced` (false to cancel the switch)",
                        call -> {
                            ApiException.run(() -> server.setFenced(call.actor(), call.flag("fenced", true)));
                            return ApiResponse.of(ApiJson.object());
                        }),
                HttpRoute.get("/api/journal/compaction", AdminRole.ADMINISTRATOR,
                        "The progress of the latest requested compaction",
                        _ -> ApiResponse.of(RecordJson.write(server.journalCompaction()))),
                HttpRoute.post("/api/journal/compaction", AdminRole.ADMINISTRATOR,
                        "Starts to reclaim all unused space of the journal", "empty",
                        call -> ApiResponse.of(RecordJson.write(server.compactJournal(call.actor())))));
    }

    // ---- statistics

    private ApiResponse overview(ApiRequest call) {
        BrokerOverview overview = call.await(broker.overview());
        if (!call.seesWholeBroker()) {
            overview = snapshots.totals(call, call.visibleVirtualHosts()).restrict(overview);
        }
        Map<Counter, Long> counters = overview.counters();
        ObjectNode json = NodeHttpRoutes.versions(server)
                .put("rates_mode", "basic")
                .put("disable_stats", false)
                .put("default_queue_type", VirtualHostMetadata.CLASSIC)
                .put("management_version", server.version())
                .put("cluster_name", server.nodeName())
                .put("clustered", server.cluster().isPresent())
                .put("node", server.nodeName())
                .put("started", server.startedMillis())
                .put("uptime", System.currentTimeMillis() - server.startedMillis());
        json.putObject("object_totals")
                .put("connections", counters.get(Counter.CONNECTIONS))
                .put("channels", counters.get(Counter.CHANNELS))
                .put("queues", counters.get(Counter.QUEUES))
                .put("exchanges", exchanges(call))
                .put("consumers", counters.get(Counter.CONSUMERS));
        long ready = counters.getOrDefault(Counter.READY_MESSAGES, 0L);
        long unsettled = counters.getOrDefault(Counter.UNSETTLED_MESSAGES, 0L);
        json.putObject("queue_totals")
                .put("messages", ready + unsettled + counters.getOrDefault(Counter.DELAYED_MESSAGES, 0L))
                .put("messages_ready", ready)
                .put("messages_unacknowledged", unsettled)
                .put("messages_delayed", counters.getOrDefault(Counter.DELAYED_MESSAGES, 0L));
        json.set("message_stats", CommonJsonFields.stats(overview.rates()));
        json.putObject("memory")
                .put("message_bytes", overview.memoryBytes())
                .put("message_limit_bytes", overview.memoryLimitBytes());
        overview.resourceAlarm().ifPresentOrElse(
                alarm -> json.set("resource_alarm", RecordJson.write(alarm)), () -> json.putNull("resource_alarm"));
        json.put("blocked_links", QueueHealth.of(call, server).blockedLinks());
        server.standby().ifPresent(standby -> json.putObject("standby").put("fenced", standby.fenced())
                .put("missing", standby.recoveryPointAgeMillis().isEmpty())
                .put("recovery_point_age_ms", standby.recoveryPointAgeMillis().orElse(0)));
        ObjectNode byKey = json.putObject("counters");
        new TreeMap<>(counters).forEach((counter, value) -> byKey.put(counter.key(), value));
        json.set("loops", ApiJson.tree(overview.loops()));
        ArrayNode listeners = json.putArray("listeners");
        server.listeners().forEach(each -> listeners.addObject()
                .put("node", server.nodeName())
                .put("name", each.name())
                .put("protocol", each.protocol())
                .put("ip_address", each.host())
                .put("port", each.port()));
        ArrayNode types = json.putArray("exchange_types");
        ExchangeSpec.TYPES.forEach(type -> types.addObject().put("name", type).put("enabled", true));
        return ApiResponse.of(json);
    }

    /** Includes predeclared exchanges, as RabbitMQ does. */
    private int exchanges(ApiRequest call) {
        return call.visibleVirtualHosts().stream().mapToInt(broker::exchangeCount)
                .sum();
    }

    private ApiResponse whoami(ApiRequest call) {
        ObjectNode json = ApiJson.object().put("name", call.login().user().name());
        json.putArray("tags").add(call.login().roleLabel());
        return ApiResponse.of(json);
    }

    // ---- virtual hosts

    /** Also lists the virtual hosts that no shard reports, without their figures. */
    private ApiResponse virtualHosts(ApiRequest call) {
        Set<String> served = ImmutableCopy.ofSet(broker.virtualHosts());
        List<String> names = call.administeredVirtualHosts();
        Map<String, CompletableFuture<Optional<VirtualHostView>>> views =
                names.stream().filter(served::contains).collect(Collectors.toMap(name -> name, broker::virtualHost));
        ArrayNode rows = ApiJson.array();
        for (String name : names) {
            if (views.get(name) instanceof CompletableFuture<Optional<VirtualHostView>> view) {
                call.await(view).ifPresent(found -> rows.add(json(call, found)));
            } else if (call.placement(name) != null) {
                rows.addObject().put("name", name).setAll(placement(call, name));
            }
        }
        return ApiResponse.of(rows);
    }

    /** Has no fields without shards. */
    private static ObjectNode placement(ApiRequest call, String name) {
        return call.placement(name) instanceof Placement placement
                ? ApiJson.object().set("shards", ApiJson.value(List.of(placement.shard())))
                : ApiJson.object();
    }

    private ApiResponse virtualHost(ApiRequest call) {
        String name = call.administeredVirtualHost();
        return ApiResponse.of(json(call, call.await(broker.virtualHost(name))
                .orElseThrow(() -> ApiException.notFound("no vhost '" + name + "'"))));
    }

    private ApiResponse putVirtualHost(ApiRequest call) {
        String name = call.path("vhost");
        VirtualHostMetadata metadata = metadata(call, server.virtualHostMetadata(name));
        List<String> shards = call.texts("shards");
        if (shards.size() > 1) {
            throw ApiException
                    .badRequest("a vhost is on one shard; to spread a queue, federate it between several vhosts");
        }
        String shard = shards.isEmpty() ? null : shards.getFirst();
        return ApiResponse
                .of(ApiException.call(() -> server.putVirtualHost(call.actor(), name, metadata, shard)) ? 201 : 204);
    }

    /** Reads a virtual host's attributes from the body or its {@code metadata}; absent ones are unchanged. */
    static VirtualHostMetadata metadata(ApiRequest call, VirtualHostMetadata current) {
        VirtualHostMetadata before =
                call.json().path("metadata") instanceof ObjectNode inner
                        ? metadata(call.withBody(inner), current)
                        : current;
        for (String unsupported : List.of("tracing", "protected_from_deletion")) {
            if (call.flag(unsupported, false)) {
                throw ApiException.badRequest(unsupported + " is not supported");
            }
        }
        JsonNode array = call.json().path("tags");
        Stream<String> tags = array.isArray() && array.valueStream().allMatch(JsonNode::isString)
                ? array.valueStream().map(JsonNode::asString)
                : Stream.of(call.text("tags", String.join(",", before.tags())).split(",", -1));
        String type = call.text("default_queue_type", call.text("defaultqueuetype", ""));
        return new VirtualHostMetadata(
                call.text("description", before.description()),
                tags.map(String::strip).filter(tag -> !tag.isEmpty()).toList(),
                switch (type) {
                    case "", "undefined" -> before.defaultQueueType(); // RabbitMQ 3 exports the word
                    case VirtualHostMetadata.CLASSIC, VirtualHostMetadata.QUORUM -> type;
                    default -> throw ApiException.badRequest(
                            "default_queue_type is '" + type + "': expected classic or quorum");
                });
    }

    /** Has the attributes at the top level and again in {@code metadata}, as RabbitMQ does. */
    static ObjectNode json(VirtualHostMetadata metadata) {
        ObjectNode json = ApiJson.object().put("description", metadata.description());
        json.set("tags", ApiJson.value(metadata.tags()));
        json.put("default_queue_type", metadata.defaultQueueType());
        return json.set("metadata", json.deepCopy());
    }

    private ApiResponse deleteVirtualHost(ApiRequest call) {
        if (!ApiException.call(() -> server.deleteVirtualHost(call.actor(), call.path("vhost")))) {
            throw ApiException.notFound("no vhost '" + call.path("vhost") + "'");
        }
        return ApiResponse.of(204);
    }

    private ObjectNode json(ApiRequest call, VirtualHostView view) {
        ObjectNode json = ApiJson.object()
                .put("name", view.name())
                .put("queues", view.queues())
                .put("exchanges", view.exchanges())
                .put("consumers", view.consumers())
                .put("messages", view.readyMessages() + view.unsettledMessages() + view.delayedMessages())
                .put("messages_ready", view.readyMessages())
                .put("messages_unacknowledged", view.unsettledMessages())
                .put("messages_delayed", view.delayedMessages())
                .put("used_bytes", view.usedBytes())
                .put("used_messages", view.usedMessages());
        json.set("message_stats", CommonJsonFields.stats(view.rates()));
        json.set("limits", RecordJson.write(view.limits()));
        json.setAll(placement(call, view.name()));
        json.setAll(json(server.virtualHostMetadata(view.name())))
                .put("tracing", false)
                .put("protected_from_deletion", false)
                .putObject("cluster_state").put(server.nodeName(), "running");
        return json;
    }
}
