package io.sluicemq.management.http.administration;

import com.sun.management.UnixOperatingSystemMXBean;
import io.sluicemq.api.admin.BrokerAdmin;
import io.sluicemq.api.admin.NotReadyReason;
import io.sluicemq.api.admin.ResourceAlarmView;
import io.sluicemq.api.admin.ServerAdmin;
import io.sluicemq.api.admin.ServerMetricsSnapshot;
import io.sluicemq.api.users.AdminRole;
import io.sluicemq.management.http.route.ApiException;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.management.http.route.ApiRequest;
import io.sluicemq.management.http.route.ApiResponse;
import io.sluicemq.management.http.route.HttpRoute;
import java.lang.management.ManagementFactory;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** The routes from which RabbitMQ's tools learn about the node, its version and its features. */
public record NodeHttpRoutes(BrokerAdmin broker, ServerAdmin server) {

    static final String PRODUCT_NAME = "SluiceMQ";

    /** Tools compare this version to select requests and formats, so it names the API and not the product. */
    private static final String RABBITMQ_API_VERSION = "4.0.0";

    /** RabbitMQ's default. The broker has no such limit, because its threads do not grow with its clients. */
    private static final int ERLANG_PROCESS_LIMIT = 1 << 20;

    /** RabbitMQ's feature flags for features that the broker has. */
    private static final List<String> FEATURE_FLAGS =
            List.of("implicit_default_bindings", "quorum_queue", "stream_filtering", "stream_queue", "user_limits",
                    "virtual_host_metadata");

    public List<HttpRoute> routes() {
        return List.of(
                get("/api/nodes", "All nodes (only this broker)", call -> ApiJson.array().add(node(call))),
                get("/api/nodes/{name}", "This broker", this::namedNode),
                get("/api/nodes/{name}/memory", "The heap of this broker, in bytes", this::memory),
                get("/api/cluster-name", "The broker's name", _ -> ApiJson.object().put("name", server.nodeName())),
                get("/api/version", "The version of RabbitMQ's API", _ -> ApiJson.value(RABBITMQ_API_VERSION)),
                get("/api/feature-flags", "RabbitMQ's feature flags that apply", _ -> featureFlags()),
                none("/api/deprecated-features"),
                none("/api/deprecated-features/used"),
                none("/api/extensions"),
                none("/api/global-parameters"));
    }

    private static HttpRoute get(String path, String summary, Function<ApiRequest, JsonNode> body) {
        return HttpRoute.get(path, AdminRole.MONITOR, summary, call -> ApiResponse.of(body.apply(call)));
    }

    private static HttpRoute none(String path) {
        return get(path, "Always empty; for RabbitMQ's tools", _ -> ApiJson.array());
    }

    static ObjectNode versions(ServerAdmin server) {
        return ApiJson.object()
                .put("product_name", PRODUCT_NAME)
                .put("product_version", server.version())
                .put("rabbitmq_version", RABBITMQ_API_VERSION)
                .put("erlang_version", "")
                .put("erlang_full_version", "");
    }

    private static JsonNode featureFlags() {
        ArrayNode all = ApiJson.array();
        FEATURE_FLAGS.forEach(name -> all.addObject()
                .put("name", name)
                .put("desc", "")
                .put("doc_url", "")
                .put("state", "enabled")
                .put("stability", "required")
                .put("provided_by", "sluicemq"));
        return all;
    }

    private JsonNode namedNode(ApiRequest call) {
        // Nagios' checks build the name from RabbitMQ's prefix and the host.
        if (!call.path("name").replaceFirst("^rabbit@", "sluicemq@").equals(server.nodeName())) {
            throw ApiException.notFound("no node '" + call.path("name") + "': this node is " + server.nodeName());
        }
        return node(call);
    }

    /** RabbitMQ's other categories describe the Erlang runtime. */
    private JsonNode memory(ApiRequest call) {
        long used = namedNode(call).path("mem_used").asLong();
        long allocated = Math.max(used, Runtime.getRuntime().totalMemory());
        ObjectNode json = ApiJson.object();
        json.putObject("memory").put("other_system", used).put("allocated_unused", allocated - used)
                .put("strategy", "allocated").putObject("total").put("erlang", used).put("allocated", allocated);
        return json;
    }

    /** RabbitMQ's tools require the Erlang statistics, and Nagios takes a usage of 0 for a failure. */
    private ObjectNode node(ApiRequest call) {
        Runtime runtime = Runtime.getRuntime();
        ServerMetricsSnapshot metrics = call.await(server.metrics());
        Optional<ServerMetricsSnapshot.JournalMetrics> journal = metrics.journal();
        Optional<ResourceAlarmView> alarm = call.await(broker.resourceAlarm());
        ObjectNode json = versions(server)
                .put("name", server.nodeName())
                .put("type", "disc")
                .put("running", true)
                .put("being_drained", server.notReadyReasons().contains(NotReadyReason.STOPPING))
                .put("uptime", System.currentTimeMillis() - server.startedMillis())
                .put("os_pid", Long.toString(ProcessHandle.current().pid()))
                .put("processors", runtime.availableProcessors())
                .put("rates_mode", "basic")
                .put("run_queue", 0)
                .put("proc_total", ERLANG_PROCESS_LIMIT)
                .put("proc_used", ManagementFactory.getThreadMXBean().getThreadCount())
                .put("mem_used", runtime.totalMemory() - runtime.freeMemory())
                .put("mem_limit", runtime.maxMemory())
                .put("mem_alarm", alarm.filter(ResourceAlarmView::memory).isPresent())
                .put("disk_free_alarm", alarm.filter(ResourceAlarmView::disk).isPresent())
                .put("disk_free_limit",
                        journal.map(ServerMetricsSnapshot.JournalMetrics::diskFreeLimitBytes).orElse(0L))
                .put("fd_total", 0);
        journal.ifPresent(each -> json.put("disk_free", each.freeBytes()));
        if (ManagementFactory.getOperatingSystemMXBean() instanceof UnixOperatingSystemMXBean unix) {
            json.put("fd_total", unix.getMaxFileDescriptorCount()).put("fd_used", unix.getOpenFileDescriptorCount());
        }
        json.put("sockets_used", metrics.listeners().values().stream().mapToLong(each -> 1 + each.open()).sum())
                .set("sockets_total", json.get("fd_total"));
        List.of("partitions", "enabled_plugins", "applications").forEach(json::putArray);
        return json;
    }
}
