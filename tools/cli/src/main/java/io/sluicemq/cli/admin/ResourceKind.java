package io.sluicemq.cli.admin;

import io.sluicemq.cli.http.HttpApiClient;
import io.sluicemq.cli.text.TextTable.Column;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import tools.jackson.databind.JsonNode;

/** The resource kinds that the CLI can list, with their names, API paths and table columns. */
enum ResourceKind {

    QUEUES("queue", "q") {
        @Override
        void defineColumns() {
            text("NAME", CellFormat.text("name"));
            text("STATE", CellFormat.text("state"));
            number("READY", CellFormat.text("messages_ready"));
            number("UNACKED", CellFormat.text("messages_unacknowledged"));
            number("BYTES", CellFormat.bytes("message_bytes"));
            number("CONSUMERS", CellFormat.text("consumers"));
            number("BLOCKED", CellFormat.text("waiting_producers"));
            number("IN/S", CellFormat.rate("message_stats.publish_details.rate"));
            number("OUT/S", CellFormat.rate("message_stats.deliver_get_details.rate"));
            number("OLDEST", CellFormat.millis("oldest_message_age_ms"));
            wideNumber("DELAYED", CellFormat.text("messages_delayed"));
            wideNumber("MEMORY", CellFormat.bytes("memory"));
            wideNumber("USED", CellFormat.bytes("used_bytes"));
            wideText("POLICY", CellFormat.text("limits.policy"));
            wideNumber("MAX BYTES", CellFormat.bytes("limits.max_size_bytes"));
            wideNumber("MAX MESSAGES", CellFormat.text("limits.max_messages"));
            wideNumber("DROPPED", CellFormat.text("dropped_messages"));
            wideNumber("REJECTED", CellFormat.text("refused_messages"));
            wideText("DURABLE", CellFormat.flag("durable"));
            wideText("ARGUMENTS", CellFormat.text("arguments"));
        }
    },

    EXCHANGES("exchange", "x") {
        @Override
        void defineColumns() {
            text("NAME",
                    json -> json.path("name").asString().isEmpty()
                            ? "amq.default"
                            : CellFormat.text(json.path("name")));
            text("TYPE", CellFormat.text("type"));
            number("BINDINGS", CellFormat.text("bindings"));
            text("DURABLE", CellFormat.flag("durable"));
            wideText("AUTO-DELETE", CellFormat.flag("auto_delete"));
            wideText("INTERNAL", CellFormat.flag("internal"));
            wideText("ARGUMENTS", CellFormat.text("arguments"));
        }
    },

    BINDINGS("binding", "b") {
        @Override
        void defineColumns() {
            text("SOURCE",
                    json -> json.path("source").asString().isEmpty()
                            ? "amq.default"
                            : CellFormat.text(json.path("source")));
            text("KIND", CellFormat.text("destination_type"));
            text("DESTINATION", CellFormat.text("destination"));
            text("KEY", CellFormat.text("routing_key"));
            text("ARGUMENTS", CellFormat.text("arguments"));
        }

        @Override
        List<JsonNode> getByName(HttpApiClient api, String name) {
            return list(api.get(HttpApiClient.path("queues", api.virtualHost(), name, "bindings")));
        }
    },

    CONNECTIONS("connection", "conn") {
        @Override
        void defineColumns() {
            text("NAME", CellFormat.text("name"));
            text("USER", CellFormat.text("user"));
            text("PROTOCOL", CellFormat.text("protocol"));
            text("STATE", CellFormat.text("state"));
            number("CHANNELS", CellFormat.text("channels"));
            number("CONSUMERS", CellFormat.text("consumers"));
            text("BLOCKED BY", CellFormat.text("blocked_by"));
            wideText("PRODUCT", CellFormat.text("product"));
            wideText("ID", CellFormat.text("container_id"));
            wideNumber("RECEIVED", CellFormat.bytes("recv_oct"));
            wideNumber("SENT", CellFormat.bytes("send_oct"));
            wideText("SINCE", CellFormat.time("connected_at"));
        }

        @Override
        String listPath(String host) {
            return HttpApiClient.path("vhosts", host, "connections");
        }

        @Override
        List<JsonNode> getByName(HttpApiClient api, String name) {
            return List.of(ConnectionLookup.find(api, name));
        }
    },

