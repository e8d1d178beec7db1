package io.sluicemq.cli.operate;

import io.sluicemq.cli.http.Api;
import io.sluicemq.cli.http.BrokerAccess;
import io.sluicemq.cli.text.Printable;
import io.sluicemq.cli.text.Structured;
import io.sluicemq.cli.text.Units;
import java.util.List;
import picocli.CommandLine.Model.CommandSpec;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * Moves messages in batches so that progress can be reported. The total is capped at the initial queue depth, so the
 * move terminates even if the queue is refilled.
 */
final class MovingRounds {

    /** Messages per request; the broker splits them further. */
    private static final long ROUND = 5_000;

    private MovingRounds() {}

    /**
     * @param remaining ready messages left in the source queue
     * @param stopped the reason the move stopped early; empty on success
     */
    record Moved(long moved, long remaining, String stopped) {

        ObjectNode json() {
            return Structured.object().put("moved", moved).put("remaining", remaining).put("stopped", stopped);
        }

        /** Prints the result and returns the exit code. */
        int finish(CommandSpec spec, OutputForm output, String verb) {
            output.print(json(), List::of);
            spec.commandLine().getErr().println(Printable.text(
                    Units.count(moved, "message") + " " + verb + ", " + remaining + " remaining"
                            + (stopped.isEmpty() ? "" : ": " + stopped)));
            return stopped.isEmpty() ? 0 : BrokerAccess.EXIT_REFUSED;
        }
    }

    /** Posts {@code body} to {@code path} once per batch, adding the batch's {@code count}. */
    static Moved run(Api api, String queue, String path, ObjectNode body, long most, Progress progress) {
        long there = api.get(Api.path("queues", api.virtualHost(), queue)).path("messages_ready").asLong();
        long wanted = Math.min(there, most);
        long moved = 0;
        Moved so = new Moved(0, there, "");
        while (moved < wanted) {
            JsonNode answer = api.post(path, body.deepCopy().put("count", Math.min(ROUND, wanted - moved)));
            long part = answer.path("moved").asLong();
            moved += part;
            String stopped = answer.path("stopped").asString("");
            so = new Moved(moved, answer.path("remaining").asLong(), stopped);
            // Continue after a batch that timed out but made progress.
            if (part == 0 || !stopped.isEmpty() && part < ROUND && !isTimeOver(stopped)) {
                break;
            }
            progress.at(moved, wanted, "messages");
        }
        progress.end();
        return isTimeOver(so.stopped()) && moved >= wanted ? new Moved(moved, so.remaining(), "") : so;
    }

    private static boolean isTimeOver(String stopped) {
        return stopped.contains("repeat the request");
    }
}
