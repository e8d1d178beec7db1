package io.sluicemq.cli.admin;

import static io.sluicemq.cli.admin.JsonColumn.number;
import static io.sluicemq.cli.admin.JsonColumn.text;

import io.sluicemq.cli.http.HttpApiClient;
import io.sluicemq.management.http.route.ShardRequests;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import tools.jackson.databind.JsonNode;

/** The resource kinds that the CLI can list, with their names, API paths and table columns. */
enum ResourceKind {

    QUEUES("queue", "q",
            text("NAME", CellFormat.text("name")),
            text("STATE", ResourceKind::health),
            number("READY", CellFormat.text("messages_ready")),
            number("UNACKED", CellFormat.text("messages_unacknowledged")),
            number("BYTES", CellFormat.bytes("message_bytes")),
            number("CONSUMERS", CellFormat.text("consumers")),
            number("BLOCKED", CellFormat.text("waiting_producers")),
            number("IN/S", CellFormat.rate("message_stats.publish_details.rate")),
            number("OUT/S", CellFormat.rate("message_stats.deliver_get_details.rate")),
            number("OLDEST", CellFormat.millis("oldest_message_age_ms")),
            text("TYPE", CellFormat.text("type")).onlyWide(),
            number("FIRST OFFSET", CellFormat.text("stream.first_offset")).onlyWide(),
            number("NEXT OFFSET", CellFormat.text("stream.next_offset")).onlyWide(),
            number("DEFERRED", CellFormat.text("messages_deferred")).onlyWide(),
            number("DELAYED", CellFormat.text("messages_delayed")).onlyWide(),
            number("MEMORY", CellFormat.bytes("memory")).onlyWide(),
            number("USED", CellFormat.bytes("used_bytes")).onlyWide(),
            text("POLICY", CellFormat.text("limits.policy")).onlyWide(),
            number("MAX BYTES", CellFormat.bytes("limits.max_size_bytes")).onlyWide(),
            number("MAX MESSAGES", CellFormat.text("limits.max_messages")).onlyWide(),
            number("DROPPED", CellFormat.text("dropped_messages")).onlyWide(),
            number("REFUSED", CellFormat.text("refused_messages")).onlyWide(),
            text("DURABLE", CellFormat.flag("durable")).onlyWide(),
            text("ARGUMENTS", CellFormat.text("arguments")).onlyWide()),

    TOPICS("topic", "t",
            text("NAME", CellFormat.text("name")),
            text("STATE", ResourceKind::health),
            number("PRODUCERS", CellFormat.text("producers")),
            number("SUBSCRIPTIONS", CellFormat.text("subscriptions")),
            number("OFFLINE", CellFormat.text("offline_subscriptions")),
            number("BACKLOG", CellFormat.text("messages")),
            number("OLDEST", CellFormat.millis("oldest_message_age_ms")),
            number("BLOCKED", CellFormat.text("waiting_producers")),
            number("IN/S", CellFormat.rate("message_stats.publish_details.rate")),
            number("OUT/S", CellFormat.rate("message_stats.deliver_get_details.rate")),
            number("BYTES", CellFormat.bytes("message_bytes")).onlyWide(),
            text("DECLARED", CellFormat.flag("declared")).onlyWide()),

    SUBSCRIPTIONS("subscription", "sub",
            text("NAME", CellFormat.text("name")),
            text("CLIENT ID", CellFormat.text("client_id")),
            text("USER", CellFormat.text("user")),
            text("TOPIC", CellFormat.text("topics")),
            text("STATE", ResourceKind::health),
            text("DURABLE", CellFormat.flag("durable")),
            number("CONSUMERS", CellFormat.text("consumers")),
            number("BACKLOG", CellFormat.text("messages")),
            number("OLDEST", CellFormat.millis("oldest_message_age_ms")),
            number("IN/S", CellFormat.rate("message_stats.publish_details.rate")),
            number("OUT/S", CellFormat.rate("message_stats.deliver_get_details.rate")),
            text("SELECTOR", CellFormat.text("selector")),
            text("SHARED", CellFormat.flag("shared")).onlyWide(),
            text("QUEUE", CellFormat.text("queue")).onlyWide()),

    EXCHANGES("exchange", "x",
            text("NAME", exchangeName("name")),
            text("TYPE", CellFormat.text("type")),
            number("BINDINGS", CellFormat.text("bindings")),
            text("DURABLE", CellFormat.flag("durable")),
            text("AUTO-DELETE", CellFormat.flag("auto_delete")).onlyWide(),
            text("INTERNAL", CellFormat.flag("internal")).onlyWide(),
            text("ARGUMENTS", CellFormat.text("arguments")).onlyWide()),

    BINDINGS("binding", "b",
            text("SOURCE", exchangeName("source")),
            text("KIND", CellFormat.text("destination_type")),
            text("DESTINATION", CellFormat.text("destination")),
            text("KEY", CellFormat.text("routing_key")),
            text("ARGUMENTS", CellFormat.text("arguments"))),