    CHANNELS("channel", "ch") {
        @Override
        void defineColumns() {
            text("NAME", CellFormat.text("name"));
            text("USER", CellFormat.text("user"));
            text("STATE", CellFormat.text("state"));
            number("CONSUMERS", CellFormat.text("consumer_count"));
            number("UNACKED", CellFormat.text("messages_unacknowledged"));
            number("UNCONFIRMED", CellFormat.text("messages_unconfirmed"));
            number("PREFETCH", CellFormat.text("prefetch_count"));
            text("BLOCKED BY", CellFormat.text("blocked_by"));
            wideText("CONFIRMS", CellFormat.flag("confirm"));
            wideText("TRANSACTIONAL", CellFormat.flag("transactional"));
            wideNumber("PARKED", CellFormat.bytes("parked_bytes"));
            wideNumber("LINKS", json -> Integer.toString(json.path("links").size()));
        }

        @Override
        String listPath(String host) {
            return HttpApiClient.path("vhosts", host, "channels");
        }

        @Override
        List<JsonNode> getByName(HttpApiClient api, String name) {
            return List.of(api.get(HttpApiClient.path("channels", name)));
        }
    },

    CONSUMERS("consumer", "c") {
        @Override
        void defineColumns() {
            text("QUEUE", CellFormat.text("queue.name"));
            text("TAG", CellFormat.text("consumer_tag"));
            text("CONNECTION", CellFormat.text("channel_details.connection_name"));
            number("PREFETCH", CellFormat.text("prefetch_count"));
            number("UNACKED", CellFormat.text("messages_unacknowledged"));
            number("ACKED", CellFormat.text("acknowledged"));
            number("SLOW FOR", CellFormat.millis("slow_ms"));
            wideText("USER", CellFormat.text("channel_details.user"));
            wideText("ACKS", CellFormat.flag("ack_required"));
            wideText("BROWSES", CellFormat.flag("browses"));
            wideText("EXCLUSIVE", CellFormat.flag("exclusive"));
            wideNumber("PRIORITY", CellFormat.text("priority"));
            wideText("CREDIT", CellFormat.text("credit"));
        }

        @Override
        List<JsonNode> getByName(HttpApiClient api, String name) {
            return list(api.get(HttpApiClient.path("queues", api.virtualHost(), name)).path("consumer_details"));
        }
    },

    ADDRESSES("address", "a") {
        @Override
        void defineColumns() {
            text("ADDRESS", CellFormat.text("address"));
            text("KIND", CellFormat.text("kind"));
            number("BYTES", CellFormat.bytes("used_bytes"));
            number("LIMIT", json -> CellFormat.bytes(
                    isPaging(json) ? "limits.page_limit_bytes" : "limits.max_size_bytes").apply(json));
            number("MESSAGES", CellFormat.text("used_messages"));
            number("LIMIT", json -> isPaging(json) ? "-" : CellFormat.text("limits.max_messages").apply(json));
            text("POLICY", CellFormat.text("limits.policy"));
            number("BLOCKED", json -> Integer.toString(json.path("waiting").size()));
            number("DROPPED", CellFormat.text("dropped_messages"));
            number("REJECTED", CellFormat.text("refused_messages"));
            wideNumber("PEAK", CellFormat.bytes("peak_bytes"));
            wideNumber("CREDIT", CellFormat.bytes("credit_bytes"));
            wideNumber("MEMORY LIMIT",
                    json -> isPaging(json) ? CellFormat.bytes("limits.max_size_bytes").apply(json) : "-");
        }

        /** With policy page, the size limits apply to memory only. */
        private static boolean isPaging(JsonNode json) {
            return json.path("limits").path("policy").asString("").equals("page");
        }
    },

