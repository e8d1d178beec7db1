package io.sluicemq.cli.admin;

import static io.sluicemq.cli.admin.JsonColumn.number;
import static io.sluicemq.cli.admin.JsonColumn.text;

import io.sluicemq.cli.http.HttpApiClient;
import io.sluicemq.cli.text.JsonYamlCodec;
import io.sluicemq.cli.text.TerminalEscaper;
import io.sluicemq.cli.text.TextTable;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;

/** {@code sluicemq browse}: shows messages without consuming them. */
@Command(
        name = "browse",
        description = "Show the messages of a queue without consuming them.",
        footer = {
            "",
            "Browsing does not count as a delivery. -o json shows all properties and up to --body-size bytes.",
            "",
            "  sluicemq browse orders --count 3",
            "  sluicemq browse DLQ --selector \"customer = 'c-17'\" -o yaml"
        })
public final class BrowseCommand extends BrokerCommand {

    private static final int MAX_BODY_CHARS = 60;

    @Mixin
    private MessageSelectionOptions selection;

    @Option(names = "--after", paramLabel = "CURSOR", defaultValue = "", description = "Show the next page.")
    private String after;

    @Option(names = "--save-body", paramLabel = "FILE", description = "Save the whole body of one --id.")
    private @Nullable Path bodyFile;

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
        requireRange("--count", count, 1, 1000);
        requireRange("--body-size", bodySize, 0, 1 << 20);
        if (bodyFile == null) {
            return broker.run(api -> browse(api));
        }
        if (selection.ids.size() != 1) {
            throw usageError("--save-body needs one --id");
        }
        Path file = bodyFile;
        return broker.report(api -> {
            api.read(
                    api.pathInHost("queues", selection.queue, "messages", selection.ids.getFirst(), "body"), null,
                    in -> Files.copy(in, file, StandardCopyOption.REPLACE_EXISTING));
            return "saved " + file;
        });
    }

    private int browse(HttpApiClient api) {
        ArrayNode messages = JsonYamlCodec.array();
        String next = after;
        while (next != null && messages.size() < count) {
            JsonNode page = api.post(selection.path(api, "browse"),
                    selection.json().put("after", next).put("count", count - messages.size()).put("truncate",
                            bodySize));
            page.path("items").forEach(messages::add);
            next = page.path("next").stringValueOpt().orElse(null);
            if (page.path("unreadable").asLong() > 0) {
                err().println("messages that cannot be read from the journal: " + page.path("unreadable"));
            }
        }
        output.print(messages, table(messages));
        if (next != null) {
            err().println(TerminalEscaper.escape("more messages may follow: add --after " + next));
        } else if (messages.isEmpty() && !output.isStructured()) {
            err().println("No messages.");
        }
        return 0;
    }

    private TextTable table(JsonNode messages) {
        return JsonColumn.table(messages, output.isWide(), List.of(
                text("ID", CellFormat.text("id")),
                text("STATE", CellFormat.text("state")),
                text("TYPE", CellFormat.text("body_type")),
                number("SIZE", CellFormat.bytes("payload_bytes")),
                number("AGE", CellFormat.millis("age_ms")),
                number("DELIVERED", CellFormat.text("delivery_count")),
                text("REASON", CellFormat.text("dead_letter.reason")),
                text("ORIGIN", CellFormat.text("dead_letter.queue")),
                text("DUE", CellFormat.time("deliver_at")).onlyWide(),
                text("EXCHANGE", CellFormat.text("exchange")).onlyWide(),
                text("KEY", CellFormat.text("routing_key")).onlyWide(),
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
