package io.sluicemq.metadata.config.declaration;

import io.sluicemq.api.admin.PolicyDefinition;
import io.sluicemq.api.topology.TopologyOperations.ExchangeSpec;
import io.sluicemq.base.option.ConfigEntry;
import io.sluicemq.base.option.ConfigSection;
import io.sluicemq.base.option.ConfigSectionList;
import io.sluicemq.base.option.NameOptionType;
import io.sluicemq.base.option.Option;
import io.sluicemq.base.option.OptionType;
import io.sluicemq.metadata.config.format.ArgumentTables;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Declares the {@code declarations} options. */
public final class DeclarationConfigKeys {

    private static final OptionType<String> KEY = OptionType.STRING.where(
            "text of at most 255 bytes, in quotes if it begins with # or *",
            key -> key.getBytes(StandardCharsets.UTF_8).length <= NameOptionType.MAX_NAME_BYTES);

    static final Option<String> VIRTUAL_HOST =
            Option.of("virtual-host", NameOptionType.NAME, "One of `virtual-hosts`.").required().example("/");

    static final Option<String> EXCHANGE_NAME = name("Exchange name.", "events");
    static final Option<String> QUEUE_NAME = name("Queue name.", "orders");
    static final Option<String> ADDRESS_NAME = name("Address name.", "news");
    static final Option<String> ADDRESS_QUEUE_NAME = name("Queue name; also reachable as `address::queue`.", "archive");
    static final Option<String> SUBSCRIPTION_NAME = name("Subscription name.", "audit");
    static final Option<String> POLICY_NAME = name("Policy name.", "limit");

    static final Option<String> TYPE = Option.of(
            "type", OptionType.oneOf(ExchangeSpec.TYPES), "Exchange type.")
            .defaultsTo("direct");

    static final Option<Boolean> DURABLE = Option.of(
            "durable", OptionType.BOOLEAN, "Store it in the journal. Otherwise every start creates it anew.")
            .defaultsTo(true);

    static final Option<Boolean> AUTO_DELETE = Option.of(
            "auto-delete", OptionType.BOOLEAN, "Delete it when its last consumer or outgoing binding is removed.")
            .defaultsTo(false);

    static final Option<Boolean> INTERNAL =
            Option.of("internal", OptionType.BOOLEAN, "Accept messages only from other exchanges.").defaultsTo(false);

    static final Option<Map<String, @Nullable Object>> ARGUMENTS = Option.of(
            "arguments", ArgumentTables.TYPE, "Arguments, as in an AMQP 0-9-1 declaration.").example("{}");

    static final Option<String> FILTER = Option.of(
            "filter", OptionType.STRING, "A JMS selector. Only matching messages enter the queue.")
            .example("region = 'EU'");

    static final Option<Integer> MAX_PRIORITY = Option.of(
            "max-priority", OptionType.INT, "Highest distinct priority. Set 9 for a JMS queue.")
            .between(0, 255)
            .example("9");

    static final Option<String> SOURCE = Option.of(
            "source", NameOptionType.NAME, "A declared or predeclared exchange.").required().example("events");

    static final Option<String> TO_QUEUE =
            Option.of("queue", NameOptionType.NAME, "The declared queue to route to.").example("orders");

    public static final Option<String> TO_EXCHANGE = Option.of(
            "exchange", NameOptionType.NAME, "The exchange to route to, instead of `queue`.").example("amq.fanout");

    static final Option<String> ROUTING_KEY =
            Option.of("routing-key", KEY, "Binding key. If unset, it is empty.").example("created");

    static final Option<String> ROUTING_TYPE = Option.of(
            "routing-type", OptionType.oneOf(List.of("multicast", "anycast")),
            "`multicast`: the queue receives every message of the address. `anycast`: the address's anycast queues"
                    + " receive its messages in turn.")
            .defaultsTo("multicast");

    static final Option<String> ADDRESS_ROUTING_TYPE = Option.of(
            "routing-type", OptionType.oneOf(List.of("multicast", "anycast", "both")),
            "Adds to the routing types of the address's queues. An address without either is multicast.")
            .example("both");

