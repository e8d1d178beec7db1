package io.sluicemq.cli.admin;

import io.sluicemq.cli.http.HttpApiClient;
import io.sluicemq.cli.http.RequestFailedException;
import io.sluicemq.cli.text.JsonYamlCodec;
import io.sluicemq.cli.text.TerminalEscaper;
import io.sluicemq.management.http.flow.AddressReport;
import io.sluicemq.management.http.flow.WaitReport;
import io.sluicemq.management.http.route.RecordJson;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** The output of {@code sluicemq describe}: text sections and the API responses they were built from. */
final class ResourceDescription {

    private static final int KEY_WIDTH = 20;
    private static final List<JsonColumn> LINK_COLUMNS = columns("name", "role", "address", "credit");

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

    static ResourceDescription topic(HttpApiClient api, String name) {
        ResourceDescription out = new ResourceDescription();
        JsonNode topic = out.include("topic", api.get(api.pathInHost("topics", name)));
        out.field("Topic", CellFormat.text("name"), topic);
        out.field("Virtual host", CellFormat.text("vhost"), topic);
        out.field("State", ResourceKind::health, topic);
        out.field("Declared", CellFormat.flag("declared"), topic);
        out.field("Backlog", CellFormat.text("messages"), topic);
        out.field("Oldest", CellFormat.millis("oldest_message_age_ms"), topic);
        out.rates(topic);
        out.table("Subscriptions", ResourceKind.SUBSCRIPTIONS.columns(), topic.path("subscription_details"));
        out.table("Producers", List.of(JsonColumn.text("CLIENT", CellFormat.text("client"))),
                topic.path("producer_details"));
        out.settings(api.get(api.pathInHost("topics", name, "settings")));
        out.address(api, name, "topic");
        return out;
    }

    static ResourceDescription subscription(HttpApiClient api, String name, @Nullable String clientId) {
        ResourceDescription out = new ResourceDescription();
        JsonNode found = out.include("subscription", ApiPaths.subscription(api, name, clientId));
        out.field("Subscription", CellFormat.text("name"), found);
        out.field("Client ID", CellFormat.text("client_id"), found);
        out.field("User", CellFormat.text("user"), found);
        out.field("Topic", CellFormat.text("topics"), found);
        out.field("Selector", CellFormat.text("selector"), found);
        out.field("Shared", CellFormat.flag("shared"), found);
        return queue(out, api, found.path("queue").asString());
    }

    static ResourceDescription queue(HttpApiClient api, String name) {
        return queue(new ResourceDescription(), api, name);
    }

    private static ResourceDescription queue(ResourceDescription out, HttpApiClient api, String name) {
        JsonNode queue = out.include("queue", api.get(api.pathInHost("queues", name)));
        JsonNode bindings = out.include("bindings", api.get(api.pathInHost("queues", name, "bindings")));
        out.field("Queue", CellFormat.text("name"), queue);
        out.field("Virtual host", CellFormat.text("vhost"), queue);
        out.field("State", ResourceKind::health, queue);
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
        if (queue.path("messages_deferred").asLong(0) > 0) {
            out.field("Deferred", json -> json.path("messages_deferred").asLong()
                    + ", accepted and waiting for capacity", queue);
        }
        out.field("Dead letters", CellFormat.text("messages_dlx"), queue);
        out.field("In memory", json -> json.path("messages_ram").asLong() + ", "
                + CellFormat.bytes("memory").apply(json), queue);
        out.field("Paged out", CellFormat.text("messages_paged_out"), queue);
        out.field("Oldest", CellFormat.millis("oldest_message_age_ms"), queue);
        out.field("Enqueued", CellFormat.text("enqueued_messages"), queue);
        out.field("Removed", CellFormat.text("removed_messages"), queue);
        out.field("Dropped", json -> json.path("dropped_messages").asLong() + " by policy", queue);
        out.field("Refused", json -> json.path("refused_messages").asLong() + " publishes", queue);
        out.rates(queue);
        out.table("Consumers", ResourceKind.CONSUMERS.columns(), queue.path("consumer_details"));
        out.table("Incoming bindings", ResourceKind.BINDINGS.columns(), bindings);
        out.settings(api.get(api.pathInHost("queues", name, "settings")));
        out.address(api, name, "queue");
        return out;
    }

    static ResourceDescription exchange(HttpApiClient api, String name) {
        ResourceDescription out = new ResourceDescription();
        String pathName = ApiPaths.exchangeName(name);
        JsonNode exchange = out.include("exchange", api.get(api.pathInHost("exchanges", pathName)));
        JsonNode from =
                out.include("bindings_from", api.get(api.pathInHost("exchanges", pathName, "bindings", "source")));
        JsonNode to =
                out.include("bindings_to", api.get(api.pathInHost("exchanges", pathName, "bindings", "destination")));
        out.field("Exchange", json -> pathName, exchange);
        out.field("Virtual host", CellFormat.text("vhost"), exchange);
        out.field("Type", CellFormat.text("type"), exchange);
        out.field("Durable", CellFormat.flag("durable"), exchange);
        out.field("Auto-delete", CellFormat.flag("auto_delete"), exchange);
        out.field("Internal", CellFormat.flag("internal"), exchange);
        out.field("Arguments", CellFormat.text("arguments"), exchange);
        out.table("Outgoing bindings", ResourceKind.BINDINGS.columns(), from);
        out.table("Incoming bindings", ResourceKind.BINDINGS.columns(), to);
        out.address(api, pathName, "exchange");
        return out;
    }

