package io.sluicemq.cli.admin;

import io.sluicemq.cli.http.BrokerConnectionOptions;
import io.sluicemq.cli.text.TerminalEscaper;
import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** {@code sluicemq trace}: shows the recorded paths of messages. */
@Command(name = "trace", description = "Show who sent a message and what happened to it.", footer = {
    "",
    "Needs the address setting history-max-age. Exits with 1 without a match.",
    "",
    "  sluicemq trace order-17",
    "  sluicemq trace --selector \"customer = 'c-17'\" --since 2h"
})
public final class TraceCommand extends BrokerCommand {
    private static final DateTimeFormatter TIME = DateTimeFormatter.ofPattern("yyyy-MM-dd HH:mm:ss.SSS");

    /** A comparison with spaces around its operator. An ID in Base64 may end in an equals sign. */
    private static final Pattern COMPARISON = Pattern.compile("(?i) (=|<>|[<>]=?|like|in|is|between) |='");

    @Parameters(paramLabel = "ID", description = "Message ID, correlation ID, W3C trace ID or selector.")
    private List<String> ids = new ArrayList<>();

    @Mixin
    private HistoryOptions conditions;

    @Option(names = "--count", paramLabel = "N", defaultValue = "20",
            description = "Show the latest N matches, 1 to 1000 (default: ${DEFAULT-VALUE}).")
    private int count;

    @Mixin
    private ShardOption shard;

    @Mixin
    private OutputFormatOption output;

    @Override
    public Integer call() {
        requireRange("--count", count, 1, 1000);
        ObjectNode request = conditions.json(ids).put("count", count);
        if (ids.size() == 1 && !request.hasNonNull("selector") && COMPARISON.matcher(ids.getFirst()).find()) {
            request.put("selector", ids.getFirst()).remove("ids");
        }
        return broker.run(api -> print(shard.restrict(api).post(api.pathInHost("trace"), request)));
    }

    private int print(JsonNode result) {
        JsonNode traces = result.path("traces");
        output.print(result, () -> traces.valueStream().flatMap(TraceCommand::lines).skip(1).toList());
        if (traces.isEmpty()) {
            err().println("No message found. The history starts at " + time(result.path("recorded_since")) + ".");
        }
        if (result.path("omitted").asLong() > 0) {
            err().println("earlier matches not shown: " + result.path("omitted") + "; use --count or --until");
        }
        result.path("incomplete")
                .forEach(each -> err().println(TerminalEscaper.escape("incomplete: " + each.asString())));
        return traces.isEmpty() ? BrokerConnectionOptions.EXIT_FAILED : 0;
    }

    private static Stream<String> lines(JsonNode trace) {
        List<String> lines = new ArrayList<>(List.of(""));
        lines.add(TerminalEscaper.escape("Message " + trace.path("message_id").stringValueOpt().orElse("without an ID")
                + optional(", correlation ID ", trace.path("correlation_id"))
                + optional(", trace ID ", trace.path("trace_id")) + optional(", on shard ", trace.path("shard"))));
        lines.addAll(JsonColumn.table(trace.path("events"), false, List.of(
                JsonColumn.text("TIME", event -> time(event.path("at"))),
                JsonColumn.text("EVENT", CellFormat.text("event")),
                JsonColumn.text("QUEUE", CellFormat.text("queue")),
                JsonColumn.number("WAITED", CellFormat.millis("waited_ms")),
                JsonColumn.text("DETAILS", CellFormat.text("text")))).lines());
        trace.path("queues").forEach(each -> lines.add(TerminalEscaper
                .escape("State in " + each.path("queue").asString() + ": " + each.path("state").asString())));
        if (!trace.path("complete").asBoolean()) {
            lines.add("Some events of this message may be missing.");
        }
        return lines.stream();
    }

    private static String optional(String label, JsonNode value) {
        return value.isString() ? label + value.asString() : "";
    }

    private static String time(JsonNode millis) {
        return TIME.format(Instant.ofEpochMilli(millis.asLong()).atZone(ZoneId.systemDefault()));
    }
}
