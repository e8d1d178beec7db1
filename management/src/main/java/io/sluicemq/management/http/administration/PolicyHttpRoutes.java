package io.sluicemq.management.http.administration;

import io.sluicemq.api.admin.PolicyDefinition;
import io.sluicemq.api.admin.ProvisioningAdmin;
import io.sluicemq.api.admin.ServerAdmin;
import io.sluicemq.api.auth.Permission;
import io.sluicemq.api.auth.VirtualHostPermissions;
import io.sluicemq.api.users.AdminRole;
import io.sluicemq.management.http.route.ApiException;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.management.http.route.ApiRequest;
import io.sluicemq.management.http.route.ApiResponse;
import io.sluicemq.management.http.route.HttpRoute;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import tools.jackson.databind.node.ObjectNode;

/** HTTP routes for RabbitMQ's policies, or for its operator policies. */
public record PolicyHttpRoutes(ServerAdmin server, boolean operator) {

    public List<HttpRoute> routes() {
        String all = operator ? "/api/operator-policies" : "/api/policies";
        String one = all + "/{vhost}/{name}";
        AdminRole writer = operator ? AdminRole.ADMINISTRATOR : AdminRole.OPERATOR;
        return List.of(
                HttpRoute.get(all, AdminRole.MONITOR, "All policies", call -> list(call.administeredVirtualHosts())),
                HttpRoute.get(all + "/{vhost}", AdminRole.MONITOR, "The policies of a virtual host",
                        call -> list(List.of(call.administeredVirtualHost()))),
                HttpRoute.get(one, AdminRole.MONITOR, "A policy", call -> ApiResponse.of(json(require(call)))),
                HttpRoute.put(one, writer, "Creates or replaces a policy",
                        "`pattern`, `definition`, `priority` (0), `apply-to` (all)", this::put),
                HttpRoute.delete(one, writer, "Deletes a policy", this::delete));
    }

    static Stream<PolicyDefinition> policies(ServerAdmin server, String host, boolean operator) {
        return server.provisioning().policies(host).stream().filter(each -> each.operator() == operator);
    }

    private ApiResponse list(List<String> hosts) {
        return ApiResponse.ofEach(
                hosts.stream().flatMap(host -> policies(server, host, operator)).toList(), PolicyHttpRoutes::json);
    }

    private Optional<PolicyDefinition> find(ApiRequest call) {
        return policies(server, call.administeredVirtualHost(), operator)
                .filter(each -> each.name().equals(call.path("name"))).findFirst();
    }

    private PolicyDefinition require(ApiRequest call) {
        return find(call).orElseThrow(() -> call.notFound("policy"));
    }

    static ObjectNode json(PolicyDefinition policy) {
        ObjectNode json = ApiJson.object()
                .put("vhost", policy.virtualHost())
                .put("name", policy.name())
                .put("pattern", policy.pattern())
                .put("apply-to", policy.applyTo())
                .put("priority", policy.priority());
        return json.set("definition", ApiJson.map(policy.definition()));
    }

    public static PolicyDefinition read(ApiRequest body, String host, String name, boolean operator) {
        return new PolicyDefinition(host, name, operator, body.text("pattern"), body.text("apply-to", "all"),
                (int) body.bodyNumber("priority", Integer.MIN_VALUE, Integer.MAX_VALUE, 0),
                body.arguments("definition"));
    }

    private ApiResponse put(ApiRequest call) {
        boolean exists = find(call).isPresent();
        authorize(call);
        PolicyDefinition policy = read(call, call.path("vhost"), call.path("name"), operator);
        ApiException.run(() -> server.provisioning().define(
                call.actor(), new ProvisioningAdmin.SettingDefinitions(Map.of(), Map.of(), Map.of(), List.of(policy))));
        return ApiResponse.of(exists ? 204 : 201);
    }

    private ApiResponse delete(ApiRequest call) {
        PolicyDefinition policy = require(call);
        authorize(call);
        ApiException.run(() -> server.provisioning().deletePolicy(call.actor(), policy));
        return ApiResponse.of(204);
    }

    /** A policy can delete or divert the messages of any queue, so it must not extend a user's permissions. */
    private void authorize(ApiRequest call) {
        String name = call.login().user().name();
        VirtualHostPermissions granted = call.login().user().permissionsIn(call.path("vhost"), "");
        boolean unrestricted = Stream.of(Permission.values()).allMatch(each -> granted.allowsAllMatching(each, "#")
                && (each == Permission.CONFIGURE || granted.allowsKey(each, "amq.topic", null)));
        if (!call.login().hasRole(AdminRole.ADMINISTRATOR)
                && !(unrestricted && call.login().hasRole(AdminRole.OPERATOR))
                && server.users().find(name).filter(user -> user.tags().contains("policymaker")).isEmpty()) {
            throw ApiException.forbidden(
                    "user '" + name + "' needs the tag policymaker, or all permissions in the vhost as an operator");
        }
    }
}
