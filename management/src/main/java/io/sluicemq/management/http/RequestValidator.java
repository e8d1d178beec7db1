package io.sluicemq.management.http;

import io.sluicemq.management.http.route.ApiException;
import io.sluicemq.management.http.route.ApiRequest;
import io.sluicemq.management.http.route.HttpRoute;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;

/** Rejects unknown query parameters and body fields, except those that RabbitMQ's tools are known to add. */
final class RequestValidator {

    /** Options of RabbitMQ's statistics and presentation, which do not change the resources in a response. */
    private static final Pattern RABBITMQ_QUERY = Pattern.compile("columns|sort|sort_reverse|pagination|disable_stats"
            + "|enable_queue_totals|(lengths|msg_rates|data_rates|node_stats)_(age|incr)|memory|binary|timeout");

    /** Tools repeat the path in the body, and send a resource back with the read-only fields that they have read. */
    private static final Pattern RABBITMQ_FIELDS = Pattern.compile("name|vhost|user|username|node|exclusive|queue_type"
            + "|tracing|metadata|limits|state|(operator_)?policy|effective_policy_definition|memory|disk_(reads|writes)"
            + "|(message|consumer)s?(_[a-z_]+)?|source|destination(_type)?|properties_key|queue|exchange|delivery_mode"
            + "|headers|props|defaultqueuetype");

    private static final Pattern RABBITMQ_POST = Pattern.compile("/api/bindings/.*|.*/(publish|get)");

    private RequestValidator() {}

    static void check(HttpRoute route, Set<String> query, ApiRequest call) {
        List<String> known = route.query().stream().map(HttpRoute.Parameter::name).toList();
        for (String name : query) {
            if (route.path().startsWith("/api/") && !known.contains(name)
                    && !(route.method().equals("GET") && RABBITMQ_QUERY.matcher(name).matches())) {
                throw ApiException.unknown("query parameter", name, known);
            }
        }
        boolean inRabbitMq = route.method().equals("PUT") || RABBITMQ_POST.matcher(route.path()).matches();
        route.bodyFields().ifPresent(
                fields -> call.requireOnly(fields, name -> inRabbitMq && RABBITMQ_FIELDS.matcher(name).matches()));
    }
}
