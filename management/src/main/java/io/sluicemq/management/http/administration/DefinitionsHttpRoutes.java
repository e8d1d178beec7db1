package io.sluicemq.management.http.administration;

import io.sluicemq.api.admin.BrokerAdmin;
import io.sluicemq.api.admin.ExchangeView;
import io.sluicemq.api.admin.QueueDescriptor;
import io.sluicemq.api.admin.ServerAdmin;
import io.sluicemq.api.shard.Placement;
import io.sluicemq.api.topology.TopologyOperations;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.api.topology.TopologyOperations.ExchangeSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.api.users.AdminRole;
import io.sluicemq.api.users.UserView;
import io.sluicemq.base.resource.Resource;
import io.sluicemq.management.http.resource.AddressHttpRoutes;
import io.sluicemq.management.http.resource.ExchangeHttpRoutes;
import io.sluicemq.management.http.route.ApiException;
import io.sluicemq.management.http.route.ApiJson;
import io.sluicemq.management.http.route.ApiRequest;
import io.sluicemq.management.http.route.ApiResponse;
import io.sluicemq.management.http.route.HttpRoute;
import io.sluicemq.management.http.route.ManagementShares.Lease;
import io.sluicemq.management.http.route.ShardRequests;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/** Exports and imports definitions in RabbitMQ's format. Equal brokers give equal exports. */
public final class DefinitionsHttpRoutes {

    static final String OPERATOR_POLICY = "operator_policy";
    static final List<String> TOPOLOGY = List.of("addresses", "exchanges", "queues", "bindings");
    static final String VHOST_LIMITS = "vhost-limits";

    private static final String ALL = "/api/definitions";
    private static final String BODY = "an export of SluiceMQ or RabbitMQ";

    private final BrokerAdmin broker;
    private final ServerAdmin server;
    private final UserHttpRoutes users;
    /** An export must not see half of an import. No client can delay the holder of this lock. */
    private final ReentrantLock oneAtATime = new ReentrantLock(true);

    public DefinitionsHttpRoutes(BrokerAdmin broker, ServerAdmin server, UserHttpRoutes users) {
        this.broker = broker;
        this.server = server;
        this.users = users;
    }

    public List<HttpRoute> routes() {
        return List.of(
                HttpRoute.get(ALL, AdminRole.ADMINISTRATOR, "Exports all definitions", exclusive(this::exportAll)),
                HttpRoute.get(ALL + "/{vhost}", AdminRole.ADMINISTRATOR, "Exports the definitions of a virtual host",
                        exclusive(this::exportHost)),
                HttpRoute.post(ALL, AdminRole.ADMINISTRATOR, "Imports definitions", BODY,
                        exclusive(call -> new DefinitionsImport(broker, server, users, call, null).run())),
                HttpRoute.post(ALL + "/{vhost}", AdminRole.ADMINISTRATOR, "Imports definitions into a virtual host",
                        BODY,
                        exclusive(call -> new DefinitionsImport(broker, server, users, call,
                                call.administeredVirtualHost())
                                .run())),
                HttpRoute.get("/api/parameters", AdminRole.MONITOR,
                        "Operator policies, vhost limits, shovels and upstreams",
                        call -> ApiResponse.of(parameters(call, call.administeredVirtualHosts()))));
    }

    /** The routes with which one shard exports or imports the topology of a virtual host on another. */
    public List<HttpRoute> shardRoutes() {
        String path = "/api/internal/topology/{vhost}";
        return List.of(
                HttpRoute.get(path, AdminRole.ADMINISTRATOR, "Exports a topology",
                        call -> ApiResponse.of(contents(call, List.of(served(call))))),
                HttpRoute.post(path, AdminRole.ADMINISTRATOR, "Checks or imports a topology", BODY,
                        call -> new DefinitionsImport(broker, server, users, call, served(call)).runTopology()));
    }

    private String served(ApiRequest call) {
        String host = call.administeredVirtualHost();
        server.shardAdmin().map(admin -> admin.view().refusal(host)).ifPresent(refusal -> {
            throw new ApiException(503, "shard_unavailable", refusal);
        });
        return host;
    }

