package io.sluicemq.management.http;

import io.sluicemq.api.TopologyOperations.BindingSpec;
import io.sluicemq.api.admin.BrokerAdmin;
import io.sluicemq.api.admin.BrokerOverview;
import io.sluicemq.api.admin.ExchangeView;
import io.sluicemq.api.admin.QueueDescriptor;
import io.sluicemq.api.admin.ResourceAlarmView;
import io.sluicemq.api.admin.ServerAdmin;
import io.sluicemq.api.admin.VirtualHostMetadata;
import io.sluicemq.api.admin.VirtualHostView;
import io.sluicemq.api.users.AdminRole;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** HTTP routes for broker statistics, virtual hosts and definition export. */
final class BrokerHttpRoutes {

    private final BrokerAdmin broker;
    private final BrokerSnapshotCache snapshots;
    private final ServerAdmin server;

    BrokerHttpRoutes(BrokerAdmin broker, BrokerSnapshotCache snapshots, ServerAdmin server) {
        this.broker = broker;
        this.snapshots = snapshots;
        this.server = server;
    }

    List<HttpRoute> routes() {
        return List.of(
                HttpRoute.get("/api/overview", AdminRole.MONITOR, "Broker statistics", this::overview),
                HttpRoute.get("/api/nodes", AdminRole.MONITOR, "All nodes (only this broker)", this::nodes),
                HttpRoute.get("/api/nodes/{name}", AdminRole.MONITOR, "This broker", this::node),
                HttpRoute.get("/api/whoami", AdminRole.MONITOR, "The authenticated user", this::whoami),
                HttpRoute.get("/api/vhosts", AdminRole.MONITOR, "The virtual hosts that the user may use or administer",
                        this::virtualHosts),
                HttpRoute.get("/api/vhosts/{vhost}", AdminRole.MONITOR, "A virtual host", this::virtualHost),
                HttpRoute.put("/api/vhosts/{vhost}", AdminRole.ADMINISTRATOR, "Creates or updates a virtual host",
                        "optional `description` and `tags`", this::putVirtualHost),
                HttpRoute.delete("/api/vhosts/{vhost}", AdminRole.ADMINISTRATOR,
                        "Deletes a virtual host with its messages and permissions", this::deleteVirtualHost),
                HttpRoute.get("/api/definitions", AdminRole.ADMINISTRATOR,
                        "Exports virtual hosts and durable exchanges, queues and bindings", this::definitions),
                HttpRoute.get("/api/definitions/{vhost}", AdminRole.ADMINISTRATOR,
                        "Exports the definitions of a virtual host",
                        this::vhostDefinitions));
    }

    // ---- statistics

    private ApiResponse overview(ApiRequest call) {
        BrokerOverview overview = call.await(broker.overview());
        if (!call.seesWholeBroker()) {
            overview = snapshots.totals(call, call.visible(broker.virtualHosts())).restrict(overview);
        }
        ObjectNode json = ApiJson.object()
                .put("product_name", "SluiceMQ")
                .put("product_version", server.version())
                .put("management_version", server.version())
                .put("cluster_name", server.nodeName())
                .put("clustered", server.cluster().isPresent())
                .put("node", server.nodeName())
                .put("started", server.startedMillis())
                .put("uptime", System.currentTimeMillis() - server.startedMillis());
        Map<String, Long> counters = overview.counters();
        json.putObject("object_totals")
                .put("connections", counters.get("connections"))
                .put("channels", counters.get("channels"))
                .put("queues", counters.get("queues"))
                .put("exchanges", exchanges(call))
                .put("consumers", counters.get("consumers"));
        long ready = counters.get("readyMessages");
        long unsettled = counters.get("unsettledMessages");
        json.putObject("queue_totals")
                .put("messages", ready + unsettled + counters.get("delayedMessages"))
                .put("messages_ready", ready)
                .put("messages_unacknowledged", unsettled)
                .put("messages_delayed", counters.get("delayedMessages"));
        json.set("message_stats", CommonJsonFields.stats(overview.rates()));
        json.putObject("memory")
                .put("message_bytes", overview.memoryBytes())
                .put("message_limit_bytes", overview.memoryLimitBytes());
        overview.resourceAlarm().ifPresentOrElse(
                alarm -> json.set("shortage", ApiJson.tree(alarm)), () -> json.putNull("shortage"));
        json.set("counters", ApiJson.tree(counters));
        json.set("loops", ApiJson.tree(overview.loops()));
        ArrayNode listeners = json.putArray("listeners");
        server.listeners().forEach(each -> listeners.addObject()
                .put("node", server.nodeName())
                .put("name", each.name())
                .put("protocol", each.protocol())
                .put("ip_address", each.host())
                .put("port", each.port()));
        ArrayNode types = json.putArray("exchange_types");
        List.of("direct", "fanout", "headers", "topic")
                .forEach(type -> types.addObject().put("name", type).put("enabled", true));
        return ApiResponse.of(json);
    }

