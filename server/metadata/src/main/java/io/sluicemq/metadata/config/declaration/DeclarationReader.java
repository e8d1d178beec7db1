package io.sluicemq.metadata.config.declaration;

import static io.sluicemq.metadata.config.declaration.DeclarationConfigKeys.ADDRESSES;
import static io.sluicemq.metadata.config.declaration.DeclarationConfigKeys.ADDRESS_NAME;
import static io.sluicemq.metadata.config.declaration.DeclarationConfigKeys.ADDRESS_QUEUES;
import static io.sluicemq.metadata.config.declaration.DeclarationConfigKeys.ADDRESS_QUEUE_NAME;
import static io.sluicemq.metadata.config.declaration.DeclarationConfigKeys.ADDRESS_ROUTING_TYPE;
import static io.sluicemq.metadata.config.declaration.DeclarationConfigKeys.APPLY_TO;
import static io.sluicemq.metadata.config.declaration.DeclarationConfigKeys.ARGUMENTS;
import static io.sluicemq.metadata.config.declaration.DeclarationConfigKeys.AUTO_DELETE;
import static io.sluicemq.metadata.config.declaration.DeclarationConfigKeys.BINDINGS;
import static io.sluicemq.metadata.config.declaration.DeclarationConfigKeys.CLIENT_ID;
import static io.sluicemq.metadata.config.declaration.DeclarationConfigKeys.DECLARATIONS;
import static io.sluicemq.metadata.config.declaration.DeclarationConfigKeys.DEFINITION;
import static io.sluicemq.metadata.config.declaration.DeclarationConfigKeys.DURABLE;
import static io.sluicemq.metadata.config.declaration.DeclarationConfigKeys.EXCHANGES;
import static io.sluicemq.metadata.config.declaration.DeclarationConfigKeys.EXCHANGE_NAME;
import static io.sluicemq.metadata.config.declaration.DeclarationConfigKeys.FILTER;
import static io.sluicemq.metadata.config.declaration.DeclarationConfigKeys.INTERNAL;
import static io.sluicemq.metadata.config.declaration.DeclarationConfigKeys.MAX_PRIORITY;
import static io.sluicemq.metadata.config.declaration.DeclarationConfigKeys.OPERATOR_POLICIES;
import static io.sluicemq.metadata.config.declaration.DeclarationConfigKeys.PATTERN;
import static io.sluicemq.metadata.config.declaration.DeclarationConfigKeys.POLICIES;
import static io.sluicemq.metadata.config.declaration.DeclarationConfigKeys.POLICY_NAME;
import static io.sluicemq.metadata.config.declaration.DeclarationConfigKeys.PRIORITY;
import static io.sluicemq.metadata.config.declaration.DeclarationConfigKeys.QUEUES;
import static io.sluicemq.metadata.config.declaration.DeclarationConfigKeys.QUEUE_NAME;
import static io.sluicemq.metadata.config.declaration.DeclarationConfigKeys.ROUTING_KEY;
import static io.sluicemq.metadata.config.declaration.DeclarationConfigKeys.ROUTING_TYPE;
import static io.sluicemq.metadata.config.declaration.DeclarationConfigKeys.SHARED;
import static io.sluicemq.metadata.config.declaration.DeclarationConfigKeys.SOURCE;
import static io.sluicemq.metadata.config.declaration.DeclarationConfigKeys.SUBSCRIPTIONS;
import static io.sluicemq.metadata.config.declaration.DeclarationConfigKeys.SUBSCRIPTION_NAME;
import static io.sluicemq.metadata.config.declaration.DeclarationConfigKeys.TO_EXCHANGE;
import static io.sluicemq.metadata.config.declaration.DeclarationConfigKeys.TO_QUEUE;
import static io.sluicemq.metadata.config.declaration.DeclarationConfigKeys.TYPE;
import static io.sluicemq.metadata.config.declaration.DeclarationConfigKeys.VIRTUAL_HOST;

import io.sluicemq.api.admin.PolicyDefinition;
import io.sluicemq.api.admin.TopologyDeclarations;
import io.sluicemq.api.admin.VirtualHostMetadata;
import io.sluicemq.api.topology.AddressOperations;
import io.sluicemq.api.topology.AddressSpec;
import io.sluicemq.api.topology.RoutingType;
import io.sluicemq.api.topology.SubscriptionInfo;
import io.sluicemq.api.topology.SubscriptionQueueName;
import io.sluicemq.api.topology.TopologyOperations.BindingSpec;
import io.sluicemq.api.topology.TopologyOperations.ExchangeSpec;
import io.sluicemq.api.topology.TopologyOperations.QueueSpec;
import io.sluicemq.base.MixedKeyMap;
import io.sluicemq.base.option.ConfigLocation;
import io.sluicemq.base.option.ConfigProblem;
import io.sluicemq.base.option.ConfigSectionList;
import io.sluicemq.base.option.ConfigValues;
import io.sluicemq.base.option.Option;
import io.sluicemq.broker.engine.Features;
import io.sluicemq.broker.host.DeclarationPlan;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Validates one entry of {@code declarations}, and translates its addresses to queues and bindings. */
public final class DeclarationReader {

