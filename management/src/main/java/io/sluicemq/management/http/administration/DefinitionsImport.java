package io.sluicemq.management.http.administration;

import static java.util.Objects.requireNonNull;

import io.sluicemq.api.admin.BrokerAdmin;
import io.sluicemq.api.admin.LinkParameter;
import io.sluicemq.api.admin.ProvisioningAdmin.SettingDefinitions;
import io.sluicemq.api.admin.ServerAdmin;
import io.sluicemq.api.admin.TopologyDeclarations;
import io.sluicemq.api.admin.VirtualHostMetadata;
import io.sluicemq.api.shard.ShardAdmin;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.api.users.AccountDirectory;
import io.sluicemq.api.users.AccountKind;
import io.sluicemq.api.users.AdminRole;
import io.sluicemq.api.users.PermissionPatterns;
import io.sluicemq.api.users.UserDefinition;
import io.sluicemq.api.users.UserView;
import io.sluicemq.base.AuditLogger;
import io.sluicemq.base.LogEvent;
import io.sluicemq.management.http.resource.AddressHttpRoutes;
import io.sluicemq.management.http.resource.ExchangeHttpRoutes;
import io.sluicemq.management.http.resource.QueueHttpRoutes;
import io.sluicemq.management.http.route.ApiException;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.management.http.route.ApiRequest;
import io.sluicemq.management.http.route.ApiResponse;
import io.sluicemq.management.http.route.ShardRequests;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * One import of definitions. It reads and validates the whole document before it changes anything, and it never
 * deletes. What it cannot apply is a problem, unless the broker behaves the same without it; then it is a warning.
 */
final class DefinitionsImport {

    static final String GUEST = "guest";

    private static final int MAX_REPORTED = 100;

    /** Top-level fields that only describe the origin, or repeat what {@code parameters} and {@code metadata} hold. */
    private static final Set<String> DESCRIPTIVE = Set.of(
            "rabbit_version", "rabbitmq_version", "product_name", "product_version", "rabbitmq_definition_format",
            "original_cluster_name", "original_vhost_name", "explanation", "description", "limits");

    private final BrokerAdmin broker;
    private final ServerAdmin server;
    private final UserHttpRoutes userRoutes;
    private final ApiRequest call;
    /** The virtual host that receives everything, or null if each definition names its own. */
    private final @Nullable String target;
    private final ObjectNode document;
    private final Set<String> hosts;
    private final Set<String> configuredUsers;
    private final List<String> problems = new ArrayList<>();
    private final Set<String> warnings = new LinkedHashSet<>();
    private final SettingDefinitions settings =
            new SettingDefinitions(new LinkedHashMap<>(), new LinkedHashMap<>(), new LinkedHashMap<>(),
                    new ArrayList<>());
    private final Map<String, UserDefinition> users = new LinkedHashMap<>();
    private final Map<String, UserDefinition> groups = new LinkedHashMap<>();
    private final Map<String, TopologyDeclarations> topology = new LinkedHashMap<>();
    /** With shards, the entries of {@link #topology} as they were written, for the shard that holds each. */
    private final Map<String, ObjectNode> topologyJson = new HashMap<>();

    DefinitionsImport(BrokerAdmin broker, ServerAdmin server, UserHttpRoutes userRoutes, ApiRequest call,
            @Nullable String target) {
        this.userRoutes = userRoutes;
        this.broker = broker;
        this.server = server;
        this.call = call;
        this.target = target;
        // curl sends an empty body if it cannot read the file.
        if (call.body().length == 0) {
            throw ApiException.badRequest("the request body is empty: expected exported definitions");
        }
        this.document = ApiJson.readDefinitions(call.body());
        this.hosts = new HashSet<>(call.allVirtualHosts());
        this.configuredUsers = server.users().configuredNames();
    }