    /** Includes predeclared exchanges, as RabbitMQ does. */
    private int exchanges(ApiRequest call) {
        return call.visible(broker.virtualHosts()).stream().mapToInt(broker::exchangeCount).sum();
    }

    private ObjectNode nodeJson(ApiRequest call) {
        Runtime runtime = Runtime.getRuntime();
        Optional<ResourceAlarmView> alarm = call.await(broker.overview()).resourceAlarm();
        ObjectNode json = ApiJson.object()
                .put("name", server.nodeName())
                .put("type", "disc")
                .put("running", true)
                .put("uptime", System.currentTimeMillis() - server.startedMillis())
                .put("processors", runtime.availableProcessors())
                .put("mem_used", runtime.totalMemory() - runtime.freeMemory())
                .put("mem_limit", runtime.maxMemory())
                .put("mem_alarm", alarm.filter(ResourceAlarmView::memory).isPresent())
                .put("disk_free_alarm", alarm.filter(ResourceAlarmView::disk).isPresent());
        call.await(server.metrics()).journal().ifPresent(journal -> json
                .put("disk_free", journal.freeBytes())
                .put("disk_free_limit", journal.diskFreeLimitBytes()));
        return json;
    }

    private ApiResponse nodes(ApiRequest call) {
        return ApiResponse.of(ApiJson.array().add(nodeJson(call)));
    }

    private ApiResponse node(ApiRequest call) {
        if (!call.path("name").equals(server.nodeName())) {
            throw ApiException.notFound("no node '" + call.path("name") + "': this node is " + server.nodeName());
        }
        return ApiResponse.of(nodeJson(call));
    }

    private ApiResponse whoami(ApiRequest call) {
        ObjectNode json = ApiJson.object().put("name", call.login().user().name());
        json.putArray("tags").add(call.login().roleLabel());
        return ApiResponse.of(json);
    }

    // ---- virtual hosts

    private ApiResponse virtualHosts(ApiRequest call) {
        List<CompletableFuture<Optional<VirtualHostView>>> views =
                (isAdministrator(call) ? broker.virtualHosts() : call.visible(broker.virtualHosts()))
                        .stream().map(broker::virtualHost).toList();
        ArrayNode all = ApiJson.array();
        views.forEach(view -> call.await(view).ifPresent(found -> all.add(json(found))));
        return ApiResponse.of(all);
    }

    private ApiResponse virtualHost(ApiRequest call) {
        String name = isAdministrator(call) ? call.path("vhost") : call.virtualHost();
        return ApiResponse.of(json(call.await(broker.virtualHost(name))
                .orElseThrow(() -> ApiException.notFound("no vhost '" + name + "'"))));
    }

    private static boolean isAdministrator(ApiRequest call) {
        return call.login().hasRole(AdminRole.ADMINISTRATOR);
    }

    private ApiResponse putVirtualHost(ApiRequest call) {
        for (String unsupported : List.of("tracing", "protected_from_deletion")) {
            if (call.flag(unsupported, false)) {
                throw ApiException.badRequest(unsupported + " is not supported");
            }
        }
        String name = call.path("vhost");
        VirtualHostMetadata before = server.virtualHostMetadata(name);
        JsonNode array = call.json().path("tags");
        Stream<String> tags = array.isArray() && array.valueStream().allMatch(JsonNode::isString)
                ? array.valueStream().map(JsonNode::asString)
                : Stream.of(call.text("tags", String.join(",", before.tags())).split(",", -1));
        VirtualHostMetadata metadata = new VirtualHostMetadata(
                call.text("description", before.description()),
                tags.map(String::strip).filter(tag -> !tag.isEmpty()).toList(), before.defaultQueueType());
        return ApiResponse.of(ApiException.call(() -> server.putVirtualHost(call.actor(), name, metadata)) ? 201 : 204);
    }

