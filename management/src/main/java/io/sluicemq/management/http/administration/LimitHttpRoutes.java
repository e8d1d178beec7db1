package io.sluicemq.management.http.administration;

import io.sluicemq.api.admin.ServerAdmin;
import io.sluicemq.api.users.AdminRole;
import io.sluicemq.api.users.UserChange;
import io.sluicemq.api.users.UserChangeException;
import io.sluicemq.api.users.UserLimit;
import io.sluicemq.api.users.UserView;
import io.sluicemq.base.Quota;
import io.sluicemq.management.http.route.ApiException;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.management.http.route.ApiRequest;
import io.sluicemq.management.http.route.ApiResponse;
import io.sluicemq.management.http.route.HttpRoute;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** RabbitMQ-compatible HTTP routes for user and virtual host limits. */
public record LimitHttpRoutes(ServerAdmin server) {

    private static final String USER_LIMIT_PATH = "/api/user-limits/{name}/{limit}";
    private static final String VHOST_LIMIT_PATH = "/api/vhost-limits/{vhost}/{limit}";
    private static final String BODY = "`value`: a number; negative for unlimited";

    public List<HttpRoute> routes() {
        return List.of(
                HttpRoute.get("/api/user-limits", AdminRole.ADMINISTRATOR, "All user limits",
                        call -> ofUsers(server.users().list())),
                HttpRoute.get("/api/user-limits/{name}", AdminRole.ADMINISTRATOR, "The limits of a user",
                        call -> ofUsers(List.of(UserHttpRoutes.find(call, server.users())))),
                HttpRoute.put(USER_LIMIT_PATH, AdminRole.ADMINISTRATOR, "Sets a limit of a user", BODY,
                        call -> limitUser(call, value(call).orElse(Quota.UNLIMITED))),
                HttpRoute.delete(USER_LIMIT_PATH, AdminRole.ADMINISTRATOR, "Removes a limit of a user",
                        call -> limitUser(call, Quota.UNLIMITED)),
                HttpRoute.get("/api/vhost-limits", AdminRole.MONITOR, "All vhost limits",
                        call -> ofHosts(call.allVirtualHosts().stream().filter(call::canAccess).toList())),
                HttpRoute.get("/api/vhost-limits/{vhost}", AdminRole.MONITOR, "The limits of a vhost",
                        call -> ofHosts(List.of(call.existingVirtualHost()))),
                HttpRoute.put(VHOST_LIMIT_PATH, AdminRole.ADMINISTRATOR,
                        "Sets a limit of a vhost", BODY, call -> limitHost(call, value(call))),
                HttpRoute.delete(VHOST_LIMIT_PATH, AdminRole.ADMINISTRATOR,
                        "Removes a limit of a vhost",
                        call -> limitHost(call, Optional.empty())));
    }

    /** Returns nothing for a negative value, which means unlimited. */
    private static Optional<Long> value(ApiRequest call) {
        if (!call.json().has("value")) {
            throw ApiException.badRequest("value is missing from the request body");
        }
        return Optional.of(call.bodyNumber("value", Long.MIN_VALUE + 1, Long.MAX_VALUE - 1, -1))
                .filter(max -> max >= 0);
    }

    // ---- users

    private static ApiResponse ofUsers(List<UserView> users) {
        return ApiResponse.ofEach(users.stream().filter(user -> !user.limits().limits().isEmpty()).toList(),
                user -> ApiJson.object().put("user", user.name()).set("value", UserHttpRoutes.limits(user)));
    }

    static UserLimit userLimit(String key, long max) {
        List<String> keys = Arrays.stream(UserLimit.values()).map(UserLimit::key).toList();
        UserLimit limit = UserLimit.fromKey(key).orElseThrow(() -> ApiException.badRequest(
                "unknown user limit '" + key + "': expected one of " + String.join(", ", keys)));
        if (!limit.mayBeZero() && max == 0) {
            throw ApiException.badRequest(limit.key() + " is 0: expected at least 1");
        }
        return limit;
    }

    private ApiResponse limitUser(ApiRequest call, long max) {
        UserView user = UserHttpRoutes.find(call, server.users());
        UserLimit limit = userLimit(call.path("limit"), max);
        try {
            UserChange change = new UserChange(null, null, null, Map.of(limit, max));
            server.users().keepingGuest(
                    call.allVirtualHosts(), () -> server.users().put(user.name(), change, call.actor().toString()));
        } catch (UserChangeException e) {
            throw ApiException.of(e);
        }
        return ApiResponse.of(204);
    }

    // ---- virtual hosts

    private ApiResponse ofHosts(List<String> hosts) {
        Map<String, Map<String, Long>> limits = server.virtualHostLimits();
        return ApiResponse.ofEach(
                hosts.stream().filter(name -> !limits.getOrDefault(name, Map.of()).isEmpty()).toList(),
                name -> ApiJson.object().put("vhost", name)
                        .set("value", ApiJson.map(limits.getOrDefault(name, Map.of()))));
    }

    private ApiResponse limitHost(ApiRequest call, Optional<Long> max) {
        String name = call.existingVirtualHost();
        ApiException.run(() -> server.setVirtualHostLimit(call.actor(), name, call.path("limit"), max));
        return ApiResponse.of(204);
    }
}