    LINKS("link", "l") {
        @Override
        void defineColumns() {
            text("NAME", CellFormat.text("name"));
            text("KIND", CellFormat.text("kind"));
            text("QUEUE", CellFormat.text("queue"));
            text("DIRECTION", CellFormat.text("direction"));
            text("STATE", CellFormat.text("state"));
            number("FOR", CellFormat.millis("since_ms"));
            number("MESSAGES", CellFormat.text("messages"));
            number("IN DOUBT", CellFormat.text("in_doubt"));
            wideNumber("CREDIT", CellFormat.text("credit"));
            wideNumber("UNSETTLED", CellFormat.text("unsettled"));
            wideText("CONFIGURED HERE", CellFormat.flag("configured_here"));
            text("PEER", CellFormat.text("peer"));
            text("REASON", json -> CellFormat.text(json.path("reasons").path(0)));
        }
    },
    VHOSTS("vhost", "vh") {
        @Override
        void defineColumns() {
            text("NAME", CellFormat.text("name"));
            number("QUEUES", CellFormat.text("queues"));
            number("EXCHANGES", CellFormat.text("exchanges"));
            number("CONSUMERS", CellFormat.text("consumers"));
            number("READY", CellFormat.text("messages_ready"));
            number("UNACKED", CellFormat.text("messages_unacknowledged"));
            number("USED", CellFormat.bytes("used_bytes"));
            number("LIMIT", CellFormat.bytes("limits.max_size_bytes"));
            number("IN/S", CellFormat.rate("message_stats.publish_details.rate"));
            number("OUT/S", CellFormat.rate("message_stats.deliver_get_details.rate"));
            wideNumber("USED MESSAGES", CellFormat.text("used_messages"));
            wideNumber("MAX MESSAGES", CellFormat.text("limits.max_messages"));
            wideText("POLICY", CellFormat.text("limits.policy"));
        }
    },

    USERS("user", "u") {
        @Override
        void defineColumns() {
            text("NAME", CellFormat.text("name"));
            text("ROLE", CellFormat.text("tags"));
            text("FROM", json -> json.path("loopback_only").asBoolean() ? "localhost" : "anywhere");
        }
    },

    EVENTS("event", "ev") {
        @Override
        void defineColumns() {
            text("TIME", CellFormat.time("at"));
            text("KIND", CellFormat.text("kind"));
            text("VHOST", CellFormat.text("vhost"));
            text("SUBJECT", CellFormat.text("subject"));
            text("MESSAGE", CellFormat.text("text"));
        }

        @Override
        List<JsonNode> getByName(HttpApiClient api, String name) {
            return list(api.get(HttpApiClient.path("events"), Map.of("kind", name, "count", "10000")));
        }
    };

    /** @param wide whether the column appears only with {@code -o wide} */
    record ColumnSpec(Column column, boolean wide, Function<JsonNode, String> value) {}

    private final String singular;
    private final String abbreviation;
    private final List<ColumnSpec> columnSpecs = new ArrayList<>();

    ResourceKind(String singular, String abbreviation) {
        this.singular = singular;
        this.abbreviation = abbreviation;
        defineColumns();
    }

    abstract void defineColumns();

    void text(String title, Function<JsonNode, String> value) {
        columnSpecs.add(new ColumnSpec(Column.text(title), false, value));
    }

    void number(String title, Function<JsonNode, String> value) {
        columnSpecs.add(new ColumnSpec(Column.number(title), false, value));
    }

    void wideText(String title, Function<JsonNode, String> value) {
        columnSpecs.add(new ColumnSpec(Column.text(title), true, value));
    }

    void wideNumber(String title, Function<JsonNode, String> value) {
        columnSpecs.add(new ColumnSpec(Column.number(title), true, value));
    }

    List<ColumnSpec> columnSpecs(boolean wide) {
        return columnSpecs.stream().filter(each -> wide || !each.wide()).toList();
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
            case QUEUES, EXCHANGES, BINDINGS, CONNECTIONS, CHANNELS, CONSUMERS, ADDRESSES, LINKS -> true;
            case VHOSTS, USERS, EVENTS -> false;
        };
    }

    /** Returns the API path that lists all virtual hosts' resources. */
    String listPath() {
        return HttpApiClient.path(plural());
    }

    String listPath(String host) {
        return isPaged() ? HttpApiClient.path(plural(), host) : listPath();
    }

    /** For bindings and consumers, {@code name} is a queue name. */
    List<JsonNode> getByName(HttpApiClient api, String name) {
        if (!isPaged()) {
            return list(api.get(HttpApiClient.path(plural(), name)));
        }
        // The default exchange's empty name cannot be a path segment.
        String pathName = this == EXCHANGES && name.isEmpty() ? "amq.default" : name;
        return list(api.get(HttpApiClient.path(plural(), api.virtualHost(), pathName)));
    }

    static List<JsonNode> list(JsonNode response) {
        return response.isArray() ? response.valueStream().toList() : List.of(response);
    }
}
