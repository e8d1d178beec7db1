package io.sluicemq.cli.admin;

import io.sluicemq.cli.http.HttpApiClient;
import io.sluicemq.cli.http.RequestFailedException;
import io.sluicemq.cli.text.JsonYamlCodec;
import io.sluicemq.cli.text.TerminalEscaper;
import io.sluicemq.cli.text.TextTable;
import io.sluicemq.management.http.flow.AddressReport;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** The output of {@code sluicemq describe}: text sections and the API responses they were built from. */
final class ResourceDescription {

    private static final int KEY_WIDTH = 20;

    private final ObjectNode json = JsonYamlCodec.object();
    private final List<String> lines = new ArrayList<>();

    private ResourceDescription() {}

    ObjectNode json() {
        return json;
    }

    List<String> lines() {
        return lines;
    }

    // ---- kinds

    static ResourceDescription queue(HttpApiClient api, String name) {
        ResourceDescription out = new ResourceDescription();
        JsonNode queue = out.fetch(api, "queue", HttpApiClient.path("queues", api.virtualHost(), name));
        JsonNode bindings =
                out.fetch(api, "bindings", HttpApiClient.path("queues", api.virtualHost(), name, "bindings"));
        out.field("Queue", CellFormat.text("name"), queue);
        out.field("Virtual host", CellFormat.text("vhost"), queue);
        out.field("State", CellFormat.text("state"), queue);
        out.field("Durable", CellFormat.flag("durable"), queue);
        out.field("Auto-delete", CellFormat.flag("auto_delete"), queue);
        out.field("Exclusive", json -> json.path("exclusive").asBoolean()
                ? "to " + CellFormat.text(json.path("owner"))
                : "no", queue);
        out.field("Arguments", CellFormat.text("arguments"), queue);
        out.section("Messages");
        out.field("Ready", json -> json.path("messages_ready").asLong() + ", "
                + CellFormat.bytes("message_bytes_ready").apply(json), queue);
        out.field("Unacknowledged", json -> json.path("messages_unacknowledged").asLong() + ", "
                + CellFormat.bytes("message_bytes_unacknowledged").apply(json), queue);
        out.field("Delayed", CellFormat.text("messages_delayed"), queue);
        out.field("Dead letters", CellFormat.text("messages_dlx"), queue);
        out.field("In memory", json -> json.path("messages_ram").asLong() + ", "
                + CellFormat.bytes("memory").apply(json), queue);
        out.field("Paged out", CellFormat.text("messages_paged_out"), queue);
        out.field("Oldest", CellFormat.millis("oldest_message_age_ms"), queue);
        out.field("Enqueued", CellFormat.text("enqueued_messages"), queue);
        out.field("Removed", CellFormat.text("removed_messages"), queue);
        out.field("Dropped", CellFormat.text("dropped_messages"), queue);
        out.field("Rejected", CellFormat.text("refused_messages"), queue);
        out.rates(queue);
        out.consumers(queue.path("consumer_details"));
        out.bindings("Incoming bindings", bindings);
        out.address(api, name, "queue");
        return out;
    }

    static ResourceDescription exchange(HttpApiClient api, String name) {
        ResourceDescription out = new ResourceDescription();
        String pathName = name.isEmpty() ? "amq.default" : name;
        JsonNode exchange = out.fetch(api, "exchange", HttpApiClient.path("exchanges", api.virtualHost(), pathName));
        JsonNode from = out.fetch(api, "bindings_from",
                HttpApiClient.path("exchanges", api.virtualHost(), pathName, "bindings", "source"));
        JsonNode to = out.fetch(api, "bindings_to",
                HttpApiClient.path("exchanges", api.virtualHost(), pathName, "bindings", "destination"));
        out.field("Exchange", json -> pathName, exchange);
        out.field("Virtual host", CellFormat.text("vhost"), exchange);
        out.field("Type", CellFormat.text("type"), exchange);
        out.field("Durable", CellFormat.flag("durable"), exchange);
        out.field("Auto-delete", CellFormat.flag("auto_delete"), exchange);
        out.field("Internal", CellFormat.flag("internal"), exchange);
        out.field("Arguments", CellFormat.text("arguments"), exchange);
        out.bindings("Outgoing bindings", from);
        out.bindings("Incoming bindings", to);
        out.address(api, pathName, "exchange");
        return out;
    }