    ApiResponse run() {
        read();
        grantNewHostsToGuest();
        List<UserDefinition> accounts = Stream.concat(users.values().stream(), groups.values().stream()).toList();
        problems.addAll(server.provisioning().check(settings));
        keepingGuest(() -> problems.addAll(server.users().check(accounts)));
        topology.values().forEach(this::check);
        if (!problems.isEmpty()) {
            return failure(400, "bad_request", "nothing was imported");
        }
        ApiException.run(() -> server.provisioning().define(call.actor(), settings));
        topology.values().forEach(this::declare);
        // Last, because the caller may need its old password or role to repeat a failed import.
        if (problems.isEmpty() && !accounts.isEmpty()) {
            keepingGuest(() -> ApiException.run(() -> server.users().putAll(accounts, call.actor().toString())));
        }
        if (Stream.of(AccountKind.values()).flatMap(kind -> directory(kind).list().stream())
                .noneMatch(user -> user.role().equals(Optional.of(AdminRole.ADMINISTRATOR)))) {
            warnings.add("no administrator remains: add one with 'sluicemq user add'");
        }
        AuditLogger.logChange(LogEvent.DEFINITIONS_IMPORTED, call.actor().toString(),
                "imported definitions" + (target == null ? "" : " into vhost '" + target + "'")
                        + (problems.isEmpty() ? "" : "; failed: " + first(problems))
                        + (warnings.isEmpty() ? "" : "; warnings: " + first(warnings)));
        if (!problems.isEmpty()) {
            return failure(409, "conflict", "the import is incomplete and can be repeated");
        }
        return warnings.isEmpty()
                ? ApiResponse.of(204)
                : ApiResponse.of(ApiJson.object().set("warnings", ApiJson.value(first(warnings))));
    }

    private boolean definesGuest() {
        return users.containsKey(GUEST) && users.get(GUEST).change() != null;
    }

    /** A guest in the document replaces the built-in one. */
    private void keepingGuest(Runnable action) {
        if (definesGuest()) {
            action.run();
        } else {
            server.users().keepingGuest(hosts, action);
        }
    }

    /** A script that runs as guest continues in the virtual hosts that it imports, also once guest is stored. */
    private void grantNewHostsToGuest() {
        List<String> added = hosts.stream().filter(host -> !call.allVirtualHosts().contains(host)).toList();
        if (call.login().user().name().equals(GUEST) && !added.isEmpty() && !definesGuest()
                && server.users().hasStoredDefaultGuest()) {
            added.forEach(host -> permissionsOf(AccountKind.USER, GUEST).putIfAbsent(host, PermissionPatterns.ALL));
        }
    }

    private Map<String, PermissionPatterns> permissionsOf(AccountKind kind, String name) {
        return definitions(kind).computeIfAbsent(name, _ -> new UserDefinition(kind, name, null, new HashMap<>()))
                .permissions();
    }

    private ApiResponse failure(int status, String error, String outcome) {
        ObjectNode json = ApiJson.object().put("error", error)
                .put("reason", outcome + ": " + String.join("; ", first(problems)));
        return ApiResponse.of(status, json.set("problems", ApiJson.value(first(problems))));
    }

    private static List<String> first(Collection<String> all) {
        List<String> shown = new ArrayList<>(all.stream().limit(MAX_REPORTED).toList());
        if (all.size() > MAX_REPORTED) {
            shown.add("and " + (all.size() - MAX_REPORTED) + " more");
        }
        return shown;
    }

    private void check(TopologyDeclarations declarations) {
        String host = declarations.virtualHost();
        String type = settings.virtualHosts().getOrDefault(host, server.virtualHostMetadata(host)).defaultQueueType();
        long max = settings.virtualHostLimits().getOrDefault(host, Map.of()).getOrDefault(
                "max-queues", server.virtualHostLimits().getOrDefault(host, Map.of()).getOrDefault("max-queues", -1L));
        if (call.shards() instanceof ShardRequests shards && call.placement(host) != null) {
            sendTopology(shards, host, ApiJson.object().put("type", type).put("max_queues", max));
        } else {
            check(declarations, type, max);
        }
    }