    private final String host;
    private final List<ConfigProblem> problems;
    private final List<AddressSpec> addresses = new ArrayList<>();
    private final List<ExchangeSpec> exchanges = new ArrayList<>();
    private final Map<String, QueueSpec> queues = new LinkedHashMap<>();
    private final List<BindingSpec> bindings = new ArrayList<>();
    private final List<PolicyDefinition> policies = new ArrayList<>();
    private final Map<Object, ConfigLocation> locations = new MixedKeyMap<>();

    private DeclarationReader(String host, List<ConfigProblem> problems) {
        this.host = host;
        this.problems = problems;
    }

    public static List<DeclaredTopology> read(
            ConfigValues root, List<String> virtualHosts, List<ConfigProblem> problems) {
        List<DeclaredTopology> all = new ArrayList<>();
        for (ConfigValues entry : complete(root, DECLARATIONS)) {
            DeclarationReader reader = new DeclarationReader(entry.get(VIRTUAL_HOST), problems);
            if (!virtualHosts.contains(reader.host)) {
                reader.report(entry.location(VIRTUAL_HOST), "declarations refer to unknown virtual host '"
                        + reader.host + "': expected one of virtual-hosts: " + String.join(", ", virtualHosts));
            }
            all.add(reader.read(entry));
        }
        return all;
    }

    /** Omits the elements that lack a required key, which the YAML reader has reported. */
    private static List<ConfigValues> complete(ConfigValues parent, ConfigSectionList list) {
        return parent.list(list).stream()
                .filter(item -> list.item().entries().stream()
                        .noneMatch(each -> each instanceof Option<?> option && option.isRequired() && !item.has(each)))
                .toList();
    }

    private DeclaredTopology read(ConfigValues entry) {
        complete(entry, EXCHANGES).forEach(this::exchange);
        complete(entry, QUEUES).forEach(this::queue);
        complete(entry, BINDINGS).forEach(this::binding);
        for (ConfigValues address : complete(entry, ADDRESSES)) {
            String topic = address.get(ADDRESS_NAME);
            complete(address, ADDRESS_QUEUES).forEach(each -> addressQueue(topic, each));
            complete(address, SUBSCRIPTIONS).forEach(each -> subscription(topic, each));
            address(topic, address);
        }
        complete(entry, POLICIES).forEach(each -> policy(each, false));
        complete(entry, OPERATOR_POLICIES).forEach(each -> policy(each, true));
        try {
            PolicyMapper.checkLimits(host, policies);
        } catch (IllegalArgumentException e) {
            report(entry.location(), Objects.requireNonNull(e.getMessage()));
        }
        TopologyDeclarations resources =
                new TopologyDeclarations(host, addresses, exchanges, List.copyOf(queues.values()), bindings);
        DeclaredTopology declared = new DeclaredTopology(resources, policies, locations);
        new DeclarationPlan(resources, null, VirtualHostMetadata.CLASSIC, SelectorFilters::parse, Features::storageOf)
                .rejections()
                .forEach(rejection -> problems.add(declared.problem(rejection)));
        return declared;
    }

    /** Call after the address's queues have been read. */
    private void address(String name, ConfigValues item) {
        String declared = item.find(ADDRESS_ROUTING_TYPE).orElse("");
        Set<RoutingType> types = EnumSet.allOf(RoutingType.class);
        types.removeIf(type -> !declared.equals("both") && !declared.equals(type.label()));
        complete(item, ADDRESS_QUEUES).forEach(queue -> types.add(
                queue.get(ROUTING_TYPE).equals("anycast") ? RoutingType.ANYCAST : RoutingType.MULTICAST));
        if (types.isEmpty() || !complete(item, SUBSCRIPTIONS).isEmpty()) {
            types.add(RoutingType.MULTICAST);
        }
        if (queues.get(name) instanceof QueueSpec queue && queue.address().equals(name)) {
            types.add(queue.routingType());
        }
        addresses.add(located(item, new AddressSpec(name, types)));
    }

    private void exchange(ConfigValues item) {
        exchanges.add(located(item, new ExchangeSpec(item.get(EXCHANGE_NAME), item.get(TYPE), item.get(DURABLE),
                item.get(AUTO_DELETE), item.get(INTERNAL), arguments(item))));
    }