    static ResourceDescription connection(HttpApiClient api, String name) {
        ResourceDescription out = new ResourceDescription();
        JsonNode connection = ConnectionLookup.find(api, name);
        out.json.set("connection", connection);
        out.field("Connection", CellFormat.text("name"), connection);
        out.field("Virtual host", CellFormat.text("vhost"), connection);
        out.field("User", CellFormat.text("user"), connection);
        out.field("Protocol", CellFormat.text("protocol"), connection);
        out.field("Product", CellFormat.text("product"), connection);
        out.field("Client ID", CellFormat.text("container_id"), connection);
        out.field("State", CellFormat.text("state"), connection);
        out.field("Blocked by", CellFormat.text("blocked_by"), connection);
        out.field("Connected at", CellFormat.time("connected_at"), connection);
        out.field("Received", CellFormat.bytes("recv_oct"), connection);
        out.field("Sent", CellFormat.bytes("send_oct"), connection);
        out.field("Heartbeat", json -> json.path("timeout").asLong() + " s", connection);
        out.field("Max frame size", CellFormat.bytes("frame_max"), connection);
        out.field("Client properties", CellFormat.text("client_properties"), connection);
        out.section("Channels");
        out.table(ResourceKind.CHANNELS, connection.path("channel_details").valueStream().toList());
        out.links(connection.path("channel_details"));
        String full = connection.path("name").asString();
        String host = connection.path("vhost").asString();
        List<JsonNode> consumers =
                api.list(HttpApiClient.path("consumers", host), Map.of(), Long.MAX_VALUE).items().stream()
                        .filter(each -> each.path("channel_details").path("connection_name").asString().equals(full))
                        .toList();
        consumers.forEach(out.json.putArray("consumers")::add);
        out.section("Consumers");
        out.table(ResourceKind.CONSUMERS, consumers);
        JsonNode why = out.fetch(api, "why", HttpApiClient.path("why"), Map.of("subject", full));
        out.section("Flow control");
        if (why.path("addresses").isEmpty() && why.path("resource_alarm").isNull()) {
            out.lines.add("  not blocked");
        } else {
            BlockedProducerReport.lines(AddressReport.fromJson(why), full).forEach(line -> out.lines.add("  " + line));
        }
        return out;
    }

    static ResourceDescription address(HttpApiClient api, String name) {
        ResourceDescription out = new ResourceDescription();
        JsonNode found = out.fetch(api, "addresses", HttpApiClient.path("addresses", api.virtualHost(), name));
        out.lines.addAll(BlockedProducerReport.lines(AddressReport.fromJson(found.valueStream().toList()), name));
        return out;
    }

    // ---- sections

    private JsonNode fetch(HttpApiClient api, String key, String path) {
        return fetch(api, key, path, Map.of());
    }

    private JsonNode fetch(HttpApiClient api, String key, String path, Map<String, String> query) {
        JsonNode response = api.get(path, query);
        json.set(key, response);
        return response;
    }

    private void section(String title) {
        lines.add("");
        lines.add(title + ":");
    }

    private void field(String key, Function<JsonNode, String> value, JsonNode source) {
        String indent = lines.stream().anyMatch(String::isEmpty) ? "  " : "";
        lines.add(indent + String.format("%-" + (KEY_WIDTH - indent.length()) + "s", key + ":")
                + TerminalEscaper.escape(value.apply(source)));
    }

    private void rates(JsonNode source) {
        section("Rates");
        field("In", stat("publish"), source);
        field("Out", stat("deliver_get"), source);
        field("Acknowledged", stat("ack"), source);
    }

    private static Function<JsonNode, String> stat(String name) {
        return json -> CellFormat.rate("message_stats." + name + "_details.rate").apply(json) + " per second, "
                + CellFormat.text("message_stats." + name).apply(json) + " total";
    }

    private void consumers(JsonNode consumers) {
        section("Consumers");
        table(ResourceKind.CONSUMERS, consumers.valueStream().toList());
    }

    private void bindings(String title, JsonNode bindings) {
        section(title);
        table(ResourceKind.BINDINGS, bindings.valueStream().toList());
    }

    private void table(ResourceKind kind, List<JsonNode> items) {
        if (items.isEmpty()) {
            lines.add("  none");
            return;
        }
        List<ResourceKind.ColumnSpec> columns = kind.columnSpecs(true);
        TextTable table = new TextTable(columns.stream().map(ResourceKind.ColumnSpec::column).toList());
        items.forEach(each -> table.add(columns.stream().map(column -> column.value().apply(each)).toList()));
        table.lines().forEach(line -> lines.add("  " + line));
    }

    private void links(JsonNode channels) {
        List<JsonNode> links = channels.valueStream().flatMap(each -> each.path("links").valueStream()).toList();
        if (links.isEmpty()) {
            return;
        }
        section("Links");
        TextTable table = new TextTable(List.of(
                TextTable.Column.text("NAME"), TextTable.Column.text("ROLE"), TextTable.Column.text("ADDRESS"),
                TextTable.Column.number("CREDIT")));
        links.forEach(each -> table.add(List.of(
                CellFormat.text(each.path("name")), CellFormat.text(each.path("role")),
                CellFormat.text(each.path("address")),
                CellFormat.text(each.path("credit")))));
        table.lines().forEach(line -> lines.add("  " + line));
    }

    /** Adds the limits, blocked producers and slow-consumer thresholds of the resource's address. */
    private void address(HttpApiClient api, String name, String kind) {
        List<JsonNode> found;
        try {
            found = api.get(HttpApiClient.path("addresses", api.virtualHost(), name)).valueStream()
                    .filter(each -> each.path("kind").asString().equals(kind))
                    .toList();
        } catch (RequestFailedException e) {
            if (e.status() != 404) {
                throw e;
            }
            found = List.of(); // the resource has no account
        }
        found.forEach(json.putArray("address")::add);
        if (!found.isEmpty()) {
            section("Flow control");
            BlockedProducerReport.lines(AddressReport.fromJson(found), name).forEach(line -> lines.add("  " + line));
        }
    }
}