    private void declare(TopologyDeclarations declarations) {
        if (call.shards() instanceof ShardRequests shards) {
            ShardAdmin admin = server.shardAdmin().orElseThrow();
            call.setPlacements(admin.change(declarations.virtualHost(), admin.view()::placements)); // awaits the settings
            sendTopology(shards, declarations.virtualHost(), null);
        } else {
            report(call.await(broker.declare(declarations)));
        }
    }

    /** @param check the settings with which to only check the topology, or null to declare it */
    private void sendTopology(ShardRequests shards, String host, @Nullable ObjectNode check) {
        shards.call(requireNonNull(call.placement(call.requireVirtualHost(host))).shard(),
                new ShardRequests.Outgoing("POST", ShardRequests.Outgoing.get("internal", "topology", host).path(),
                        Map.of(), ApiJson.bytes(requireNonNull(topologyJson.get(host)).set("check", check))))
                .forEach(problem -> problems.add(problem.asString()));
    }

    /** Serves {@link #sendTopology}, and responds with the problems. */
    ApiResponse runTopology() {
        JsonNode check = document.path("check");
        read();
        topology.values().forEach(check.isObject()
                ? each -> check(each, check.path("type").asString(), check.path("max_queues").asLong())
                : this::declare);
        return ApiResponse.of(ApiJson.value(first(problems)));
    }

    private void check(TopologyDeclarations declarations, String defaultQueueType, long max) {
        String host = declarations.virtualHost();
        report(broker.check(declarations, defaultQueueType));
        if (max >= 0) {
            Set<String> names = new HashSet<>();
            if (broker.virtualHosts().contains(host)) {
                broker.queues(host).forEach(queue -> names.add(queue.name()));
            }
            if (names.addAll(declarations.queues().stream().map(QueueSpec::name).toList()) && names.size() > max) {
                problems.add("vhost '" + host + "' would have " + names.size() + " queues: its limit is " + max);
            }
        }
    }

    private void report(List<TopologyDeclarations.Rejection> rejections) {
        rejections.forEach(each -> problems.add(ApiException.describe(each.error())));
    }

    // ---- reading

    private void read() {
        if (target == null) {
            each("vhosts", this::virtualHost);
            for (AccountKind kind : AccountKind.values()) {
                String prefix = kind == AccountKind.USER ? "" : "group_";
                each(kind.label() + "s", item -> account(kind, item));
                each(prefix + "permissions", item -> permission(kind, item));
                each(prefix + "topic_permissions", item -> topicPermission(kind, item));
            }
            each("global_parameters", this::globalParameter);
            each("address_settings", this::addressSettings);
        } else if (document.remove("metadata") instanceof ObjectNode metadata) {
            VirtualHostMetadata current = server.virtualHostMetadata(target);
            if (!BrokerHttpRoutes.metadata(call.withBody(metadata), current).equals(current)) {
                warnings.add("metadata was not applied: set it with PUT /api/vhosts");
            }
        }
        each("parameters", this::parameter);
        each("policies",
                item -> settings.policies().add(PolicyHttpRoutes.read(item, host(item), item.text("name"), false)));
        each("addresses", item -> declarations(item).addresses().add(AddressHttpRoutes.read(item, name(item, "name"))));
        each("exchanges", this::exchange);
        each("queues", item -> declarations(item).queues().add(QueueHttpRoutes.read(item, name(item, "name"))));
        each("bindings", this::binding);
        document.remove(DESCRIPTIVE).forEachEntry((field, value) -> {
            if (value.isValueNode() || !value.isEmpty()) {
                warnings.add("the field '" + field + "' was not applied"
                        + (target == null ? ": it is unknown" : ": it is not part of a virtual host's definitions"));
            }
        });
    }