    static ResourceDescription connection(HttpApiClient api, String name) {
        ResourceDescription out = new ResourceDescription();
        JsonNode connection = out.include("connection", ConnectionLookup.find(api, name));
        out.field("Connection", CellFormat.text("name"), connection);
        out.field("Virtual host", CellFormat.text("vhost"), connection);
        out.field("User", CellFormat.text("user"), connection);
        if (connection.has("shard")) {
            out.field("Shard", CellFormat.text("shard"), connection);
        }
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
        out.table("Channels", ResourceKind.CHANNELS.columns(), connection.path("channel_details"));
        out.links(connection.path("channel_details"));
        String full = connection.path("name").asString();
        String host = connection.path("vhost").asString();
        List<JsonNode> consumers =
                api.list(HttpApiClient.path("consumers", host), Map.of(), Long.MAX_VALUE).items().stream()
                        .filter(each -> each.path("channel_details").path("connection_name").asString().equals(full))
                        .toList();
        consumers.forEach(out.json.putArray("consumers")::add);
        out.table("Consumers", ResourceKind.CONSUMERS.columns(), consumers);
        out.flowControlIfPermitted(() -> {
            JsonNode why = out.include("why", api.get(HttpApiClient.path("why"), Map.of("subject", full)));
            out.section("Flow control");
            AddressReport addresses = AddressReport.fromJson(why);
            List<String> waits = BlockedProducerReport.lines(RecordJson.read(why, WaitReport.class), addresses);
            if (!addresses.addresses().isEmpty() || addresses.resourceAlarm() != null) {
                out.indent(BlockedProducerReport.lines(addresses, full));
            } else if (waits.isEmpty()) {
                out.lines.add("  not blocked");
            }
            out.indent(waits);
        });
        return out;
    }

    static ResourceDescription address(HttpApiClient api, String name) {
        ResourceDescription out = new ResourceDescription();
        JsonNode found = out.include("addresses", api.get(api.pathInHost("addresses", name)));
        if (!found.isEmpty()) {
            out.lines.addAll(flowControl(found.valueStream().toList(), name));
        }
        api.find(api.pathInHost("addresses", name, "routing")).ifPresent(routing -> {
            out.section("Routing");
            out.field("Routing types", CellFormat.text("routing_types"), out.include("routing", routing));
            out.field("Declared", CellFormat.flag("declared"), routing);
            out.table("Queues", columns("name", "routing_type", "filter"), routing.path("queues"));
        });
        return out;
    }

    // ---- sections

    private JsonNode include(String key, JsonNode response) {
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

    private void table(String title, List<JsonColumn> columns, Iterable<JsonNode> items) {
        section(title);
        indent(items.iterator().hasNext() ? JsonColumn.table(items, true, columns).lines() : List.of("none"));
    }

    /** The text omits the defaults. */
    private void settings(JsonNode all) {
        table("Settings", columns("name", "value", "source", "source_name", "overridden_by"), include("settings", all)
                .valueStream().filter(each -> !each.path("source").asString().equals("default")).toList());
    }

    private static List<JsonColumn> columns(String... fields) {
        return Stream.of(fields)
                .map(field -> JsonColumn.text(field.toUpperCase(Locale.ROOT).replace('_', ' '), CellFormat.text(field)))
                .toList();
    }

    private void indent(List<String> text) {
        text.forEach(line -> lines.add("  " + line));
    }

    private void links(JsonNode channels) {
        List<JsonNode> links = channels.valueStream().flatMap(each -> each.path("links").valueStream()).toList();
        if (!links.isEmpty()) {
            table("Links", LINK_COLUMNS, links);
        }
    }

    /** Adds the limits, blocked producers and slow-consumer thresholds of the resource's address. */
    private void address(HttpApiClient api, String name, String kind) {
        flowControlIfPermitted(() -> {
            List<JsonNode> found = api.find(api.pathInHost("addresses", name)).stream()
                    .flatMap(JsonNode::valueStream)
                    .filter(each -> each.path("kind").asString().equals(kind))
                    .toList();
            found.forEach(json.putArray("address")::add);
            if (!found.isEmpty()) {
                section("Flow control");
                indent(flowControl(found, name));
            }
        });
    }

    /** The role {@code management} may see a resource but not its flow control, which names other users' clients. */
    private void flowControlIfPermitted(Runnable addSection) {
        try {
            addSection.run();
        } catch (RequestFailedException e) {
            if (e.status() != 403) {
                throw e;
            }
            section("Flow control");
            lines.add("  not shown: needs the role monitor");
        }
    }

    private static List<String> flowControl(List<JsonNode> addresses, String name) {
        if (!addresses.getFirst().has("shard")) {
            return BlockedProducerReport.lines(AddressReport.fromJson(addresses), name);
        }
        return addresses.stream().flatMap(each -> Stream.concat(
                Stream.of(TerminalEscaper.escape("Shard " + each.path("shard").asString() + ":")),
                BlockedProducerReport.lines(AddressReport.fromJson(List.of(each)), name).stream().map("  "::concat)))
                .toList();
    }
}
