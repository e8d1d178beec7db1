package io.sluicemq.cli.admin;

import io.sluicemq.cli.http.HttpApiClient;
import io.sluicemq.cli.text.JsonYamlCodec;
import io.sluicemq.cli.text.TextTable;
import io.sluicemq.cli.text.TextTable.Column;
import io.sluicemq.cli.text.UnitFormat;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;

/** {@code sluicemq browse}: shows messages without consuming them. */
@Command(
        name = "browse",
        description = "Show the first messages of a queue without consuming them.",
        footer = {
            "",
            "Browsing does not count as a delivery. -o json shows all properties and up to --body-size bytes.",
            "",
            "  sluicemq browse orders --count 3",
            "  sluicemq browse orders.dead -o yaml"
        })
public final class BrowseCommand extends BrokerCommand {

    private static final int MAX_BODY_CHARS = 60;

    @Parameters(paramLabel = "QUEUE", description = "Queue name.")
    private String queue;

    @Option(names = "--count", paramLabel = "N", defaultValue = "10",
            description = "Number of messages, 1 to 1000 (default: ${DEFAULT-VALUE}).")
    private int count;

    @Option(names = "--body-size", paramLabel = "BYTES", defaultValue = "50000",
            description = "Maximum bytes per body, 0 to 1048576 (default: ${DEFAULT-VALUE}).")
    private int bodySize;

    @Mixin
    private OutputFormatOption output;

    @Override
    public Integer call() {
        if (count < 1 || count > 1000) {
            throw usageError("--count is " + count + ": expected 1 to 1000");
        }
        if (bodySize < 0 || bodySize > 1 << 20) {
            throw usageError("--body-size is " + bodySize + ": expected 0 to 1048576");
        }
        return broker.run(api -> {
            JsonNode messages = api.post(
                    HttpApiClient.path("queues", api.virtualHost(), queue, "browse"),
                    JsonYamlCodec.object().put("count", count).put("truncate", bodySize));
            output.print(messages, table(messages));
            if (messages.isEmpty() && !output.isStructured()) {
                err().println("No ready messages.");
            }
            return 0;
        });
    }

    private TextTable table(JsonNode messages) {
        List<Column> columns = new ArrayList<>(List.of(
                Column.number("#"), Column.text("PUBLISHED"), Column.text("EXCHANGE"), Column.text("KEY"),
                Column.number("BYTES")));
        if (output.isWide()) {
            columns.addAll(List.of(Column.number("DELIVERED"), Column.text("FORMAT"), Column.text("PROPERTIES")));
        }
        columns.add(Column.text("BODY"));
        TextTable table = new TextTable(columns);
        int number = 0;
        for (JsonNode message : messages) {
            List<String> row = new ArrayList<>(List.of(
                    Integer.toString(++number), CellFormat.time("published").apply(message),
                    CellFormat.text("exchange").apply(message), CellFormat.text("routing_key").apply(message),
                    UnitFormat.bytes(message.path("payload_bytes").asLong())));
            if (output.isWide()) {
                row.add(CellFormat.text("delivery_count").apply(message));
                row.add(CellFormat.text("format").apply(message));
                row.add(CellFormat.text("properties").apply(message));
            }
            row.add(body(message));
            table.add(row);
        }
        return table;
    }

    private static String body(JsonNode message) {
        if (message.path("payload_encoding").asString().equals("base64")) {
            return "(binary)";
        }
        String text = message.path("payload").asString();
        return text.codePointCount(0, text.length()) > MAX_BODY_CHARS
                ? text.substring(0, text.offsetByCodePoints(0, MAX_BODY_CHARS)) + "…"
                : text;
    }
}