    /** Reads a list and removes it from the document, so that only unread fields remain. */
    private void each(String field, Consumer<ApiRequest> reader) {
        JsonNode list = document.remove(field);
        if (list == null || list.isNull()) {
            return;
        } else if (!list.isArray()) {
            problems.add(field + ": expected an array");
            return;
        }
        for (int i = 0; i < list.size(); i++) {
            try {
                if (!(list.get(i) instanceof ObjectNode item)) {
                    throw ApiException.badRequest("expected an object");
                }
                if (call.shards() != null && DefinitionsHttpRoutes.TOPOLOGY.contains(field)) {
                    topologyJson.computeIfAbsent(host(call.withBody(item)), _ -> ApiJson.object())
                            .withArrayProperty(field).add(item);
                }
                reader.accept(call.withBody(item));
            } catch (ApiException e) {
                problems.add(field + "[" + i + "]: " + e.getMessage());
            }
        }
    }

    private String host(ApiRequest item) {
        String name = target == null ? item.text("vhost") : target;
        if (!hosts.contains(name)) {
            throw ApiException.badRequest("no vhost '" + name + "'");
        }
        return name;
    }

    /** AMQP 0-9-1 cannot carry a longer name or key. */
    private static String name(ApiRequest item, String field) {
        return ApiRequest.checkLength(field, item.text(field));
    }

    static Map<String, Long> numbers(ApiRequest item, String field) {
        ApiRequest values = item.withBody(ApiJson.map(item.arguments(field)));
        Map<String, Long> numbers = new LinkedHashMap<>();
        values.json().propertyNames()
                .forEach(key -> numbers.put(key, values.bodyNumber(key, Long.MIN_VALUE + 1, Long.MAX_VALUE - 1, -1)));
        return numbers;
    }

    private TopologyDeclarations declarations(ApiRequest item) {
        return topology.computeIfAbsent(
                host(item),
                host -> new TopologyDeclarations(
                        host, new ArrayList<>(), new ArrayList<>(), new ArrayList<>(), new ArrayList<>()));
    }

    private void virtualHost(ApiRequest item) {
        String name = item.text("name");
        hosts.add(name);
        if (item.flag("partitioned", false)) {
            throw ApiException.badRequest("vhost '" + name + "' is partitioned, which is no longer supported: remove"
                    + " 'partitioned' to import it as an ordinary vhost");
        }
        settings.virtualHosts().put(name, BrokerHttpRoutes.metadata(item, server.virtualHostMetadata(name)));
    }

    private void account(AccountKind kind, ApiRequest item) {
        String name = item.text("name");
        if (kind == AccountKind.USER && name.equals(GUEST) && !item.json().has("loopback_only")) {
            item.json().put("loopback_only", true); // RabbitMQ restricts guest in its configuration file
        }
        if (kind == AccountKind.USER && !isOwnExport() && item.json().has("tags")) {
            List<String> tags = new ArrayList<>(UserHttpRoutes.tags(item.json().path("tags")));
            if (tags.removeIf(
                    tag -> !UserHttpRoutes.role(List.of(tag)).equals(AdminRole.ofRabbitMqTags(List.of(tag))))) {
                item.json().put("tags", String.join(",", tags));
                warnings.add("a tag of " + kind.describe(name) + " was not applied: it grants no role in RabbitMQ");
            }
        }
        if (!isConfigured(kind, name)) {
            definitions(kind).put(name, new UserDefinition(
                    kind, name, UserHttpRoutes.read(item, UserHttpRoutes.readLimits(item)), new HashMap<>()));
        }
    }

    /** Without permissions in the document, a topic permission restricts those that the account has already. */
    private void topicPermission(AccountKind kind, ApiRequest item) {
        String name = item.text(kind.label());
        if (!isConfigured(kind, name)) {
            PermissionPatterns old = permissionsOf(kind, name).computeIfAbsent(host(item),
                    host -> directory(kind).find(name).flatMap(UserView::permissions).map(all -> all.get(host))
                            .orElse(new PermissionPatterns(List.of(), List.of(), List.of())));
            Map<String, PermissionPatterns> topics = new HashMap<>(old.topics());
            topics.put(item.text("exchange"), userRoutes.readTopics(item));
            permissionsOf(kind, name)
                    .put(host(item), new PermissionPatterns(old.configure(), old.write(), old.read(), topics));
        }
    }