    private ApiResponse deleteVirtualHost(ApiRequest call) {
        if (!ApiException.call(() -> server.deleteVirtualHost(call.actor(), call.path("vhost")))) {
            throw ApiException.notFound("no vhost '" + call.path("vhost") + "'");
        }
        return ApiResponse.of(204);
    }

    private ObjectNode json(VirtualHostView view) {
        ObjectNode json = ApiJson.object()
                .put("name", view.name())
                .put("queues", view.queues())
                .put("exchanges", view.exchanges())
                .put("consumers", view.consumers())
                .put("messages", view.readyMessages() + view.unsettledMessages())
                .put("messages_ready", view.readyMessages())
                .put("messages_unacknowledged", view.unsettledMessages())
                .put("used_bytes", view.usedBytes())
                .put("used_messages", view.usedMessages());
        json.set("message_stats", CommonJsonFields.stats(view.rates()));
        json.set("limits", CommonJsonFields.limits(view.limits()));
        ObjectNode metadata = (ObjectNode) ApiJson.tree(server.virtualHostMetadata(view.name()));
        json.setAll(metadata).put("tracing", false).set("metadata", metadata);
        return json;
    }

    // ---- definitions

    private ApiResponse definitions(ApiRequest call) {
        ObjectNode json = definitions(call.visible(broker.virtualHosts()), true);
        ArrayNode hosts = json.putArray("vhosts");
        call.visible(broker.virtualHosts()).forEach(each -> hosts.addObject().put("name", each));
        return ApiResponse.of(json);
    }

    private ApiResponse vhostDefinitions(ApiRequest call) {
        return ApiResponse.of(definitions(List.of(call.virtualHost()), false));
    }

    private ObjectNode definitions(List<String> hosts, boolean includeVhost) {
        ObjectNode json = ApiJson.object()
                .put("product_name", "SluiceMQ")
                .put("product_version", server.version());
        ArrayNode queues = json.putArray("queues");
        ArrayNode exchanges = json.putArray("exchanges");
        ArrayNode bindings = json.putArray("bindings");
        for (String host : hosts) {
            Set<String> durableQueues = new HashSet<>();
            for (QueueDescriptor queue : broker.queues(host)) {
                if (queue.spec().durable() && queue.owner().isEmpty()) {
                    durableQueues.add(queue.name());
                    withVhost(queues.addObject(), host, includeVhost)
                            .put("name", queue.name())
                            .put("durable", true)
                            .put("auto_delete", queue.spec().autoDelete())
                            .set("arguments", ApiJson.map(queue.spec().arguments()));
                }
            }
            Set<String> durableExchanges = new HashSet<>();
            for (ExchangeView exchange : broker.exchanges(host)) {
                if (exchange.spec().durable()) {
                    durableExchanges.add(exchange.spec().name());
                    if (!ExchangeHttpRoutes.isPredeclared(exchange.spec().name())) {
                        withVhost(exchanges.addObject(), host, includeVhost)
                                .put("name", exchange.spec().name())
                                .put("type", exchange.spec().type())
                                .put("durable", true)
                                .put("auto_delete", exchange.spec().autoDelete())
                                .put("internal", exchange.spec().internal())
                                .set("arguments", ApiJson.map(exchange.spec().arguments()));
                    }
                }
            }
            for (BindingSpec binding : broker.bindings(host)) {
                boolean destinationDurable =
                        (binding.toExchange() ? durableExchanges : durableQueues).contains(binding.destination());
                if (destinationDurable && durableExchanges.contains(binding.source())) {
                    withVhost(bindings.addObject(), host, includeVhost)
                            .put("source", binding.source())
                            .put("destination", binding.destination())
                            .put("destination_type", binding.toExchange() ? "exchange" : "queue")
                            .put("routing_key", binding.routingKey())
                            .set("arguments", ApiJson.map(binding.arguments()));
                }
            }
        }
        return json;
    }

    private static ObjectNode withVhost(ObjectNode json, String host, boolean includeVhost) {
        return includeVhost ? json.put("vhost", host) : json;
    }
}