    static final Option<String> CLIENT_ID = Option.of(
            "client-id", NameOptionType.NAME, "The subscriber's client ID, if it has one.").example("billing");

    static final Option<Boolean> SHARED = Option.of(
            "shared", OptionType.BOOLEAN, "Whether it is a shared subscription. If unset, true without `client-id`.")
            .example("false");

    static final Option<String> PATTERN = Option.of(
            "pattern", OptionType.STRING, "A regular expression (RE2) that must be found in the name.")
            .required()
            .example("^orders");

    static final Option<String> APPLY_TO = Option.of(
            "apply-to", OptionType.oneOf(PolicyDefinition.TARGETS), "The kind of resource.").defaultsTo("all");

    static final Option<Integer> PRIORITY = Option.of(
            "priority", OptionType.INT, "Of the matching policies, only the one with the highest priority applies.")
            .defaultsTo(0);

    static final Option<Map<String, @Nullable Object>> DEFINITION = Option.of(
            "definition", ArgumentTables.TYPE, "Values by policy key.").required().example("{max-length: 1000}");

    static final ConfigSectionList EXCHANGES =
            list("exchanges", "Exchanges.", EXCHANGE_NAME, TYPE, DURABLE, AUTO_DELETE, INTERNAL, ARGUMENTS);

    static final ConfigSectionList QUEUES = list(
            "queues", "Queues: JMS queues, or anycast addresses with a queue of the same name.",
            QUEUE_NAME, DURABLE, AUTO_DELETE, FILTER, MAX_PRIORITY, ARGUMENTS);

    static final ConfigSectionList BINDINGS = new ConfigSectionList("bindings", "Bindings.", SOURCE,
            new ConfigSection("BINDING", "One binding.", SOURCE, TO_QUEUE, TO_EXCHANGE, ROUTING_KEY, ARGUMENTS), false);

    static final ConfigSectionList ADDRESS_QUEUES = list(
            "queues", "Named queues of the address, with the JMS priorities.",
            ADDRESS_QUEUE_NAME, ROUTING_TYPE, DURABLE, FILTER, ARGUMENTS);

    static final ConfigSectionList SUBSCRIPTIONS = new ConfigSectionList(
            "subscriptions",
            "JMS durable subscriptions, which collect messages before their subscriber first connects.",
            SUBSCRIPTION_NAME,
            new ConfigSection("SUBSCRIPTION", "One subscription.", SUBSCRIPTION_NAME, CLIENT_ID, SHARED, FILTER),
            false);

    static final ConfigSectionList ADDRESSES = list(
            "addresses", "Addresses, with their routing types and queues.",
            ADDRESS_NAME, ADDRESS_ROUTING_TYPE, ADDRESS_QUEUES, SUBSCRIPTIONS);

    static final ConfigSectionList POLICIES = list(
            "policies", "RabbitMQ policies.", POLICY_NAME, PATTERN, APPLY_TO, PRIORITY, DEFINITION);

    static final ConfigSectionList OPERATOR_POLICIES = list(
            "operator-policies", "RabbitMQ operator policies, which limit queues in addition to `policies`.",
            POLICY_NAME, PATTERN, APPLY_TO, PRIORITY, DEFINITION);

    public static final ConfigSectionList DECLARATIONS = list(
            "declarations",
            "Resources that the broker creates if they are missing, and policies, by virtual host. Reloadable.",
            VIRTUAL_HOST, EXCHANGES, QUEUES, BINDINGS, ADDRESSES, POLICIES, OPERATOR_POLICIES);

    private DeclarationConfigKeys() {}

    private static Option<String> name(String doc, String example) {
        return Option.of("name", NameOptionType.NAME, doc).required().example(example);
    }

    private static ConfigSectionList list(String key, String doc, Option<String> identity, ConfigEntry... others) {
        return new ConfigSectionList(key, doc, identity,
                new ConfigSection("ITEM", doc, Stream.concat(Stream.of(identity), Stream.of(others)).toList()));
    }
}
