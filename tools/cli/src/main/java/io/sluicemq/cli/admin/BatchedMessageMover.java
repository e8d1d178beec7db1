package io.sluicemq.cli.admin;

import io.sluicemq.cli.http.BrokerConnectionOptions;
import io.sluicemq.cli.http.HttpApiClient;
import io.sluicemq.cli.text.JsonYamlCodec;
import io.sluicemq.cli.text.TerminalEscaper;
import io.sluicemq.cli.text.UnitFormat;
import java.io.PrintWriter;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * Moves messages in batches so that progress can be reported. The total is capped at the initial queue depth, so the
 * move terminates even if the queue is refilled.
 */
final class BatchedMessageMover {

    /** Messages per request; the broker splits them further. */
    private static final long BATCH_SIZE = 5_000;

    private BatchedMessageMover() {}

    /**
     * @param remaining ready messages left in the source queue
     * @param stopped the reason the move stopped early; empty on success
     */
    record Result(long moved, long remaining, String stopped) {

        ObjectNode json() {
            return JsonYamlCodec.object().put("moved", moved).put("remaining", remaining).put("stopped", stopped);
        }

        /** Prints the result and returns the exit code. */
        int finish(CommandSpec spec, OutputFormatOption output, String verb) {
            output.print(json(), List::of);
            spec.commandLine().getErr().println(TerminalEscaper.escape(
                    UnitFormat.count(moved, "message") + " " + verb + ", " + remaining + " remaining"
                            + (stopped.isEmpty() ? "" : ": " + stopped)));
            return stopped.isEmpty() ? 0 : BrokerConnectionOptions.EXIT_FAILED;
        }
    }

    /**
     * Posts {@code body} to the queue's {@code action} once per batch, adding the batch's {@code count}.
     *
     * @param max null for all messages
     */
    static Result run(
            HttpApiClient api, String queue, String action, ObjectNode body, @Nullable Long max, PrintWriter err) {
        ProgressReporter progress = new ProgressReporter(err);
        String path = api.pathInHost("queues", queue, action);
        long ready = api.get(api.pathInHost("queues", queue)).path("messages_ready").asLong();
        long wanted = max == null ? ready : Math.min(ready, max);
        long moved = 0;
        Result result = new Result(0, ready, "");
        while (moved < wanted) {
            JsonNode response = api.post(path, body.deepCopy().put("count", Math.min(BATCH_SIZE, wanted - moved)));
            long part = response.path("moved").asLong();
            moved += part;
            String stopped = response.path("stopped").asString("");
            result = new Result(moved, response.path("remaining").asLong(), stopped);
            // Continue after a batch that timed out but made progress.
            if (part == 0 || !stopped.isEmpty() && part < BATCH_SIZE && !isTimeout(stopped)) {
                break;
            }
            progress.update(moved, wanted, "messages");
        }
        progress.clear();
        return isTimeout(result.stopped()) && moved >= wanted ? new Result(moved, result.remaining(), "") : result;
    }

    private static boolean isTimeout(String stopped) {
        return stopped.contains("repeat the request");
    }
}
