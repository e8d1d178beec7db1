package io.sluicemq.management.metrics;

import io.sluicemq.api.admin.BrokerAdmin;
import io.sluicemq.api.admin.NotReadyReason;
import io.sluicemq.api.admin.ServerAdmin;
import io.sluicemq.api.users.AdminRole;
import io.sluicemq.management.http.route.ApiException;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.management.http.route.ApiRequest;
import io.sluicemq.management.http.route.ApiResponse;
import io.sluicemq.management.http.route.HttpRoute;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import tools.jackson.databind.node.ObjectNode;

/** RabbitMQ's health checks, which report only this node's state and name no tenant's resources. Handlers may block. */
public record RabbitMqHealthHttpRoutes(BrokerAdmin broker, ServerAdmin server, HealthHttpRoutes probes) {

    private static final String CHECKS = "/api/health/checks/";

    private static final Map<String, Integer> DAYS = Map.of("days", 1, "weeks", 7, "months", 30, "years", 365);

    public List<HttpRoute> routes() {
        List<HttpRoute> routes = new ArrayList<>();
        for (String name : List.of("alarms", "local-alarms")) {
            routes.add(check(CHECKS + name, "a memory or disk alarm is active",
                    _ -> failsFor(HealthHttpRoutes.ALARMS::contains)));
        }
        for (String path : List.of(CHECKS + "virtual-hosts", CHECKS + "is-in-service", "/api/healthchecks/node",
                CHECKS + "metadata-store/initialized", CHECKS + "metadata-store/initialized/with-data")) {
            routes.add(check(path, "the node does not serve clients", _ -> inService()));
        }
        routes.addAll(List.of(
                check("/api/aliveness-test/{vhost}", "the virtual host accepts no messages", call -> {
                    broker.queueCount(call.virtualHost()); // throws if the virtual host does not exist
                    return failsFor(_ -> true);
                }),
                check(CHECKS + "below-node-connection-limit", "a listener is at its connection limit",
                        _ -> connectionLimit()),
                check(CHECKS + "ready-to-serve-clients", "the node does not accept new clients",
                        _ -> server.isAtConnectionLimit() ? connectionLimit() : inService()),
                check(CHECKS + "node-is-quorum-critical", "stopping the node would leave no majority",
                        _ -> result(server.cluster()
                                .flatMap(cluster -> cluster.stopObjection(cluster.status().node()))
                                .orElse(""))),
                check(CHECKS + "port-listener/{port}", "no listener has the port", this::port),
                check(CHECKS + "protocol-listener/{protocols}", "no listener serves one of the protocols",
                        this::protocols),
                check(CHECKS + "certificate-expiration/{within}/{unit}", "a certificate expires within the period",
                        this::certificates)));
        return routes;
    }

    private static HttpRoute check(String path, String failure, Function<ApiRequest, ObjectNode> result) {
        return HttpRoute.get(path, AdminRole.MONITOR, "503 if " + failure, call -> {
            ObjectNode json = result.apply(call);
            return ApiResponse.of(json.has("reason") ? 503 : 200, json);
        });
    }

    /** @param reason empty if the check passes */
    private static ObjectNode result(String reason) {
        return reason.isEmpty()
                ? ApiJson.object().put("status", "ok")
                : ApiJson.object().put("status", "failed").put("reason", reason);
    }

    private ObjectNode failsFor(Predicate<NotReadyReason> relevant) {
        List<NotReadyReason> found = probes.notReadyReasons().stream().filter(relevant).toList();
        ObjectNode json = result(found.stream().map(NotReadyReason::description).collect(Collectors.joining("; ")));
        found.stream().filter(HealthHttpRoutes.ALARMS::contains)
                .forEach(alarm -> json.withArrayProperty("alarms").addObject()
                        .put("node", server.nodeName())
                        .put("resource", alarm == NotReadyReason.JOURNAL_FULL ? "disk" : "memory"));
        return json;
    }

    private ObjectNode inService() {
        return failsFor(reason -> !HealthHttpRoutes.ALARMS.contains(reason));
    }

    private ObjectNode connectionLimit() {
        return result(server.isAtConnectionLimit() ? "a listener has reached limits.max-connections" : "");
    }

    private static int number(ApiRequest call, String name) {
        if (!call.path(name).matches("\\d{1,6}")) {
            throw ApiException.badRequest(name + " is '" + call.path(name) + "': expected a number");
        }
        return Integer.parseInt(call.path(name));
    }

    private ObjectNode port(ApiRequest call) {
        int port = number(call, "port");
        List<Integer> ports = server.listeners().stream().map(ServerAdmin.ListenerView::port).toList();
        if (ports.contains(port)) {
            return result("").put("port", port);
        }
        ObjectNode json = result("No active listener").put("missing", port);
        ports.forEach(json.putArray("ports")::add);
        return json;
    }

    private ObjectNode protocols(ApiRequest call) {
        List<String> active =
                server.listeners().stream().flatMap(each -> servedBy(each.protocol())).distinct().toList();
        List<String> missing = Stream.of(call.path("protocols").split(",", -1))
                .filter(each -> !active.contains(protocol(each)))
                .toList();
        ObjectNode json = result(missing.isEmpty() ? "" : "No active listener");
        active.forEach(json.putArray("protocols")::add);
        missing.forEach(each -> json.withArrayProperty("missing").add(each));
        return json;
    }

    /** A messaging listener detects the protocol, so it serves each one that RabbitMQ has a listener for. */
    private static Stream<String> servedBy(String listener) {
        return switch (protocol(listener)) {
            case "amqp" -> Stream.of("amqp", "mqtt", "stomp", "http/web-mqtt", "http/web-stomp");
            case "amqp/ssl" -> Stream.of("amqp/ssl", "mqtt/ssl", "stomp/ssl", "https/web-mqtt", "https/web-stomp");
            default -> Stream.of(protocol(listener));
        };
    }

    /** Returns RabbitMQ's name for any spelling of a protocol, such as {@code amqp091} or {@code amqp1.0}. */
    private static String protocol(String name) {
        String plain = name.toLowerCase(Locale.ROOT).replaceFirst("^amqp[-_.0-9]+", "amqp");
        return switch (plain) {
            case "amqps", "mqtts", "stomps" -> plain.substring(0, plain.length() - 1) + "/ssl";
            case "web-mqtt", "web-stomp" -> "http/" + plain;
            default -> plain;
        };
    }

    private ObjectNode certificates(ApiRequest call) {
        Integer days = DAYS.get(call.path("unit"));
        if (days == null) {
            throw ApiException.badRequest("unit is '" + call.path("unit") + "': expected days, weeks, months or years");
        }
        Instant limit = Instant.now().plus(Duration.ofDays((long) days * number(call, "within")));
        return result(server.certificateExpiries().entrySet().stream()
                .filter(each -> each.getValue().isBefore(limit))
                .map(each -> "the certificate of listener " + each.getKey() + " expires at " + each.getValue())
                .collect(Collectors.joining("; ")));
    }
}
