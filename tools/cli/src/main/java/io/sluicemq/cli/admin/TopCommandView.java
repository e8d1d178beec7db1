package io.sluicemq.cli.admin;

import static io.sluicemq.cli.admin.JsonColumn.number;
import static io.sluicemq.cli.admin.JsonColumn.text;

import io.sluicemq.cli.http.HttpApiClient;
import io.sluicemq.cli.http.RequestFailedException;
import io.sluicemq.cli.text.TerminalEscaper;
import io.sluicemq.cli.text.TextTable;
import io.sluicemq.cli.text.UnitFormat;
import java.time.LocalTime;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** Renders {@code sluicemq top}: two summary lines and a table. Not thread-safe. */
final class TopCommandView {

    /** Lines before the first row. */
    static final int HEADING_LINES = 3;

    static final int DEFAULT_ROWS = 20;

    private static final String IN_RATE = "recv_rate";
    private static final String OUT_RATE = "send_rate";

    private static final Map<String, String> CONNECTION_COLUMNS = Map.of("in", IN_RATE, "out", OUT_RATE);

    private final boolean ofQueues;
    private final String by;
    private final String column;

    /** The previous sample, by connection name. */
    private Map<String, ByteCounts> previous = new HashMap<>();

    private record ByteCounts(long received, long sent, long nanos) {}

    private TopCommandView(boolean ofQueues, String by, String column) {
        this.ofQueues = ofQueues;
        this.by = by;
        this.column = column;
    }

    /** Returns null for an unknown sort key. */
    static @Nullable TopCommandView of(boolean ofQueues, String by) {
        String column = (ofQueues ? ListResourcesCommand.SORT_ALIASES : CONNECTION_COLUMNS).get(by);
        return column == null ? null : new TopCommandView(ofQueues, by, column);
    }

    /** Connection rates are computed from the difference between two samples. */
    boolean needsTwoSamples() {
        return !ofQueues;
    }

    List<String> refresh(HttpApiClient api, int rows) {
        JsonNode overview = api.get(HttpApiClient.path("overview"));
        List<String> lines = new ArrayList<>();
        lines.add(LocalTime.now().truncatedTo(ChronoUnit.SECONDS) + "  " + api.location() + "  "
                + (ofQueues ? "queues" : "connections") + " by " + by + "  "
                + UnitFormat.count(overview.path("object_totals").path("queues").asLong(), "queue") + ", "
                + UnitFormat.count(overview.path("object_totals").path("connections").asLong(), "connection"));
        JsonNode alarm = overview.path("resource_alarm");
        lines.add("in " + CellFormat.rate("message_stats.publish_details.rate").apply(overview) + "/s, out "
                + CellFormat.rate("message_stats.deliver_get_details.rate").apply(overview) + "/s, ready "
                + CellFormat.text("queue_totals.messages_ready").apply(overview) + ", memory "
                + CellFormat.bytes("memory.message_bytes").apply(overview) + " of "
                + CellFormat.bytes("memory.message_limit_bytes").apply(overview)
                + (alarm.isObject() ? "; resource alarm: " + alarm.path("reason").asString() : ""));
        lines.addAll((ofQueues ? queues(api, rows) : connections(api, rows)).lines());
        return lines.stream().map(TerminalEscaper::escape).toList();
    }

    private TextTable queues(HttpApiClient api, int rows) {
        List<JsonNode> found = api.list(
                HttpApiClient.path("queues"), Map.of("sort", column, "sort_reverse", "true"), rows).items();
        return JsonColumn.table(found, false, List.of(
                text("QUEUE", CellFormat.text("name")),
                text("VHOST", CellFormat.text("vhost")),
                number("IN/S", CellFormat.rate("message_stats.publish_details.rate")),
                number("OUT/S", CellFormat.rate("message_stats.deliver_get_details.rate")),
                number("ACK/S", CellFormat.rate("message_stats.ack_details.rate")),
                number("READY", CellFormat.text("messages_ready")),
                number("UNACKED", CellFormat.text("messages_unacknowledged")),
                number("BYTES", CellFormat.bytes("message_bytes")),
                number("CONSUMERS", CellFormat.text("consumers")),
                number("BLOCKED", CellFormat.text("waiting_producers")),
                number("OLDEST", CellFormat.millis("oldest_message_age_ms")),
                text("STATE", CellFormat.text("state"))));
    }

    private TextTable connections(HttpApiClient api, int rows) {
        long now = System.nanoTime();
        Map<String, ByteCounts> seen = new HashMap<>();
        List<ObjectNode> all = new ArrayList<>();
        for (JsonNode each : all(api)) {
            if (!(each instanceof ObjectNode connection)) {
                continue;
            }
            String name = connection.path("name").asString();
            ByteCounts current =
                    new ByteCounts(connection.path("recv_oct").asLong(), connection.path("send_oct").asLong(), now);
            seen.put(name, current);
            ByteCounts last = previous.get(name);
            if (last != null && now > last.nanos()) {
                double seconds = (now - last.nanos()) / 1e9;
                connection.put(IN_RATE, Math.max(0, current.received() - last.received()) / seconds);
                connection.put(OUT_RATE, Math.max(0, current.sent() - last.sent()) / seconds);
            }
            all.add(connection);
        }
        previous = seen;
        all.sort(Comparator.comparing((ObjectNode each) -> -each.path(column).asDouble(0))
                .thenComparing(each -> each.path("name").asString()));
        return JsonColumn.table(all.stream().limit(rows).toList(), false, List.of(
                text("CONNECTION", CellFormat.text("name")),
                text("USER", CellFormat.text("user")),
                text("PROTOCOL", CellFormat.text("protocol")),
                number("IN/S", bytesRate(IN_RATE)),
                number("OUT/S", bytesRate(OUT_RATE)),
                number("CHANNELS", CellFormat.text("channels")),
                number("CONSUMERS", CellFormat.text("consumers")),
                text("STATE", CellFormat.text("state")),
                text("BLOCKED BY", CellFormat.text("blocked_by"))));
    }

    /** Fetches all connections, or the top 500 by received bytes if there are too many for one response. */
    private static List<JsonNode> all(HttpApiClient api) {
        String columns = "name,user,protocol,state,blocked_by,channels,consumers,recv_oct,send_oct";
        try {
            return ResourceKind.list(api.get(HttpApiClient.path("connections"), Map.of("columns", columns)));
        } catch (RequestFailedException e) {
            if (e.status() != 400) {
                throw e;
            }
            return api.list(
                    HttpApiClient.path("connections"),
                    Map.of("columns", columns, "sort", "recv_oct", "sort_reverse", "true"), 500).items();
        }
    }

    private static Function<JsonNode, String> bytesRate(String name) {
        return json -> json.path(name).isNumber() ? UnitFormat.bytes(Math.round(json.path(name).asDouble())) : "-";
    }
}