    private HttpRoute.Handler exclusive(HttpRoute.Handler handler) {
        return call -> {
            try (Lease _ = call.acquire(Resource.MANAGEMENT_IMPORTS, 1)) {
                if (!oneAtATime.tryLock(call.maxWaitNanos(), TimeUnit.NANOSECONDS)) {
                    throw ApiException.busy("another import or export of definitions is in progress");
                }
                try {
                    return handler.handle(call);
                } finally {
                    oneAtATime.unlock();
                }
            } catch (InterruptedException e) {
                throw ApiException.interrupted();
            }
        };
    }

    /** Omits the users of the configuration file, which an import could not change, and the default guest. */
    private ApiResponse exportAll(ApiRequest call) {
        List<String> hosts = call.allVirtualHosts().stream().sorted().toList();
        ObjectNode json = header("cluster");
        ArrayNode accounts = json.putArray("users");
        ArrayNode permissions = json.putArray("permissions");
        ArrayNode topics = json.putArray("topic_permissions");
        Map<String, String> hashes = server.users().passwordHashes();
        String omitted = server.users().hasStoredDefaultGuest() ? DefinitionsImport.GUEST : null;
        server.users().list().stream().filter(user -> user.changeable() && !user.name().equals(omitted))
                .forEach(user -> {
                    String[] hash = hashes.getOrDefault(user.name(), "sha256:").split(":", 2);
                    accounts.add(users.json(user)
                            .put("password_hash", hash[1])
                            .put("hashing_algorithm",
                                    hash[0].equals("scram") ? hash[0] : "rabbit_password_hashing_" + hash[0])
                            .remove(List.of("has_password", "changeable")));
                    permissions.addAll(sorted(users.permissionsOf(user).stream()));
                    topics.addAll(users.topicsOf(user));
                });
        UserHttpRoutes groups = users.ofGroups();
        groups.accounts().list().stream().filter(UserView::changeable).forEach(group -> {
            json.withArrayProperty("groups").add(groups.json(group).remove(List.of("changeable")));
            json.withArrayProperty("group_permissions").addAll(sorted(groups.permissionsOf(group).stream()));
            json.withArrayProperty("group_topic_permissions").addAll(groups.topicsOf(group));
        });
        json.putArray("vhosts").addAll(hosts.stream()
                .map(host -> ApiJson.object().put("name", host)
                        .setAll(BrokerHttpRoutes.json(server.virtualHostMetadata(host)))
                )
                .toList());
        json.putArray("global_parameters");
        ArrayNode overrides = json.putArray("address_settings");
        server.runtimeLimits()
                .forEach(
                        (match, values) -> overrides.addObject().put("match", match).set("value", ApiJson.map(values)));
        return ApiResponse.of(json.setAll(contents(call, hosts)));
    }

    private ApiResponse exportHost(ApiRequest call) {
        String host = call.administeredVirtualHost();
        ObjectNode contents = contents(call, List.of(host));
        contents.forEach(list -> list.forEach(item -> ((ObjectNode) item).remove("vhost")));
        ObjectNode json = header("single_virtual_host").setAll(contents);
        json.set("metadata", BrokerHttpRoutes.json(server.virtualHostMetadata(host)).path("metadata"));
        return ApiResponse.of(json);
    }

    private ObjectNode header(String format) {
        ObjectNode json = NodeHttpRoutes.versions(server).retain("product_name", "product_version", "rabbitmq_version");
        json.set("rabbit_version", json.path("rabbitmq_version"));
        return json.put("rabbitmq_definition_format", format);
    }

    private ArrayNode parameters(ApiRequest call, List<String> hosts) {
        ArrayNode all = ApiJson.array();
        Map<String, Map<String, Long>> limits = server.virtualHostLimits();
        for (String host : hosts) {
            PolicyHttpRoutes.policies(server, host, true)
                    .forEach(policy -> all.add(parameter(host, OPERATOR_POLICY, policy.name(),
                            PolicyHttpRoutes.json(policy).remove(List.of("vhost", "name")))));
            if (call.login().hasRole(AdminRole.ADMINISTRATOR)) {
                server.provisioning().linkParameters(host).forEach(each -> all.add(LinkParameterHttpRoutes.json(each)));
            }
            Map<String, Long> ofHost = limits.getOrDefault(host, Map.of());
            if (!ofHost.isEmpty()) {
                all.add(parameter(host, VHOST_LIMITS, "limits", ApiJson.map(ofHost)));
            }
        }
        return all;
    }

    static ObjectNode parameter(String host, String component, String name, ObjectNode value) {
        return in(host).put("component", component).put("name", name).set("value", value);
    }

