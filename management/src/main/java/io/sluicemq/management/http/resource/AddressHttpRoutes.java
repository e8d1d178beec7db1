package io.sluicemq.management.http.resource;

import io.sluicemq.api.admin.AddressDescriptor;
import io.sluicemq.api.admin.BrokerAdmin;
import io.sluicemq.api.topology.AddressSpec;
import io.sluicemq.api.topology.Destination;
import io.sluicemq.api.topology.RoutingType;
import io.sluicemq.api.topology.SubscriptionInfo;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.api.users.AdminRole;
import io.sluicemq.management.http.route.ApiException;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.management.http.route.ApiRequest;
import io.sluicemq.management.http.route.ApiResponse;
import io.sluicemq.management.http.route.HttpRoute;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** HTTP routes that declare, describe and publish to addresses. The routes for flow control report their usage. */
public record AddressHttpRoutes(BrokerAdmin broker) {

    private static final String ONE = "/api/addresses/{vhost}/{name}";
    private static final String TYPES = "routing_types";

    public List<HttpRoute> routes() {
        return List.of(
                HttpRoute.get(ONE + "/routing", AdminRole.MONITOR, "The routing types and queues of an address",
                        this::describe),
                HttpRoute.put(ONE, AdminRole.OPERATOR, "Declares an address, or adds routing types to it",
                        "`routing_types` (a list of anycast and multicast)", this::declare),
                HttpRoute.delete(ONE, AdminRole.OPERATOR, "Deletes an address that has no queues", this::delete),
                HttpRoute.post(ONE + "/publish", AdminRole.OPERATOR, "Publishes a message to an address",
                        "`routing_type` (optional), `payload`, `payload_encoding` (string or base64), `properties`",
                        this::publish));
    }

    private AddressDescriptor find(ApiRequest call) {
        return broker.address(call.virtualHost(), call.path("name")).orElseThrow(() -> call.notFound("address"));
    }

    private ApiResponse describe(ApiRequest call) {
        AddressDescriptor address = find(call);
        ObjectNode json = json(call.virtualHost(), address.spec()).put("declared", address.declared());
        ArrayNode queues = json.putArray("queues");
        address.queues().stream().sorted(Comparator.comparing(QueueSpec::name)).forEach(queue -> queues.addObject()
                .put("name", queue.name())
                .put("routing_type", queue.routingType().label())
                .put("filter", SubscriptionInfo.of(queue.arguments()).selector()));
        return ApiResponse.of(json);
    }

    public static ObjectNode json(String virtualHost, AddressSpec address) {
        ObjectNode json = ApiJson.object().put("vhost", virtualHost).put("name", address.name());
        address.routingTypes().stream().sorted().map(RoutingType::label).forEach(json.putArray(TYPES)::add);
        return json;
    }

    public static AddressSpec read(ApiRequest body, String name) {
        JsonNode given = body.json().path(TYPES);
        if (!given.isArray()) {
            throw ApiException.badRequest(TYPES + " must be a list of anycast and multicast");
        }
        return new AddressSpec(name, given.valueStream()
                .map(type -> routingType(type.isString() ? type.asString() : type.toString()))
                .collect(Collectors.toSet()));
    }

    static RoutingType routingType(String text) {
        return Stream.of(RoutingType.values())
                .filter(type -> type.label().equals(text))
                .findFirst()
                .orElseThrow(() -> ApiException.badRequest(
                        "the routing type is '" + text + "': expected anycast or multicast"));
    }

    private ApiResponse declare(ApiRequest call) {
        String host = call.virtualHost();
        boolean exists = broker.address(host, call.path("name")).isPresent();
        call.await(broker.declareAddress(call.actor(), host, read(call, call.path("name"))));
        return ApiResponse.of(exists ? 204 : 201);
    }

    private ApiResponse delete(ApiRequest call) {
        call.await(broker.deleteAddress(call.actor(), call.virtualHost(), find(call).spec().name()));
        return ApiResponse.of(204);
    }

    private ApiResponse publish(ApiRequest call) {
        RoutingType type = call.textOrNull("routing_type") instanceof String text ? routingType(text) : null;
        String name = ApiRequest.checkLength("name", call.path("name"));
        int reached = call.await(broker.publish(call.actor(), call.virtualHost(),
                Destination.address(name, type), MessageJsonCodec.publication(call, "")));
        return ApiResponse.of(ApiJson.object().put("routed", reached > 0).put("queues", reached));
    }
}
