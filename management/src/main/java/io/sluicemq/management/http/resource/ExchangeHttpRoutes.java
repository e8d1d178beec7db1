package io.sluicemq.management.http.resource;

import io.sluicemq.api.BrokerError;
import io.sluicemq.api.admin.BrokerAdmin;
import io.sluicemq.api.admin.ExchangeView;
import io.sluicemq.api.admin.ProvisioningAdmin;
import io.sluicemq.api.topology.TopologyOperations.ExchangeSpec;
import io.sluicemq.api.users.AdminRole;
import io.sluicemq.management.http.route.ApiException;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.management.http.route.ApiRequest;
import io.sluicemq.management.http.route.ApiResponse;
import io.sluicemq.management.http.route.HttpRoute;
import io.sluicemq.management.http.route.ListPaginator;
import java.util.List;
import tools.jackson.databind.node.ObjectNode;

/** HTTP routes for exchanges and publishing. Paths refer to the default exchange as {@code amq.default}. */
public record ExchangeHttpRoutes(BrokerAdmin broker, ProvisioningAdmin provisioning) {

    private static final String ONE = "/api/exchanges/{vhost}/{name}";
    private static final String DEFAULT = "amq.default";

    private static final ListPaginator<ExchangeView> LISTING = new ListPaginator<ExchangeView>(
            exchange -> exchange.spec().name())
            .id(ExchangeView::virtualHost)
            .id(exchange -> exchange.spec().name())
            .key("name", exchange -> exchange.spec().name())
            .key("vhost", ExchangeView::virtualHost)
            .key("type", exchange -> exchange.spec().type())
            .key("durable", exchange -> exchange.spec().durable())
            .key("auto_delete", exchange -> exchange.spec().autoDelete())
            .key("internal", exchange -> exchange.spec().internal())
            .key("bindings", ExchangeView::bindings);

    public List<HttpRoute> routes() {
        return List.of(
                HttpRoute.get("/api/exchanges", AdminRole.MONITOR, "All exchanges",
                        call -> list(call, call.visibleVirtualHosts())).paged(),
                HttpRoute
                        .get("/api/exchanges/{vhost}", AdminRole.MONITOR, "The exchanges of a virtual host",
                                call -> list(call, List.of(call.virtualHost())))
                        .paged(),
                HttpRoute.get(ONE, AdminRole.MONITOR, "An exchange", call -> ApiResponse.of(json(find(call)))),
                HttpRoute.put(ONE, AdminRole.OPERATOR, "Declares an exchange",
                        "`type`, `durable` (true), `auto_delete` (false), `internal` (false), `arguments`",
                        this::declare),
                HttpRoute.delete(ONE, AdminRole.OPERATOR, "Deletes an exchange", this::delete)
                        .with("if-unused", "boolean", "fail if the exchange is the source of a binding"),
                HttpRoute.get(ONE + "/bindings/source", AdminRole.MONITOR, "The outgoing bindings of an exchange",
                        this::bindingsFrom),
                HttpRoute.get(ONE + "/bindings/destination", AdminRole.MONITOR, "The incoming bindings of an exchange",
                        this::bindingsTo),
                HttpRoute.post(ONE + "/publish", AdminRole.OPERATOR, "Publishes a message",
                        "`routing_key`, `payload`, `payload_encoding` (string or base64), `properties`",
                        this::publish));
    }

    public static String resolveName(String name) {
        return name.equals(DEFAULT) ? "" : name;
    }

    public static boolean isPredeclared(String name) {
        return name.isEmpty() || name.startsWith("amq.");
    }

    private static String name(ApiRequest call) {
        return resolveName(call.path("name"));
    }

    private ExchangeView find(ApiRequest call) {
        return broker.exchange(call.virtualHost(), name(call)).orElseThrow(() -> call.notFound("exchange"));
    }

    private ApiResponse list(ApiRequest call, List<String> hosts) {
        return LISTING.respond(call, hosts.stream().flatMap(each -> broker.exchanges(each).stream()).toList(),
                this::json);
    }

    private ObjectNode json(ExchangeView exchange) {
        ExchangeSpec spec = exchange.spec();
        ObjectNode json = ApiJson.object()
                .put("name", spec.name())
                .put("vhost", exchange.virtualHost())
                .put("type", spec.type())
                .put("durable", spec.durable())
                .put("auto_delete", spec.autoDelete())
                .put("internal", spec.internal())
                .put("bindings", exchange.bindings());
        json.set("arguments", ApiJson.map(spec.arguments()));
        if (exchange.published() > 0) {
            json.putObject("message_stats").put("publish_in", exchange.published());
        }
        String policy = provisioning.policiesOfExchange(exchange.virtualHost(), spec.name()).policy();
        return policy == null ? json : json.put("policy", policy);
    }

    private ApiResponse declare(ApiRequest call) {
        String host = call.virtualHost();
        boolean exists = broker.exchange(host, name(call)).isPresent();
        if (!exists) {
            ApiException.rejectReservedName(BrokerError.Kind.EXCHANGE, name(call));
        }
        call.await(broker.declareExchange(call.actor(), host, read(call, name(call))));
        return ApiResponse.of(exists ? 204 : 201);
    }

    public static ExchangeSpec read(ApiRequest body, String name) {
        return new ExchangeSpec(name, body.text("type", "direct"), body.flag("durable", true),
                body.flag("auto_delete", false), body.flag("internal", false), body.arguments("arguments"));
    }

    private ApiResponse delete(ApiRequest call) {
        ExchangeView found = find(call);
        call.await(broker.deleteExchange(
                call.actor(), found.virtualHost(), found.spec().name(), call.flag("if-unused")));
        return ApiResponse.of(204);
    }

    private ApiResponse bindingsFrom(ApiRequest call) {
        ExchangeView found = find(call);
        return BindingHttpRoutes.respond(found.virtualHost(), broker.bindings(found.virtualHost()).stream()
                .filter(binding -> binding.source().equals(found.spec().name()))
                .toList());
    }

    private ApiResponse bindingsTo(ApiRequest call) {
        ExchangeView found = find(call);
        return BindingHttpRoutes.respond(
                found.virtualHost(), broker.bindingsTo(found.virtualHost(), found.spec().name(), true));
    }

    private ApiResponse publish(ApiRequest call) {
        String host = call.virtualHost();
        int reached = call.await(
                broker.publish(call.actor(), host, MessageJsonCodec.publication(call, name(call))));
        return ApiResponse.of(ApiJson.object().put("routed", reached > 0).put("queues", reached));
    }
}