    CONNECTIONS("connection", "conn",
            text("NAME", CellFormat.text("name")),
            text("CLIENT ID", CellFormat.text("client_id")),
            text("USER", CellFormat.text("user")),
            text("PROTOCOL", CellFormat.text("protocol")),
            text("STATE", CellFormat.text("state")),
            number("CHANNELS", CellFormat.text("channels")),
            number("CONSUMERS", CellFormat.text("consumers")),
            text("BLOCKED BY", CellFormat.text("blocked_by")),
            text("PRODUCT", CellFormat.text("product")).onlyWide(),
            number("RECEIVED", CellFormat.bytes("recv_oct")).onlyWide(),
            number("SENT", CellFormat.bytes("send_oct")).onlyWide(),
            text("SINCE", CellFormat.time("connected_at")).onlyWide()),

    CHANNELS("channel", "ch",
            text("NAME", CellFormat.text("name")),
            text("USER", CellFormat.text("user")),
            text("STATE", CellFormat.text("state")),
            number("CONSUMERS", CellFormat.text("consumer_count")),
            number("UNACKED", CellFormat.text("messages_unacknowledged")),
            number("UNCONFIRMED", CellFormat.text("messages_unconfirmed")),
            number("PREFETCH", CellFormat.text("prefetch_count")),
            text("BLOCKED BY", CellFormat.text("blocked_by")),
            text("CONFIRMS", CellFormat.flag("confirm")).onlyWide(),
            text("TRANSACTIONAL", CellFormat.flag("transactional")).onlyWide(),
            number("PARKED", CellFormat.bytes("parked_bytes")).onlyWide(),
            number("LINKS", json -> Integer.toString(json.path("links").size())).onlyWide()),

    CONSUMERS("consumer", "c",
            text("QUEUE", CellFormat.text("queue.name")),
            text("TAG", CellFormat.text("consumer_tag")),
            text("CLIENT", CellFormat.text("channel_details.client")),
            number("PREFETCH", CellFormat.text("prefetch_count")),
            number("UNACKED", CellFormat.text("messages_unacknowledged")),
            number("ACKED", CellFormat.text("acknowledged")),
            number("SLOW FOR", CellFormat.millis("slow_ms")),
            number("LAG", CellFormat.text("offset_lag")),
            number("OFFSET", CellFormat.text("offset")).onlyWide(),
            text("ACKS", CellFormat.flag("ack_required")).onlyWide(),
            text("BROWSES", CellFormat.flag("browses")).onlyWide(),
            text("EXCLUSIVE", CellFormat.flag("exclusive")).onlyWide(),
            number("PRIORITY", CellFormat.text("priority")).onlyWide(),
            text("CREDIT", CellFormat.text("credit")).onlyWide()),

    ADDRESSES("address", "a",
            text("ADDRESS", CellFormat.text("address")),
            text("KIND", CellFormat.text("kind")),
            number("BYTES", CellFormat.bytes("used_bytes")),
            number("LIMIT", json -> CellFormat.bytes(
                    isPaging(json) ? "limits.page_limit_bytes" : "limits.max_size_bytes").apply(json)),
            number("MESSAGES", CellFormat.text("used_messages")),
            number("LIMIT", json -> isPaging(json) ? "-" : CellFormat.text("limits.max_messages").apply(json)),
            text("POLICY", CellFormat.text("limits.policy")),
            number("BLOCKED", json -> Integer.toString(json.path("waiting").size())),
            number("DROPPED", CellFormat.text("dropped_messages")),
            number("REFUSED", CellFormat.text("refused_messages")),
            number("PEAK", CellFormat.bytes("peak_bytes")).onlyWide(),
            number("CREDIT", CellFormat.bytes("credit_bytes")).onlyWide(),
            number("MEMORY LIMIT",
                    json -> isPaging(json) ? CellFormat.bytes("limits.max_size_bytes").apply(json) : "-").onlyWide()),

    LINKS("link", "l",
            text("NAME", CellFormat.text("name")),
            text("KIND", CellFormat.text("kind")),
            text("QUEUE", CellFormat.text("queue")),
            text("DIRECTION", CellFormat.text("direction")),
            text("STATE", CellFormat.text("state")),
            number("FOR", CellFormat.millis("since_ms")),
            number("MESSAGES", CellFormat.text("messages")),
            number("IN DOUBT", CellFormat.text("in_doubt")),
            number("CREDIT", CellFormat.text("credit")).onlyWide(),
            number("UNSETTLED", CellFormat.text("unsettled")).onlyWide(),
            text("CONFIGURED HERE", CellFormat.flag("configured_here")).onlyWide(),
            text("PEER", CellFormat.text("peer")),
            text("REASON", json -> CellFormat.text(json.path("reasons").path(0)))),
    VHOSTS("vhost", "vh",
            text("NAME", CellFormat.text("name")),
            number("QUEUES", CellFormat.text("queues")),
            number("EXCHANGES", CellFormat.text("exchanges")),
            number("CONSUMERS", CellFormat.text("consumers")),
            number("READY", CellFormat.text("messages_ready")),
            number("UNACKED", CellFormat.text("messages_unacknowledged")),
            number("USED", CellFormat.bytes("used_bytes")),
            number("LIMIT", CellFormat.bytes("limits.max_size_bytes")),
            number("IN/S", CellFormat.rate("message_stats.publish_details.rate")),
            number("OUT/S", CellFormat.rate("message_stats.deliver_get_details.rate")),
            number("USED MESSAGES", CellFormat.text("used_messages")).onlyWide(),
            number("MAX MESSAGES", CellFormat.text("limits.max_messages")).onlyWide(),
            text("POLICY", CellFormat.text("limits.policy")).onlyWide()),

