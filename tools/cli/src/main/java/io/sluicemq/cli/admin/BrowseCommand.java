package io.sluicemq.cli.admin;

import static io.sluicemq.cli.admin.JsonColumn.number;
import static io.sluicemq.cli.admin.JsonColumn.text;

import io.sluicemq.cli.text.JsonYamlCodec;
import io.sluicemq.cli.text.TextTable;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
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
                    api.pathInHost("queues", queue, "browse"),
                    JsonYamlCodec.object().put("count", count).put("truncate", bodySize));
            output.print(messages, table(messages));
            if (messages.isEmpty() && !output.isStructured()) {
                err().println("No ready messages.");
            }
            return 0;
        });
    }

    private TextTable table(JsonNode messages) {
        AtomicInteger row = new AtomicInteger();
        return JsonColumn.table(messages, output.isWide(), List.of(
                number("#", _ -> Integer.toString(row.incrementAndGet())),
                text("PUBLISHED", CellFormat.time("published")),
                text("EXCHANGE", CellFormat.text("exchange")),
                text("KEY", CellFormat.text("routing_key")),
                number("BYTES", CellFormat.bytes("payload_bytes")),
                number("DELIVERED", CellFormat.text("delivery_count")).onlyWide(),
                text("FORMAT", CellFormat.text("format")).onlyWide(),
                text("PROPERTIES", CellFormat.text("properties")).onlyWide(),
                text("BODY", BrowseCommand::body)));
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