    /** Omits the resources that belong to a connection, a non-durable subscription or the broker itself. */
    private ObjectNode contents(ApiRequest call, List<String> hosts) {
        ObjectNode json = ApiJson.object().set("parameters", parameters(call, hosts));
        ArrayNode policies = json.putArray("policies");
        ArrayNode addresses = json.putArray("addresses");
        ArrayNode queues = json.putArray("queues");
        ArrayNode exchanges = json.putArray("exchanges");
        ArrayNode bindings = json.putArray("bindings");
        for (String host : hosts) {
            PolicyHttpRoutes.policies(server, host, false).map(PolicyHttpRoutes::json).forEach(policies::add);
            if (call.shards() instanceof ShardRequests shards && call.placement(host) instanceof Placement placement) {
                JsonNode remote = shards.call(placement.shard(),
                        ShardRequests.Outgoing.get("internal", "topology", host));
                TOPOLOGY.forEach(field -> json.withArrayProperty(field).addAll((ArrayNode) remote.path(field)));
                continue;
            }
            Map<String, QueueSpec> queuesByName = broker.queues(host).stream()
                    .filter(queue -> queue.owner().isEmpty())
                    .map(QueueDescriptor::spec)
                    .filter(queue -> queue.durable() || !queue.arguments().containsKey(QueueSpec.SUBSCRIPTION_TOPIC))
                    .filter(queue -> !queue.name().startsWith("amq.")
                            || queue.durable() && queue.name().startsWith(QueueSpec.GENERATED_NAME_PREFIX))
                    .collect(Collectors.toMap(QueueSpec::name, queue -> queue));
            Map<String, ExchangeSpec> exchangesByName = broker.exchanges(host).stream()
                    .map(ExchangeView::spec)
                    .filter(each -> each.durable()
                            || !each.name().startsWith(TopologyOperations.TEMPORARY_TOPIC_PREFIX))
                    .collect(Collectors.toMap(ExchangeSpec::name, exchange -> exchange));
            addresses.addAll(
                    sorted(broker.declaredAddresses(host).stream().map(each -> AddressHttpRoutes.json(host, each))));
            queues.addAll(sorted(queuesByName.values().stream().map(queue -> json(host, queue))));
            exchanges.addAll(sorted(exchangesByName.values().stream()
                    .filter(exchange -> !ExchangeHttpRoutes.isPredeclared(exchange.name()))
                    .map(exchange -> json(host, exchange))));
            bindings.addAll(sorted(broker.bindings(host).stream()
                    .filter(binding -> exchangesByName.containsKey(binding.source())
                            && (binding.toExchange() ? exchangesByName : queuesByName)
                                    .containsKey(binding.destination()))
                    .map(binding -> json(host, binding))));
        }
        return json;
    }

    private ObjectNode json(String host, QueueSpec queue) {
        // Without an explicit type, an import would give the queue the virtual host's default.
        boolean isDefault = queue.type().equals(server.virtualHostMetadata(host).defaultQueueType());
        return in(host).put("name", queue.name())
                .put("durable", queue.durable())
                .put("auto_delete", queue.autoDelete())
                .set("arguments", sorted((isDefault ? queue : queue.with(QueueSpec.TYPE, queue.type())).arguments()));
    }

    private static ObjectNode json(String host, ExchangeSpec exchange) {
        return in(host).put("name", exchange.name())
                .put("type", exchange.type())
                .put("durable", exchange.durable())
                .put("auto_delete", exchange.autoDelete())
                .put("internal", exchange.internal())
                .set("arguments", sorted(exchange.arguments()));
    }

    private static ObjectNode json(String host, BindingSpec binding) {
        return in(host).put("source", binding.source())
                .put("destination", binding.destination())
                .put("destination_type", binding.toExchange() ? "exchange" : "queue")
                .put("routing_key", binding.routingKey())
                .set("arguments", sorted(binding.arguments()));
    }

    private static ObjectNode in(String host) {
        return ApiJson.object().put("vhost", host);
    }

    private static ObjectNode sorted(Map<String, @Nullable Object> arguments) {
        return ApiJson.map(new TreeMap<>(arguments));
    }

    private static Collection<ObjectNode> sorted(Stream<ObjectNode> items) {
        Map<String, ObjectNode> byText = new TreeMap<>();
        items.forEach(item -> byText.put(item.toString(), item));
        return byText.values();
    }
}