    SHARDS("shard", "sh",
            text("NAME", CellFormat.text("name")),
            text("STATE", CellFormat.text("state")),
            text("CATALOG", CellFormat.flag("catalog")),
            text("VHOSTS", CellFormat.text("vhosts")),
            number("MESSAGES", CellFormat.text("messages")),
            number("CONNECTIONS", CellFormat.text("connections")),
            text("URLS", CellFormat.text("urls")).onlyWide(),
            text("REASON", CellFormat.text("reason"))),

    USERS("user", "u",
            text("NAME", CellFormat.text("name")),
            text("ROLE", CellFormat.text("tags")),
            text("FROM", json -> json.path("loopback_only").asBoolean() ? "localhost" : "anywhere")),

    EVENTS("event", "ev",
            text("TIME", CellFormat.time("at")),
            text("KIND", CellFormat.text("kind")),
            text("VHOST", CellFormat.text("vhost")),
            text("SUBJECT", CellFormat.text("subject")),
            text("MESSAGE", CellFormat.text("text")));

    private final String singular;
    private final String abbreviation;
    private final List<JsonColumn> columns;

    ResourceKind(String singular, String abbreviation, JsonColumn... columns) {
        this.singular = singular;
        this.abbreviation = abbreviation;
        this.columns = List.of(columns);
    }

    private static Function<JsonNode, String> exchangeName(String field) {
        return json -> ApiPaths.exchangeName(json.path(field).asString());
    }

    /** A resource with a problem is not reported as running. */
    static String health(JsonNode json) {
        String state = CellFormat.text(json.path("state"));
        return json.path("problems").isEmpty()
                ? state
                : (state.equals("running") ? "" : state + ",") + CellFormat.text(json.path("problems"));
    }

    /** With policy page, the size limits apply to memory only. */
    private static boolean isPaging(JsonNode json) {
        return json.path("limits").path("policy").asString("").equals("page");
    }

    List<JsonColumn> columns() {
        return columns;
    }

    String plural() {
        return name().toLowerCase(Locale.ROOT);
    }

    String singular() {
        return singular;
    }

    static Optional<ResourceKind> parse(String word) {
        String lower = word.toLowerCase(Locale.ROOT);
        return Arrays.stream(values())
                .filter(kind -> kind.plural().equals(lower) || kind.singular.equals(lower)
                        || kind.abbreviation.equals(lower))
                .findFirst();
    }

    /** Returns whether the API sorts, filters and paginates this kind. */
    boolean isPaged() {
        return switch (this) {
            case VHOSTS, SHARDS, USERS, EVENTS -> false;
            default -> true;
        };
    }

    /** Returns the API path that lists all virtual hosts' resources. */
    String listPath() {
        return HttpApiClient.path(plural());
    }

    String listPath(String host) {
        if (this == CONNECTIONS || this == CHANNELS) {
            return HttpApiClient.path("vhosts", host, plural());
        }
        return isPaged() ? HttpApiClient.path(plural(), host) : listPath();
    }

    /** For bindings and consumers, {@code name} is a queue name. */
    List<JsonNode> getByName(HttpApiClient api, String name) {
        return list(switch (this) {
            case QUEUES, TOPICS, SUBSCRIPTIONS, ADDRESSES, LINKS -> api.get(api.pathInHost(plural(), name));
            case EXCHANGES -> api.get(api.pathInHost(plural(), ApiPaths.exchangeName(name)));
            case BINDINGS -> api.get(api.pathInHost("queues", name, "bindings"));
            case CONSUMERS -> api.get(api.pathInHost("queues", name)).path("consumer_details");
            case CONNECTIONS -> ConnectionLookup.find(api, name);
            case CHANNELS, VHOSTS, USERS -> api.get(HttpApiClient.path(plural(), name));
            case SHARDS -> api.get(listPath(), Map.of(ShardRequests.PARAMETER, name));
            case EVENTS -> api.get(listPath(), Map.of("kind", name, "count", "10000"));
        });
    }

    static List<JsonNode> list(JsonNode response) {
        return response.isArray() ? response.valueStream().toList() : List.of(response);
    }
}
