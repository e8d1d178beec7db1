package io.sluicemq.management.http.resource;

import io.sluicemq.api.admin.BrokerAdmin;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.api.users.AdminRole;
import io.sluicemq.base.CryptoFunctions;
import io.sluicemq.management.http.route.ApiException;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.management.http.route.ApiRequest;
import io.sluicemq.management.http.route.ApiResponse;
import io.sluicemq.management.http.route.HttpRoute;
import io.sluicemq.management.http.route.ListPaginator;
import java.net.URLDecoder;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.node.ObjectNode;

/** HTTP routes for bindings. {@code properties_key} (routing key and argument hash) identifies a binding. */
public record BindingHttpRoutes(BrokerAdmin broker) {

    private static final String TO_QUEUE = "/api/bindings/{vhost}/e/{source}/q/{destination}";
    private static final String TO_EXCHANGE = "/api/bindings/{vhost}/e/{source}/e/{destination}";
    private static final String BODY = "`routing_key`, `arguments`";

    /** The source is empty for an implicit binding of the default exchange. */
    private record VhostBinding(String virtualHost, BindingSpec binding) {}

    private static final ListPaginator<VhostBinding> LISTING = new ListPaginator<VhostBinding>(
            entry -> entry.binding().destination())
            .id(VhostBinding::virtualHost)
            .id(entry -> entry.binding().source())
            .id(entry -> entry.binding().destination())
            .id(entry -> entry.binding().toExchange())
            .id(entry -> propertiesKey(entry.binding()))
            .key("vhost", VhostBinding::virtualHost)
            .key("source", entry -> entry.binding().source())
            .key("destination", entry -> entry.binding().destination())
            .key("destination_type", entry -> entry.binding().toExchange() ? "exchange" : "queue")
            .key("routing_key", entry -> entry.binding().routingKey());

    public List<HttpRoute> routes() {
        return List.of(
                HttpRoute.get("/api/bindings", AdminRole.MONITOR, "All bindings",
                        call -> list(call, call.visibleVirtualHosts())).paged(),
                HttpRoute
                        .get("/api/bindings/{vhost}", AdminRole.MONITOR, "The bindings of a virtual host",
                                call -> list(call, List.of(call.virtualHost())))
                        .paged(),
                HttpRoute.get(TO_QUEUE, AdminRole.MONITOR, "The bindings from an exchange to a queue",
                        call -> respond(call.path("vhost"), existing(call, false))),
                HttpRoute.post(TO_QUEUE, AdminRole.OPERATOR, "Binds a queue to an exchange", BODY,
                        call -> bind(call, false)),
                HttpRoute.get(TO_QUEUE + "/{properties_key}", AdminRole.MONITOR, "A queue binding",
                        call -> one(call, false)),
                HttpRoute.delete(TO_QUEUE + "/{properties_key}", AdminRole.OPERATOR, "Deletes a queue binding",
                        call -> unbind(call, false)),
                HttpRoute.get(TO_EXCHANGE, AdminRole.MONITOR, "The bindings from an exchange to another",
                        call -> respond(call.path("vhost"), existing(call, true))),
                HttpRoute.post(TO_EXCHANGE, AdminRole.OPERATOR, "Binds an exchange to another", BODY,
                        call -> bind(call, true)),
                HttpRoute.get(TO_EXCHANGE + "/{properties_key}", AdminRole.MONITOR, "An exchange binding",
                        call -> one(call, true)),
                HttpRoute.delete(TO_EXCHANGE + "/{properties_key}", AdminRole.OPERATOR, "Deletes an exchange binding",
                        call -> unbind(call, true)));
    }

    // ---- JSON

    static ObjectNode json(String virtualHost, BindingSpec binding) {
        ObjectNode json = ApiJson.object()
                .put("source", binding.source())
                .put("vhost", virtualHost)
                .put("destination", binding.destination())
                .put("destination_type", binding.toExchange() ? "exchange" : "queue")
                .put("routing_key", binding.routingKey());
        json.set("arguments", ApiJson.map(binding.arguments()));
        return json.put("properties_key", propertiesKey(binding));
    }

