package io.sluicemq.cli.admin;

import io.sluicemq.cli.http.BrokerConnectionOptions;
import io.sluicemq.cli.http.HttpApiClient;
import io.sluicemq.cli.text.JsonYamlCodec;
import io.sluicemq.cli.text.TerminalEscaper;
import io.sluicemq.cli.text.UnitFormat;
import java.time.Duration;
import picocli.CommandLine.Command;
import tools.jackson.databind.JsonNode;

/** {@code sluicemq journal compact}: starts a compaction of a running broker's journal, and follows its progress. */
@Command(
        name = "compact",
        description = "Reclaim the unused space of a running broker's journal now.",
        footer = {
            "",
            "The broker compacts by itself; this command also takes the space that it would leave.",
            "Producers may be slower meanwhile. The compaction continues if the command is interrupted.",
            "",
            "  sluicemq journal compact"
        })
public final class CompactJournalCommand extends BrokerCommand {

    private static final Duration INTERVAL = Duration.ofMillis(250);

    @Override
    public Integer call() {
        return broker.run(this::compact);
    }

    private int compact(HttpApiClient api) {
        String path = HttpApiClient.path("journal", "compaction");
        JsonNode status = api.post(path, JsonYamlCodec.object());
        ProgressReporter reporter = new ProgressReporter(err());
        try {
            while (status.path("state").asString().equals("running")) {
                reporter.update("Compacting: " + sizes(status));
                Thread.sleep(INTERVAL);
                status = api.get(path);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            reporter.clear();
        }
        String state = status.path("state").asString();
        err().println(TerminalEscaper.escape(switch (state) {
            case "completed" -> "Compacted: " + sizes(status);
            case "running" -> "The compaction continues: " + sizes(status);
            case "failed" -> "The compaction failed: " + status.path("error").asString();
            default -> "The compaction was interrupted by a restart or a change of the leader.";
        }));
        return state.equals("completed") ? 0 : BrokerConnectionOptions.EXIT_FAILED;
    }

    private static String sizes(JsonNode status) {
        return "the journal had " + UnitFormat.bytes(status.path("initial_bytes").asLong()) + " and now has "
                + UnitFormat.bytes(status.path("current_bytes").asLong()) + ", of which "
                + UnitFormat.bytes(status.path("live_bytes").asLong()) + " are live.";
    }
}