    private void permission(AccountKind kind, ApiRequest item) {
        String name = item.text(kind.label());
        if (!isConfigured(kind, name)) {
            PermissionPatterns patterns = userRoutes.readPermissions(item);
            permissionsOf(kind, name).put(host(item), isOwnExport() ? patterns : patterns.asInRabbitMq());
        }
    }

    private boolean isOwnExport() {
        return document.path("product_name").asString("").equals(NodeHttpRoutes.PRODUCT_NAME);
    }

    private boolean isConfigured(AccountKind kind, String name) {
        boolean configured = kind == AccountKind.USER
                ? configuredUsers.contains(name)
                : directory(kind).find(name).filter(group -> !group.changeable()).isPresent();
        if (configured) {
            warnings.add(
                    kind.describe(name) + " and its permissions were not applied: it is in the configuration file");
        }
        return configured;
    }

    private AccountDirectory directory(AccountKind kind) {
        return kind == AccountKind.USER ? server.users() : server.users().groups();
    }

    private Map<String, UserDefinition> definitions(AccountKind kind) {
        return kind == AccountKind.USER ? users : groups;
    }

    /** Like RabbitMQ, skips the identity of the cluster that wrote the export. */
    private void globalParameter(ApiRequest item) {
        String name = item.text("name");
        JsonNode value = item.json().path("value");
        if (!name.equals("internal_cluster_id") && (value.isValueNode() || !value.isEmpty())) {
            warnings.add("global parameter '" + name + "' was not applied: the broker has no global parameters");
        }
    }

    private void addressSettings(ApiRequest item) {
        Map<String, String> values = new LinkedHashMap<>();
        item.arguments("value").forEach((key, value) -> values.put(key, String.valueOf(value)));
        settings.addressSettings().put(item.text("match"), values);
    }

    private void parameter(ApiRequest item) {
        String component = item.text("component");
        switch (component) {
            case DefinitionsHttpRoutes.VHOST_LIMITS ->
                settings.virtualHostLimits().put(host(item), numbers(item, "value"));
            case DefinitionsHttpRoutes.OPERATOR_POLICY -> settings.policies().add(PolicyHttpRoutes.read(
                    item.withBody(ApiJson.map(item.arguments("value"))), host(item), item.text("name"), true));
            case LinkParameter.SHOVEL, LinkParameter.UPSTREAM -> settings.linkParameters()
                    .add(new LinkParameter(host(item), component, item.text("name"), item.arguments("value"), null));
            default -> throw ApiException.badRequest("the component '" + component + "' of '" + item.text("name", "")
                    + "' is not supported");
        }
    }

    /** RabbitMQ can export the exchanges on which it publishes its own logs, traces and events. */
    private void exchange(ApiRequest item) {
        String name = name(item, "name");
        if (name.startsWith("amq.rabbitmq.")) {
            warnings.add("the exchange '" + name + "' was not imported: it is internal to RabbitMQ");
        } else {
            declarations(item).exchanges().add(ExchangeHttpRoutes.read(item, name));
        }
    }

    private void binding(ApiRequest item) {
        String type = item.text("destination_type");
        if (!type.equals("queue") && !type.equals("exchange")) {
            throw ApiException.badRequest("destination_type is '" + type + "': expected queue or exchange");
        }
        String key = item.json().has("routing_key") ? name(item, "routing_key") : "";
        declarations(item).bindings().add(new BindingSpec(
                item.text("source"), item.text("destination"), type.equals("exchange"), key,
                item.arguments("arguments")));
    }
}
