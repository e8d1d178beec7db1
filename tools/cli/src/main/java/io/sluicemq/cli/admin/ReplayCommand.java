package io.sluicemq.cli.admin;

import io.sluicemq.cli.http.BrokerConnectionOptions;
import io.sluicemq.cli.http.HttpApiClient;
import io.sluicemq.cli.text.TerminalEscaper;
import io.sluicemq.cli.text.UnitFormat;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** {@code sluicemq replay}: sends messages from the history to a queue again. */
@Command(name = "replay", description = "Send messages from the history to a queue again.", footer = {
    "",
    "Needs the setting history-max-age. The period applies to the enqueue or,",
    "with --reason, to the removal. Exits with 1 if messages may be missing.",
    "",
    "  sluicemq replay orders --reason purged --since 10m",
    "  sluicemq replay orders --since 2h --until 1h --to orders.again --dry-run"
})
public final class ReplayCommand extends BrokerCommand {
    @Parameters(index = "0", paramLabel = "QUEUE", description = "The queue that had the messages.")
    private String queue;

    @Option(names = "--to", paramLabel = "QUEUE", description = "Destination queue (default: the same).")
    private @Nullable String to;

    @Option(names = "--id", paramLabel = "ID", description = "Only this message, correlation or trace ID. Repeatable.")
    private List<String> ids = new ArrayList<>();

    @Option(names = "--reason", paramLabel = "REASON",
            description = "Only messages that left for this reason, such as purged.")
    private @Nullable String reason;

    @Mixin
    private HistoryOptions conditions;

    @Option(names = "--count", paramLabel = "N", description = "Maximum number of messages (default: all).")
    private @Nullable Long count;

    @Option(names = "--dry-run", description = "Only count the messages.")
    private boolean dryRun;

    @Mixin
    private ConfirmationPrompt confirmation;

    @Mixin
    private OutputFormatOption output;

    @Override
    public Integer call() {
        requirePositive("--count", count);
        ObjectNode request = conditions.json(ids).put("queue", to).put("reason", reason).put("count", count)
                .put("preview", dryRun).put("wait", 1);
        return broker.run(api -> {
            JsonNode preview =
                    dryRun || !confirmation.asks() ? null : run(api, request.deepCopy().put("preview", true));
            int previewCode = preview == null ? 0 : report(preview);
            if (preview != null) {
                long found = preview.path("processed").asLong();
                if (found == 0) {
                    return previewCode;
                }
                confirmation.require(api, "Send them to " + Objects.requireNonNullElse(to, queue));
                request.put("count", found);
            }
            JsonNode result = run(api, request);
            output.print(result, List::of);
            return Math.max(previewCode, report(result));
        });
    }

    private JsonNode run(HttpApiClient api, ObjectNode request) {
        return MessageOperationCommand.follow(spec, api, api.post(api.pathInHost("queues", queue, "replay"), request));
    }

    private int report(JsonNode result) {
        long skipped = result.path("skipped").asLong();
        String state = result.path("state").asString();
        String problem = result.path("reason").stringValueOpt().orElse(state.equals("completed") ? "" : state);
        err().println(TerminalEscaper.escape(UnitFormat.count(result.path("processed").asLong(), "message")
                + (result.path("preview").asBoolean() ? " would be replayed" : " replayed")
                + (skipped == 0 ? "" : "; " + skipped + " not found")
                + (problem.isEmpty() ? "" : "; incomplete: " + problem)));
        return skipped == 0 && problem.isEmpty() ? 0 : BrokerConnectionOptions.EXIT_FAILED;
    }
}