    static BindingSpec ofDefaultExchange(String queue) {
        return new BindingSpec("", queue, false, queue, Map.of());
    }

    static ApiResponse respond(String virtualHost, List<BindingSpec> bindings) {
        return ApiResponse.ofEach(bindings, binding -> json(virtualHost, binding));
    }

    static String propertiesKey(BindingSpec binding) {
        String key = formEncode(binding.routingKey());
        if (binding.arguments().isEmpty()) {
            return key.isEmpty() ? "~" : key;
        }
        return key + "~" + hash(binding.arguments());
    }

    private static String formEncode(String text) {
        return URLEncoder.encode(text, StandardCharsets.UTF_8).replace("*", "%2A");
    }

    private static String hash(Map<String, @Nullable Object> arguments) {
        byte[] digest = CryptoFunctions.sha256(ApiJson.bytes(ApiJson.map(new TreeMap<>(arguments))));
        return Base64.getUrlEncoder().withoutPadding().encodeToString(digest).substring(0, 16);
    }

    // ---- lists

    private ApiResponse list(ApiRequest call, List<String> hosts) {
        List<VhostBinding> all = new ArrayList<>();
        for (String host : hosts) {
            broker.queues(host).forEach(queue -> all.add(new VhostBinding(host, ofDefaultExchange(queue.name()))));
            broker.bindings(host).forEach(binding -> all.add(new VhostBinding(host, binding)));
        }
        return LISTING.respond(call, all, entry -> json(entry.virtualHost(), entry.binding()));
    }

    private List<BindingSpec> existing(ApiRequest call, boolean toExchange) {
        String host = call.virtualHost();
        String source = ExchangeHttpRoutes.resolveName(call.path("source"));
        String destination = call.path("destination");
        if (source.isEmpty() && !toExchange) {
            return broker.queue(host, destination).isPresent() ? List.of(ofDefaultExchange(destination)) : List.of();
        }
        return broker.bindingsTo(host, destination, toExchange).stream()
                .filter(binding -> binding.source().equals(source))
                .toList();
    }

    private BindingSpec find(ApiRequest call, boolean toExchange) {
        // The key is already percent-encoded; clients may or may not encode it again.
        String key = call.path("properties_key");
        return existing(call, toExchange).stream()
                .filter(binding -> hasKey(binding, key))
                .findFirst()
                .orElseThrow(() -> ApiException.notFound("no such binding"));
    }

    private static boolean hasKey(BindingSpec binding, String key) {
        String[] parts = key.split("~", 2);
        String hash = binding.arguments().isEmpty() ? "" : hash(binding.arguments());
        try {
            return binding.routingKey().equals(URLDecoder.decode(parts[0], StandardCharsets.UTF_8))
                    && hash.equals(parts.length == 2 ? parts[1] : "");
        } catch (IllegalArgumentException e) {
            throw ApiException.badRequest("the properties key '" + key + "' has an invalid percent-encoding");
        }
    }

    private ApiResponse one(ApiRequest call, boolean toExchange) {
        return ApiResponse.of(json(call.path("vhost"), find(call, toExchange)));
    }

    // ---- actions

    private ApiResponse bind(ApiRequest call, boolean toExchange) {
        String host = call.virtualHost();
        BindingSpec binding = new BindingSpec(
                ExchangeHttpRoutes.resolveName(call.path("source")), call.path("destination"), toExchange,
                call.routingKey(), call.arguments("arguments"));
        call.await(broker.bind(call.actor(), host, binding));
        // Relative to the request's path. Clients decode the last segment to obtain the properties key.
        String location = formEncode(binding.destination()) + "/" + formEncode(propertiesKey(binding));
        return ApiResponse.of(201).withHeader("Location", location.replace("+", "%20"));
    }

    private ApiResponse unbind(ApiRequest call, boolean toExchange) {
        BindingSpec binding = find(call, toExchange);
        call.await(broker.unbind(call.actor(), call.path("vhost"), binding));
        return ApiResponse.of(204);
    }
}
