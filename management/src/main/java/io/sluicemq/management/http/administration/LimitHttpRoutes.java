package io.sluicemq.management.http.administration;

import io.sluicemq.api.admin.BrokerAdmin;
import io.sluicemq.api.admin.ServerAdmin;
import io.sluicemq.api.users.AdminRole;
import io.sluicemq.api.users.UserChange;
import io.sluicemq.api.users.UserChangeException;
import io.sluicemq.api.users.UserDirectory;
import io.sluicemq.api.users.UserLimit;
import io.sluicemq.api.users.UserView;
import io.sluicemq.base.Quota;
import io.sluicemq.management.http.route.ApiException;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.management.http.route.ApiRequest;
import io.sluicemq.management.http.route.ApiResponse;
import io.sluicemq.management.http.route.HttpRoute;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** RabbitMQ-compatible HTTP routes for user and virtual host limits. */
public final class LimitHttpRoutes {

    private static final String USER_LIMIT_PATH = "/api/user-limits/{name}/{limit}";
    private static final String VHOST_LIMIT_PATH = "/api/vhost-limits/{vhost}/{limit}";
    private static final String BODY = "`value`: a number; negative for unlimited";

    private final BrokerAdmin broker;
    private final ServerAdmin server;
    private final UserDirectory users;

    public LimitHttpRoutes(BrokerAdmin broker, ServerAdmin server) {
        this.broker = broker;
        this.server = server;
        this.users = server.users();
    }

    public List<HttpRoute> routes() {
        return List.of(
                HttpRoute.get("/api/user-limits", AdminRole.ADMINISTRATOR, "All user limits", this::ofUsers),
                HttpRoute.get("/api/user-limits/{name}", AdminRole.ADMINISTRATOR, "The limits of a user", this::ofUser),
                HttpRoute.put(USER_LIMIT_PATH, AdminRole.ADMINISTRATOR, "Sets a limit of a user", BODY,
                        this::limitUser),
                HttpRoute.delete(USER_LIMIT_PATH, AdminRole.ADMINISTRATOR, "Removes a limit of a user",
                        call -> change(call, Quota.UNLIMITED)),
                HttpRoute.get("/api/vhost-limits", AdminRole.MONITOR, "All vhost limits", this::ofHosts),
                HttpRoute.get("/api/vhost-limits/{vhost}", AdminRole.MONITOR, "The limits of a vhost", this::ofHost),
                HttpRoute.put(VHOST_LIMIT_PATH, AdminRole.ADMINISTRATOR,
                        "Sets a limit of a vhost", BODY, this::limitHost),
                HttpRoute.delete(VHOST_LIMIT_PATH, AdminRole.ADMINISTRATOR,
                        "Removes a limit of a vhost",
                        call -> change(call, Optional.empty())));
    }

    /** A negative value means unlimited. */
    private static long value(ApiRequest call) {
        JsonNode value = call.json().path("value");
        if (value.isMissingNode()) {
            throw ApiException.badRequest("value is missing from the request body");
        }
        return call.bodyNumber("value", Long.MIN_VALUE + 1, Long.MAX_VALUE - 1, -1);
    }

    private static ObjectNode json(String key, String name, Map<String, Long> limits) {
        ObjectNode json = ApiJson.object().put(key, name);
        ObjectNode values = json.putObject("value");
        limits.forEach(values::put);
        return json;
    }

    // ---- users

    private static Map<String, Long> limits(UserView user) {
        Map<String, Long> limits = new LinkedHashMap<>();
        user.limits().limits().forEach((limit, max) -> limits.put(limit.key(), max));
        return limits;
    }

    private ApiResponse ofUsers(ApiRequest call) {
        ArrayNode all = ApiJson.array();
        users.list().stream().filter(user -> !user.limits().limits().isEmpty())
                .forEach(user -> all.add(json("user", user.name(), limits(user))));
        return ApiResponse.of(all);
    }

    private UserView user(ApiRequest call) {
        return users.find(call.path("name"))
                .orElseThrow(() -> ApiException.notFound("no user '" + call.path("name") + "'"));
    }

    private ApiResponse ofUser(ApiRequest call) {
        UserView user = user(call);
        ArrayNode all = ApiJson.array();
        if (!user.limits().limits().isEmpty()) {
            all.add(json("user", user.name(), limits(user)));
        }
        return ApiResponse.of(all);
    }

    private ApiResponse limitUser(ApiRequest call) {
        long max = value(call);
        return change(call, max < 0 ? Quota.UNLIMITED : max);
    }

    static UserLimit userLimit(String key, long max) {
        List<String> keys = Arrays.stream(UserLimit.values()).map(UserLimit::key).toList();
        UserLimit limit = UserLimit.fromKey(key).orElseThrow(() -> ApiException.badRequest(
                "unknown user limit '" + key + "': expected one of " + String.join(", ", keys)));
        if (limit == UserLimit.MESSAGE_BYTES && max == 0) {
            throw ApiException.badRequest(limit.key() + " is 0: expected at least 1");
        }
        return limit;
    }

    private ApiResponse change(ApiRequest call, long max) {
        UserView user = user(call);
        UserLimit limit = userLimit(call.path("limit"), max);
        try {
            UserChange change = new UserChange(null, null, null, Map.of(limit, max));
            users.keepingGuest(broker.virtualHosts(), () -> users.put(user.name(), change, call.actor().toString()));
        } catch (UserChangeException e) {
            throw switch (e.reason()) {
                case NOT_FOUND -> ApiException.notFound(e.getMessage());
                case INVALID -> ApiException.badRequest(e.getMessage());
                case EXISTS, NOT_CHANGEABLE -> new ApiException(409, "conflict", e.getMessage());
            };
        }
        return ApiResponse.of(204);
    }

    // ---- virtual hosts

    private ApiResponse ofHosts(ApiRequest call) {
        ArrayNode all = ApiJson.array();
        Map<String, Map<String, Long>> limits = server.virtualHostLimits();
        call.visible(broker.virtualHosts()).stream().filter(name -> !limits.getOrDefault(name, Map.of()).isEmpty())
                .forEach(name -> all.add(json("vhost", name, limits.get(name))));
        return ApiResponse.of(all);
    }

    private String host(ApiRequest call) {
        String name = call.virtualHost();
        if (!broker.virtualHosts().contains(name)) {
            throw ApiException.notFound("no vhost '" + name + "'");
        }
        return name;
    }

    private ApiResponse ofHost(ApiRequest call) {
        String name = host(call);
        Map<String, Long> limits = server.virtualHostLimits().getOrDefault(name, Map.of());
        ArrayNode all = ApiJson.array();
        if (!limits.isEmpty()) {
            all.add(json("vhost", name, limits));
        }
        return ApiResponse.of(all);
    }

    private ApiResponse limitHost(ApiRequest call) {
        long max = value(call);
        return change(call, max < 0 ? Optional.empty() : Optional.of(max));
    }

    private ApiResponse change(ApiRequest call, Optional<Long> max) {
        String name = host(call);
        ApiException.run(() -> server.setVirtualHostLimit(call.actor(), name, call.path("limit"), max));
        return ApiResponse.of(204);
    }
}
