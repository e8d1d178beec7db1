package io.sluicemq.management.http.route;

import io.sluicemq.api.users.AdminRole;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** Generates the OpenAPI 3.1 document from the route table. */
public final class OpenApiGenerator {

    static final String PATH = "/api/openapi.json";

    private static final Pattern NAME = Pattern.compile("\\{([^}]*)}");

    private OpenApiGenerator() {}

    /** @param routes evaluated per request, because the table includes the returned route */
    public static HttpRoute route(String version, Supplier<List<HttpRoute>> routes) {
        return HttpRoute.get(PATH, AdminRole.MONITOR, "This OpenAPI document",
                call -> ApiResponse.of(document(version, routes.get())));
    }

    static ObjectNode document(String version, List<HttpRoute> routes) {
        ObjectNode document = ApiJson.object().put("openapi", "3.1.0");
        document.putObject("info")
                .put("title", "SluiceMQ")
                .put("version", version)
                .put("description", "The management API. Paths and JSON fields follow RabbitMQ's where applicable.");
        document.putObject("components")
                .putObject("securitySchemes")
                .putObject("basic")
                .put("type", "http")
                .put("scheme", "basic");
        ObjectNode paths = document.putObject("paths");
        for (HttpRoute route : routes) {
            if (route.path().equals("/") || route.path().startsWith("/console/")) {
                continue; // the web console is not part of the API
            }
            ObjectNode at = paths.withObjectProperty(route.path());
            describe(at.putObject(route.method().toLowerCase(Locale.ROOT)), route);
        }
        return document;
    }

    private static void describe(ObjectNode operation, HttpRoute route) {
        operation.put("summary", route.summary());
        operation.put("x-role", route.anonymous() ? "none" : Objects.requireNonNull(route.role()).label());
        ArrayNode security = operation.putArray("security");
        if (!route.anonymous()) {
            security.addObject().putArray("basic");
        }
        ArrayNode parameters = operation.putArray("parameters");
        Matcher names = NAME.matcher(route.path());
        while (names.find()) {
            parameters.addObject()
                    .put("name", names.group(1))
                    .put("in", "path")
                    .put("required", true)
                    .putObject("schema")
                    .put("type", "string");
        }
        route.query().forEach(each -> parameters.addObject()
                .put("name", each.name())
                .put("in", "query")
                .put("description", each.summary())
                .putObject("schema")
                .put("type", each.type()));
        if (route.body() != null) {
            ObjectNode body = operation.putObject("requestBody").put("description", route.body());
            ObjectNode schema =
                    body.putObject("content").putObject(ApiResponse.JSON).putObject("schema").put("type", "object");
            route.bodyFields().ifPresent(fields -> fields.forEach(schema.putObject("properties")::putObject));
        }
        ObjectNode responses = operation.putObject("responses");
        responses.putObject("2XX").put("description", "Success");
        responses.putObject("default").put("description", "An object with `error` and `reason`");
    }
}
