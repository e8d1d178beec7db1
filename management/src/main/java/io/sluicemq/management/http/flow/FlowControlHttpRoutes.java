package io.sluicemq.management.http.flow;

import io.sluicemq.api.admin.AddressView;
import io.sluicemq.api.admin.BackpressureView;
import io.sluicemq.api.admin.BrokerAdmin;
import io.sluicemq.api.admin.BrokerEvent;
import io.sluicemq.api.admin.ClusterUnavailableException;
import io.sluicemq.api.admin.LimitsView;
import io.sluicemq.api.admin.ProvisioningAdmin.SettingDefinitions;
import io.sluicemq.api.admin.QueueDescriptor;
import io.sluicemq.api.admin.ResourceAlarmView;
import io.sluicemq.api.admin.ResourceHolderView;
import io.sluicemq.api.admin.ServerAdmin;
import io.sluicemq.api.users.AdminRole;
import io.sluicemq.management.http.route.ApiException;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.management.http.route.ApiRequest;
import io.sluicemq.management.http.route.ApiResponse;
import io.sluicemq.management.http.route.CommonJsonFields;
import io.sluicemq.management.http.route.HttpRoute;
import io.sluicemq.management.http.route.ListPaginator;
import io.sluicemq.management.http.route.RecordJson;
import io.sluicemq.management.http.snapshot.BrokerSnapshotCache;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** HTTP routes for addresses, blocked producers, events and settings. */
public record FlowControlHttpRoutes(
        BrokerAdmin broker, BrokerSnapshotCache snapshots, ServerAdmin server, LinkHttpRoutes links) {

    private static final ListPaginator<AddressView> LISTING = new ListPaginator<AddressView>(AddressView::address)
            .id(AddressView::virtualHost)
            .id(AddressView::address)
            .id(AddressView::kind)
            .key("vhost", AddressView::virtualHost)
            .key("address", AddressView::address)
            .key("kind", AddressView::kind)
            .key("used_bytes", AddressView::usedBytes)
            .key("used_messages", AddressView::usedMessages)
            .key("peak_bytes", AddressView::peakBytes)
            .key("credit_bytes", AddressView::creditBytes)
            .key("dropped_messages", AddressView::droppedMessages)
            .key("refused_messages", AddressView::refusedMessages)
            .key("waiting_producers", address -> address.blockedProducers().size());

    public List<HttpRoute> routes() {
        return List.of(
                HttpRoute.get("/api/addresses", AdminRole.MONITOR,
                        "The usage, limits, blocked producers and consumers of all addresses",
                        call -> addresses(call, call::canAccess)).paged().withInternal(),
                HttpRoute
                        .get("/api/addresses/{vhost}", AdminRole.MONITOR, "The addresses of a virtual host",
                                call -> addresses(call, call.existingVirtualHost()::equals))
                        .paged().withInternal(),
                HttpRoute.get("/api/addresses/{vhost}/{name}", AdminRole.MONITOR,
                        "The queue and exchange addresses with this name", this::named),
                HttpRoute.get("/api/why", AdminRole.MONITOR,
                        "Blocked producers, full addresses, growing queues, unrouted messages and any alarm",
                        this::why)
                        .with("subject", "string",
                                "a queue, exchange, topic or link, or part of a client's ID, user or address")
                        .with("resources", "boolean",
                                "include the shared resources of which no holder is at its limit"),
                HttpRoute.get("/api/events", AdminRole.MONITOR, "Recent events, newest first", this::events)
                        .with("kind", "string", "restrict to this event kind")
                        .with("count", "integer", "maximum number of events, 1 to 10000 (default 200)"),
                HttpRoute.get("/api/unrouted", AdminRole.MONITOR,
                        "Addresses at which persistent messages have reached no queue, the latest first",
                        this::unrouted),
                HttpRoute.get("/api/settings", AdminRole.ADMINISTRATOR, "The effective configuration, without secrets",
                        _ -> ApiResponse.of(ApiJson.tree(server.settings()))),
                HttpRoute.get("/api/address-settings", AdminRole.MONITOR,
                        "Address limits overridden at run time", this::runtimeOverrides),
                HttpRoute.put("/api/address-settings/{match}", AdminRole.ADMINISTRATOR,
                        "Overrides the limits of matching addresses",
                        "names and values as in the configuration's address-settings", this::limit),
                HttpRoute.delete("/api/address-settings/{match}", AdminRole.ADMINISTRATOR,
                        "Removes the overrides of an address pattern", this::clearLimits),
                HttpRoute.post("/api/reload", AdminRole.ADMINISTRATOR, "Reloads the configuration", "empty",
                        call -> ApiResponse.of(ApiJson.tree(ApiException.call(() -> server.reload(call.actor()))))));
    }

    // ---- addresses

    private ApiResponse addresses(ApiRequest call, Predicate<String> inHost) {
        boolean internal = call.flag("internal");
        List<AddressView> all = new ArrayList<>();
        Map<String, List<AddressView>> byHost =
                snapshots.addresses(call).stream().collect(Collectors.groupingBy(AddressView::virtualHost));
        for (String host : broker.virtualHosts().stream().filter(inHost).toList()) {
            List<AddressView> accounts = byHost.getOrDefault(host, List.of());
            accounts.stream().filter(each -> internal || !isInternal(each)).forEach(all::add);
            Map<String, AddressView> byName =
                    accounts.stream().collect(Collectors.toMap(AddressView::address, each -> each, (one, _) -> one));
            broker.declaredAddresses(host).stream()
                    .filter(each -> !byName.containsKey(each.name()))
                    .forEach(each -> all.add(withoutAccount(host, each.name(), byName)));
        }
        return LISTING.respond(call, all, RecordJson::write);
    }

    private boolean isInternal(AddressView address) {
        return address.blockedProducers().isEmpty()
                && broker.queue(address.virtualHost(), address.address()).filter(QueueDescriptor::isInternal)
                        .isPresent();
    }

    /** A declared address without limits has no account, so its usage is that of its queues. */
    private AddressView withoutAccount(String host, String name, Map<String, AddressView> accounts) {
        List<AddressView> queues = broker.address(host, name).stream()
                .flatMap(address -> address.queues().stream())
                .flatMap(queue -> Stream.ofNullable(accounts.get(queue.name())))
                .toList();
        return new AddressView(host, name, "address", new LimitsView("page", -1, -1, -1),
                queues.stream().mapToLong(AddressView::usedBytes).sum(),
                queues.stream().mapToLong(AddressView::usedMessages).sum(), 0, 0, 0, 0, 0, List.of(), List.of(), 0);
    }

    private ApiResponse named(ApiRequest call) {
        String host = call.existingVirtualHost();
        List<AddressView> found = call.await(broker.addresses(host, call.path("name"), false));
        if (found.isEmpty() && broker.address(host, call.path("name")).isEmpty()) {
            throw call.notFound("address");
        }
        return ApiResponse.ofEach(found, RecordJson::write);
    }

    private ApiResponse why(ApiRequest call) {
        try {
            ObjectNode report = addressReport(call);
            server.cluster()
                    .flatMap(cluster -> cluster.status().blockedReason())
                    .ifPresent(reason -> report.put("cluster", reason));
            if (call.part() != null && call.seesWholeBroker()) {
                server.shardAdmin().ifPresent(admin -> report.set("shard_problems", ApiJson.value(admin.problems())));
            }
            return withResources(call, report);
        } catch (ClusterUnavailableException e) {
            ObjectNode report = new AddressReport(List.of(), 0, null).toJson();
            report.putArray("links");
            report.putArray("waits");
            report.setAll(RecordJson.write(new IncidentReport(List.of(), List.of(), 0, List.of(), 0)));
            return withResources(call, report.put("cluster", e.getMessage()));
        }
    }

    private ApiResponse withResources(ApiRequest call, ObjectNode report) {
        ResourceReport resources =
                ResourceReport.of(server.resources(), call, call.query("subject"), call.flag("resources"));
        return ApiResponse.of(report.setAll(RecordJson.write(resources)));
    }

    private ObjectNode addressReport(ApiRequest call) {
        CompletableFuture<Optional<ResourceAlarmView>> alarmFuture = broker.resourceAlarm();
        String subject = call.query("subject");
        int omitted = 0;
        List<AddressView> found;
        IncidentCollector incidents = new IncidentCollector(broker, server, call, call.visibleVirtualHosts(), subject);
        if (subject == null) {
            incidents.addIncidents(snapshots.incidents(call));
            // Consoles poll this route, so only the admin socket gets more than the short, cached list.
            BackpressureView pressure = call.isFromAdminSocket()
                    ? call.await(broker.backpressure(ListPaginator.MAX_UNPAGED))
                    : snapshots.pressure(call);
            found = pressure.addresses();
            omitted = call.visibleVirtualHosts().stream()
                    .mapToInt(each -> pressure.omitted().getOrDefault(each, 0))
                    .sum();
        } else {
            incidents.follow(subject);
            found = findBySubject(call, subject, incidents);
        }
        List<AddressView> visible = found.stream()
                .filter(each -> call.canAccess(each.virtualHost()))
                .sorted(Comparator.comparing((AddressView each) -> each.blockedProducers().isEmpty())
                        .thenComparing(AddressView::virtualHost)
                        .thenComparing(AddressView::address))
                .limit(ListPaginator.MAX_UNPAGED)
                .toList();
        AddressReport.Alarm alarm = call.await(alarmFuture)
                .map(active -> AddressReport.Alarm.of(active, visibleHolders(call)))
                .orElse(null);
        ObjectNode report = new AddressReport(visible, omitted, alarm).toJson();
        report.setAll(RecordJson.write(WaitReport.of(snapshots.connections(call).stream()
                .filter(each -> call.canAccess(each.virtualHost()))
                .filter(each -> subject == null || each.label().contains(subject))
                .toList())));
        incidents.addBlocking(visible);
        IncidentReport explained = incidents.report();
        report.setAll(RecordJson.write(explained));
        links.explain(call, visible, explained.backlogs(), report);
        return report;
    }

    private List<ResourceHolderView> visibleHolders(ApiRequest call) {
        return call.await(broker.resourceHolders()).stream()
                .filter(each -> call.canAccess(each.virtualHost()))
                .toList();
    }

    /** Returns addresses named {@code subject} and those that block its route or a client whose name contains it. */
    private List<AddressView> findBySubject(ApiRequest call, String subject, IncidentCollector route) {
        CompletableFuture<List<AddressView>> named = broker.addresses(null, subject, false);
        CompletableFuture<List<AddressView>> blocked = broker.addresses(null, null, true);
        List<AddressView> found = new ArrayList<>(call.await(named));
        call.await(blocked).stream()
                .filter(each -> !each.address().equals(subject))
                .filter(each -> route.isLimitedBy(each) || each.blockedProducers().stream()
                        .anyMatch(producer -> producer.client().contains(subject)))
                .forEach(found::add);
        return found;
    }

    // ---- events

    private ApiResponse unrouted(ApiRequest call) {
        ArrayNode all = ApiJson.array();
        call.await(broker.unrouted()).stream()
                .filter(each -> call.canAccess(each.virtualHost()))
                .forEach(each -> all.addObject()
                        .put("vhost", each.virtualHost())
                        .put("kind", each.kind())
                        .put("address", each.address())
                        .put("messages", each.messages())
                        .put("last_at", each.lastMillis()));
        return ApiResponse.of(all);
    }

    private ApiResponse events(ApiRequest call) {
        String kind = call.query("kind");
        int count = call.number("count", 1, 10_000, 200);
        if (kind != null && Stream.of(BrokerEvent.Kind.values()).noneMatch(
                each -> each.isKept() && CommonJsonFields.lowerCase(each).equals(kind))) {
            throw ApiException.badRequest("unknown event kind '" + kind + "'");
        }
        ArrayNode all = ApiJson.array();
        boolean wholeBroker = call.seesWholeBroker();
        call.await(broker.events()).stream()
                .filter(each -> kind == null || CommonJsonFields.lowerCase(each.kind()).equals(kind))
                .filter(each -> each.virtualHost().isEmpty()
                        ? wholeBroker || each.kind() == BrokerEvent.Kind.RESOURCE_ALARM
                        : call.canAccess(each.virtualHost()))
                .limit(count)
                .forEach(each -> all.addObject()
                        .put("at", each.atMillis())
                        .put("kind", CommonJsonFields.lowerCase(each.kind()))
                        .put("vhost", each.virtualHost())
                        .put("subject", each.subject())
                        .put("text", each.text()));
        return ApiResponse.of(all);
    }

    // ---- settings

    private ApiResponse runtimeOverrides(ApiRequest call) {
        if (!call.seesWholeBroker()) {
            throw ApiException.forbidden("address settings require access to all virtual hosts");
        }
        ArrayNode all = ApiJson.array();
        server.runtimeLimits().forEach(
                (match, limits) -> all.addObject().put("match", match).set("value", ApiJson.tree(limits)));
        return ApiResponse.of(all);
    }

    private ApiResponse limit(ApiRequest call) {
        Map<String, String> limits = new LinkedHashMap<>();
        call.json().forEachEntry((name, value) -> limits.put(name, text(name, value)));
        if (limits.isEmpty()) {
            throw ApiException.badRequest("the request body contains no limit");
        }
        ApiException.run(() -> server.provisioning().define(call.actor(),
                new SettingDefinitions(Map.of(), Map.of(), Map.of(call.path("match"), limits), List.of())));
        broker.recordEvent(
                BrokerEvent.Kind.RELOADED, "", call.path("match"),
                call.actor() + " set address limits: " + limits);
        return ApiResponse.of(204);
    }

    private ApiResponse clearLimits(ApiRequest call) {
        if (!ApiException.call(() -> server.clearAddressLimits(call.actor(), call.path("match")))) {
            throw ApiException.notFound("no run-time settings for '" + call.path("match") + "'");
        }
        return ApiResponse.of(204);
    }

    private static String text(String name, JsonNode value) {
        if (value.isString() || value.isNumber() || value.isBoolean()) {
            return value.asString();
        }
        throw ApiException.badRequest(name + " is " + value + ": expected a string or a number");
    }
}
