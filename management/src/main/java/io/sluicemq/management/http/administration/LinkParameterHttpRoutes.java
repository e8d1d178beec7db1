package io.sluicemq.management.http.administration;

import io.sluicemq.api.admin.LinkParameter;
import io.sluicemq.api.admin.ProvisioningAdmin;
import io.sluicemq.api.admin.ServerAdmin;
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

/** HTTP routes for RabbitMQ's shovels, or for its federation upstreams. Their URIs contain passwords. */
public record LinkParameterHttpRoutes(ServerAdmin server, String component) {

    public List<HttpRoute> routes() {
        String all = "/api/parameters/" + component;
        String one = all + "/{vhost}/{name}";
        AdminRole role = AdminRole.ADMINISTRATOR;
        return List.of(
                HttpRoute.get(all, role, "The parameters of the component",
                        call -> list(call.administeredVirtualHosts())),
                HttpRoute.get(all + "/{vhost}", role, "The parameters of the component in a virtual host",
                        call -> list(List.of(call.administeredVirtualHost()))),
                HttpRoute.get(one, role, "A parameter, with the passwords if the caller has supplied them",
                        call -> ApiResponse
                                .of(json(server.provisioning().revealToAuthor(call.actor(), require(call))))),
                HttpRoute.put(one, role, "Creates or replaces a parameter",
                        "`value`; the path overrides `component`, `vhost` and `name`", this::put),
                HttpRoute.delete(one, role, "Deletes a parameter", this::delete));
    }

    private Stream<LinkParameter> parameters(String host) {
        return server.provisioning().linkParameters(host).stream().filter(each -> each.component().equals(component));
    }

    private ApiResponse list(List<String> hosts) {
        return ApiResponse.ofEach(hosts.stream().flatMap(this::parameters).toList(), LinkParameterHttpRoutes::json);
    }

    private Optional<LinkParameter> find(ApiRequest call) {
        return parameters(call.administeredVirtualHost()).filter(each -> each.name().equals(call.path("name")))
                .findFirst();
    }

    private LinkParameter require(ApiRequest call) {
        return find(call).orElseThrow(() -> call.notFound("parameter"));
    }

    static ObjectNode json(LinkParameter parameter) {
        return DefinitionsHttpRoutes.parameter(parameter.virtualHost(), parameter.component(), parameter.name(),
                ApiJson.map(parameter.value()));
    }

    private ApiResponse put(ApiRequest call) {
        boolean exists = find(call).isPresent();
        var parameter = new LinkParameter(call.path("vhost"), component, call.path("name"), call.arguments("value"),
                call.actor().user().id());
        ApiException.run(() -> server.provisioning().define(call.actor(),
                new ProvisioningAdmin.SettingDefinitions(Map.of(), Map.of(), Map.of(), List.of(), List.of(parameter))));
        return ApiResponse.of(exists ? 204 : 201);
    }

    private ApiResponse delete(ApiRequest call) {
        LinkParameter parameter = require(call);
        ApiException.run(() -> server.provisioning().deleteLinkParameter(call.actor(), parameter));
        return ApiResponse.of(204);
    }
}