    private void queue(ConfigValues item) {
        Map<String, @Nullable Object> arguments = new HashMap<>(arguments(item));
        item.find(FILTER).ifPresent(filter -> put(item, arguments, "x-filter", filter));
        item.find(MAX_PRIORITY).ifPresent(priority -> put(item, arguments, "x-max-priority", priority));
        add(item, new QueueSpec(item.get(QUEUE_NAME), item.get(DURABLE), false, item.get(AUTO_DELETE), arguments));
    }

    private void put(ConfigValues item, Map<String, @Nullable Object> arguments, String name, Object value) {
        if (arguments.put(name, value) != null) {
            report(item.location(ARGUMENTS), name + " is set twice, as a key and as an argument");
        }
    }

    private void binding(ConfigValues item) {
        if (item.has(TO_QUEUE) == item.has(TO_EXCHANGE)) {
            report(item.location(), "the binding needs either 'queue' or 'exchange'");
            return;
        }
        boolean toExchange = item.has(TO_EXCHANGE);
        bindings.add(located(item, new BindingSpec(item.get(SOURCE), item.get(toExchange ? TO_EXCHANGE : TO_QUEUE),
                toExchange, item.find(ROUTING_KEY).orElse(""), arguments(item))));
    }

    /** Creates what a Core client would for the same queue. */
    private void addressQueue(String topic, ConfigValues item) {
        String name = item.get(ADDRESS_QUEUE_NAME);
        boolean anycast = item.get(ROUTING_TYPE).equals("anycast");
        boolean standalone = anycast && name.equals(topic);
        Map<String, @Nullable Object> arguments =
                new HashMap<>(new SubscriptionInfo(standalone ? null : topic, null, null, null, false).arguments());
        arguments.putAll(arguments(item));
        item.find(FILTER).ifPresent(filter -> put(item, arguments, "x-filter", filter));
        if (anycast && !standalone) {
            arguments.put(QueueSpec.ANYCAST, true);
        }
        add(item, new QueueSpec(name, item.get(DURABLE), false, false, arguments));
        if (!anycast) {
            subscribe(item, topic, name);
        }
    }

    private void subscription(String topic, ConfigValues item) {
        String clientId = item.find(CLIENT_ID).orElse(null);
        boolean shared = item.find(SHARED).orElse(clientId == null);
        if (clientId == null && !shared) {
            report(item.location(), "an unshared subscription needs a 'client-id'");
        }
        String name = SubscriptionQueueName.durable(clientId, item.get(SUBSCRIPTION_NAME));
        SubscriptionInfo info = new SubscriptionInfo(topic, null, item.find(FILTER).orElse(null), null, shared);
        add(item, new QueueSpec(name, true, false, false, new HashMap<>(info.arguments())));
        subscribe(item, topic, name);
    }

    /** Maps the topic as {@link AddressOperations#topic} does. */
    private void subscribe(ConfigValues item, String topic, String queue) {
        bindings.add(located(item, exchanges.stream()
                .filter(exchange -> exchange.name().equals(topic))
                .findFirst()
                .map(exchange -> new BindingSpec(topic, queue, false, exchange.type().equals("topic") ? "#" : "",
                        Map.of()))
                .orElse(new BindingSpec(AddressOperations.TOPIC_EXCHANGE, queue, false, topic, Map.of()))));
    }

    private void policy(ConfigValues item, boolean operator) {
        PolicyDefinition policy =
                new PolicyDefinition(host, item.get(POLICY_NAME), operator, item.get(PATTERN), item.get(APPLY_TO),
                        item.get(PRIORITY), item.get(DEFINITION));
        try {
            policies.add(PolicyMapper.map(policy).source());
        } catch (IllegalArgumentException e) {
            report(item.location(), Objects.requireNonNull(e.getMessage()));
        }
    }

    private void add(ConfigValues item, QueueSpec queue) {
        QueueSpec first = queues.putIfAbsent(queue.name(), queue);
        if (first == null) {
            located(item, queue);
        } else if (!item.section().equals(QUEUES.item())) { // the YAML reader reports duplicates within a list
            int line = Objects.requireNonNull(locations.get(first)).line();
            report(item.location(), "queue '" + queue.name() + "' is declared twice, first on line " + line);
        }
    }

    private static Map<String, @Nullable Object> arguments(ConfigValues item) {
        return item.find(ARGUMENTS).orElse(Map.of());
    }

    private <T> T located(ConfigValues item, T spec) {
        locations.putIfAbsent(spec, item.location());
        return spec;
    }

    private void report(ConfigLocation location, String text) {
        problems.add(ConfigProblem.of(location, DECLARATIONS.key(), text));
    }
}
