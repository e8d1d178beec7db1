package io.sluicemq.management.http.administration;

import io.sluicemq.api.admin.BrokerAdmin;
import io.sluicemq.api.admin.BrokerOverview;
import io.sluicemq.api.admin.Counter;
import io.sluicemq.api.admin.QueueDescriptor;
import io.sluicemq.api.admin.ServerAdmin;
import io.sluicemq.api.admin.VirtualHostMetadata;
import io.sluicemq.api.admin.VirtualHostView;
import io.sluicemq.api.topology.TopologyOperations.ExchangeSpec;
import io.sluicemq.api.users.AdminRole;
import io.sluicemq.management.http.route.ApiException;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.management.http.route.ApiRequest;
import io.sluicemq.management.http.route.ApiResponse;
import io.sluicemq.management.http.route.CommonJsonFields;
import io.sluicemq.management.http.route.HttpRoute;
import io.sluicemq.management.http.route.RecordJson;
import io.sluicemq.management.http.snapshot.BrokerSnapshotCache;
import io.sluicemq.management.http.snapshot.QueueHealth;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** HTTP routes for broker statistics and virtual hosts. */
public record BrokerHttpRoutes(BrokerAdmin broker, BrokerSnapshotCache snapshots, ServerAdmin server) {

    public List<HttpRoute> routes() {
        return List.of(
                HttpRoute.get("/api/overview", AdminRole.MONITOR, "Broker statistics", this::overview),
                HttpRoute.get("/api/whoami", AdminRole.MONITOR, "The authenticated user", this::whoami),
                HttpRoute.get("/api/vhosts", AdminRole.MONITOR, "The virtual hosts that the user may use or administer",
                        this::virtualHosts),
                HttpRoute.get("/api/vhosts/{vhost}", AdminRole.MONITOR, "A virtual host", this::virtualHost),
                HttpRoute.put("/api/vhosts/{vhost}", AdminRole.ADMINISTRATOR, "Creates or updates a virtual host",
                        "optional `description`, `tags` and `default_queue_type`", this::putVirtualHost),
                HttpRoute.delete("/api/vhosts/{vhost}", AdminRole.ADMINISTRATOR,
                        "Deletes a virtual host with its messages and permissions", this::deleteVirtualHost));
    }

    // ---- statistics

    private ApiResponse overview(ApiRequest call) {
        BrokerOverview overview = call.await(broker.overview());
        if (!call.seesWholeBroker()) {
            overview = snapshots.totals(call, call.visibleVirtualHosts()).restrict(overview);
        }
        Map<Counter, Long> counters = new HashMap<>(overview.counters());
        if (call.part() != null) {
            counters.merge(Counter.QUEUES, -countedElsewhere(call, call.visibleVirtualHosts()), Long::sum);
        }
        ObjectNode json = NodeHttpRoutes.versions(server)
                .put("rates_mode", "basic")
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

    /** Returns the number of queues that another shard's part of the response counts. */
    private long countedElsewhere(ApiRequest call, List<String> hosts) {
        return call.countsSharedQueues()
                ? 0
                : snapshots.queues(call, hosts).stream().filter(QueueDescriptor::shared).count();
    }

    /** Includes predeclared exchanges, as RabbitMQ does. */
    private int exchanges(ApiRequest call) {
        return call.visibleVirtualHosts().stream().mapToInt(broker::exchangeCount).sum();
    }

    private ApiResponse whoami(ApiRequest call) {
        ObjectNode json = ApiJson.object().put("name", call.login().user().name());
        json.putArray("tags").add(call.login().roleLabel());
        return ApiResponse.of(json);
    }

    // ---- virtual hosts

    private ApiResponse virtualHosts(ApiRequest call) {
        List<CompletableFuture<Optional<VirtualHostView>>> views =
                call.administeredVirtualHosts().stream().map(broker::virtualHost).toList();
        return ApiResponse.ofEach(views.stream().flatMap(view -> call.await(view).stream()).toList(),
                view -> json(call, view));
    }

    private ApiResponse virtualHost(ApiRequest call) {
        String name = call.administeredVirtualHost();
        return ApiResponse.of(json(call, call.await(broker.virtualHost(name))
                .orElseThrow(() -> ApiException.notFound("no vhost '" + name + "'"))));
    }

    private ApiResponse putVirtualHost(ApiRequest call) {
        String name = call.path("vhost");
        VirtualHostMetadata metadata = metadata(call, server.virtualHostMetadata(name));
        return ApiResponse.of(ApiException.call(() -> server.putVirtualHost(call.actor(), name, metadata)) ? 201 : 204);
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
                .put("queues", view.queues() - countedElsewhere(call, List.of(view.name())))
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
        json.setAll(json(server.virtualHostMetadata(view.name())))
                .put("tracing", false)
                .put("protected_from_deletion", false)
                .putObject("cluster_state").put(server.nodeName(), "running");
        return json;
    }
}
