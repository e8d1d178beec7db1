package io.sluicemq.management.http.flow;

import io.sluicemq.api.admin.AddressView;
import io.sluicemq.api.admin.BrokerAdmin;
import io.sluicemq.api.admin.LinkParameter;
import io.sluicemq.api.admin.QueueDescriptor;
import io.sluicemq.api.admin.ServerAdmin;
import io.sluicemq.api.users.AdminRole;
import io.sluicemq.base.MixedKeyMap;
import io.sluicemq.management.http.route.ApiException;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.management.http.route.ApiRequest;
import io.sluicemq.management.http.route.ApiResponse;
import io.sluicemq.management.http.route.HttpRoute;
import io.sluicemq.management.http.route.ListPaginator;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** HTTP routes for bridges and federations, and their part of {@code why} and the flow map. */
public record LinkHttpRoutes(BrokerAdmin broker, ServerAdmin server) {

    private static final int MAX_EXPLAINED = 50;

    private static final ListPaginator<LinkRow> LISTING = new ListPaginator<LinkRow>(LinkRow::name)
            .id(LinkRow::virtualHost)
            .id(LinkRow::name)
            .id(row -> row.entry().peer())
            .id(LinkRow::queue)
            .id(row -> row.link().outgoing())
            .key("name", LinkRow::name)
            .key("vhost", LinkRow::virtualHost)
            .key("queue", LinkRow::queue)
            .key("state", row -> row.link().state().label())
            .key("since_ms", row -> -row.link().sinceMillis())
            .key("messages", row -> row.link().messages())
            .key("in_doubt", row -> row.link().inDoubt());

    public List<HttpRoute> routes() {
        return Stream.of(linkRoutes(), statusRoutes("/api/federation-links", LinkParameter.UPSTREAM),
                statusRoutes("/api/shovels", LinkParameter.SHOVEL)).flatMap(List::stream).toList();
    }

    private List<HttpRoute> linkRoutes() {
        return List.of(
                HttpRoute.get("/api/links", AdminRole.MONITOR,
                        "The state of all bridges and federations, by queue and direction",
                        call -> page(call, LinkRow.visible(call, server))).paged(),
                HttpRoute.get("/api/links/{vhost}", AdminRole.MONITOR, "The links of a virtual host",
                        call -> page(call, ofHost(call))).paged(),
                HttpRoute.get("/api/links/{vhost}/{name}", AdminRole.MONITOR, "The links of one bridge or federation",
                        call -> page(call, named(ofHost(call), call.path("name")).stream())),
                HttpRoute.post("/api/links/{vhost}/{name}/release", AdminRole.ADMINISTRATOR,
                        "Makes in-doubt messages ready again, which can duplicate them", "empty", this::release));
    }

    private List<HttpRoute> statusRoutes(String path, String component) {
        String summary = "The state of the links of each " + component + " parameter";
        return List.of(
                HttpRoute.get(path, AdminRole.MONITOR, summary,
                        call -> status(call, call::canAccess, component)).paged(),
                HttpRoute.get(path + "/{vhost}", AdminRole.MONITOR, summary + " in a virtual host",
                        call -> status(call, call.existingVirtualHost()::equals, component)).paged());
    }

    private ApiResponse status(ApiRequest call, Predicate<String> hosts, String component) {
        Stream<LinkRow> rows =
                LinkRow.visible(call, server).filter(row -> row.runs(component) && hosts.test(row.parameterHost()));
        if (component.equals(LinkParameter.SHOVEL)) {
            rows = rows.collect(Collectors.toMap(LinkRow::parameterId, row -> row,
                    (first, second) -> first.hasFailed() ? first : second, TreeMap::new)).values().stream();
        }
        return LISTING.respond(call, rows.toList(), row -> row.toRabbitMqJson(component));
    }

    private ApiResponse page(ApiRequest call, Stream<LinkRow> rows) {
        return LISTING.respond(call, rows.toList(), LinkRow::toJson);
    }

    private Stream<LinkRow> ofHost(ApiRequest call) {
        String host = call.existingVirtualHost();
        return LinkRow.visible(call, server).filter(row -> row.virtualHost().equals(host));
    }

    private static List<LinkRow> named(Stream<LinkRow> rows, String name) {
        List<LinkRow> found = rows.filter(row -> row.name().equals(name)).toList();
        if (found.isEmpty()) {
            throw ApiException.notFound("no bridge or federation '" + name + "'");
        }
        return found;
    }

    private ApiResponse release(ApiRequest call) {
        String name = call.path("name");
        String host = named(ofHost(call), name).getFirst().virtualHost();
        long released = call.await(server.links().release(host, name));
        String text = "released " + released + " in-doubt messages of link '" + name + "'";
        call.audit(broker, host, name, text);
        return ApiResponse.of(ApiJson.object().put("released", released));
    }

    /** Adds the links of the reported queues and of the subject; without a subject, also all blocked links. */
    void explain(ApiRequest call, List<AddressView> addresses, List<IncidentReport.Backlog> backlogs, ObjectNode why) {
        String subject = call.query("subject");
        Set<List<String>> queues = MixedKeyMap.newSet();
        backlogs.forEach(each -> queues.add(List.of(each.virtualHost(), each.queue())));
        addresses.forEach(
                address -> address.queues().forEach(queue -> queues.add(List.of(address.virtualHost(), queue.name()))));
        append(call, why, row -> queues.contains(List.of(row.virtualHost(), row.queue()))
                || (subject == null ? row.isBlocked() : subject.equals(row.name()) || subject.equals(row.queue())));
    }

    /** Adds {@code links}, blocked ones first and each with its queue's backlog, and {@code links_omitted}. */
    void append(ApiRequest call, ObjectNode response, Predicate<LinkRow> relevant) {
        List<LinkRow> found = LinkRow.visible(call, server)
                .filter(relevant)
                .sorted(Comparator.comparing(LinkRow::isBlocked).reversed().thenComparing(LinkRow.BY_NAME))
                .toList();
        List<LinkRow> shown = found.subList(0, Math.min(found.size(), MAX_EXPLAINED));
        ArrayNode links = response.put("links_omitted", found.size() - shown.size()).putArray("links");
        if (shown.isEmpty()) {
            return;
        }
        List<QueueDescriptor> queues = shown.stream()
                .flatMap(row -> broker.queue(row.virtualHost(), row.queue()).stream())
                .distinct()
                .toList();
        Map<List<String>, Long> ready = new MixedKeyMap<>();
        call.await(broker.describeQueues(queues))
                .forEach(queue -> ready.put(List.of(queue.descriptor().virtualHost(), queue.name()),
                        queue.readyMessages()));
        shown.forEach(row -> links
                .add(row.toJson().put("messages_ready", ready.get(List.of(row.virtualHost(), row.queue())))));
    }
}
