package io.sluicemq.cli.admin;

import io.sluicemq.cli.http.BrokerConnectionOptions;
import io.sluicemq.cli.http.BrokerUnreachableException;
import io.sluicemq.cli.http.HttpApiClient;
import io.sluicemq.cli.http.RequestFailedException;
import io.sluicemq.cli.text.JsonYamlCodec;
import io.sluicemq.cli.text.TerminalEscaper;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** {@code sluicemq shard move} and {@code shard drain}: preview, confirm, start, and follow the progress. */
abstract class ShardMoveCommand extends BrokerCommand {

    private static final Duration INTERVAL = Duration.ofMillis(250);
    private static final int FAILED = BrokerConnectionOptions.EXIT_FAILED;
    private static final List<JsonColumn> PREVIEW = List.of(
            JsonColumn.text("VHOST", CellFormat.text("vhost")),
            JsonColumn.text("TARGET", CellFormat.text("target")),
            JsonColumn.number("MESSAGES", CellFormat.text("messages")),
            JsonColumn.number("SIZE", CellFormat.bytes("bytes")),
            JsonColumn.number("NON-PERSISTENT", CellFormat.text("non_persistent_messages")),
            JsonColumn.number("DOWNTIME", CellFormat.millis("expected_ms")));

    /** @param exitCode null while the work continues */
    record Progress(String text, @Nullable Integer exitCode) {}

    @Option(names = "--dry-run", description = "Only show the preview.")
    private boolean dryRun;

    @Option(names = "--discard-non-persistent", description = "Discard the messages that a restart would lose.")
    private boolean discard;

    @Option(names = "--cancel", description = "Cancel instead of starting.")
    private boolean cancel;

    @Option(names = "--timeout", paramLabel = "SECONDS", description = "Exit with 1 after this time (default: wait).")
    private @Nullable Long timeout;

    @Mixin
    private OutputFormatOption output;

    @Mixin
    private ConfirmationPrompt confirmation;

    abstract String path();

    /** Returns the body that starts the work, or null to only follow it. */
    abstract @Nullable ObjectNode request();

    abstract Progress progress(JsonNode status);

    @Override
    public Integer call() {
        requirePositive("--timeout", timeout);
        ObjectNode request = request();
        if ((dryRun || discard) && (cancel || request == null)) {
            throw usageError("--dry-run and --discard-non-persistent need a shard, and exclude --cancel");
        }
        return broker.run(api -> {
            if (cancel) {
                api.delete(path(), Map.of(), Map.of());
                return report(0, "The " + spec.name() + " is cancelled.");
            }
            return request == null ? follow(api) : start(api, request.put("discard_non_persistent", discard));
        });
    }

    private int start(HttpApiClient api, ObjectNode request) {
        JsonNode preview = api.post(path(), request.deepCopy().put("dry_run", true));
        List<JsonNode> moves = preview.has("moves") ? preview.path("moves").valueStream().toList() : List.of(preview);
        output.print(preview, JsonColumn.table(moves, output.isWide(), PREVIEW));
        List<JsonNode> refused = moves.stream().filter(each -> each.hasNonNull("refusal")).toList();
        refused.forEach(each -> report(
                FAILED,
                "Cannot move vhost '" + each.path("vhost").asString() + "': " + each.path("refusal").asString()));
        if (dryRun || !refused.isEmpty()) {
            return refused.isEmpty() ? 0 : FAILED;
        }
        confirmation.require("Start the " + spec.name() + ", which disconnects clients");
        api.post(path(), request);
        return follow(api);
    }

    private int follow(HttpApiClient api) {
        long start = System.nanoTime();
        ProgressReporter reporter = new ProgressReporter(err());
        Progress progress = progress(api.get(path()));
        try {
            while (progress.exitCode == null
                    && (timeout == null || Duration.ofNanos(System.nanoTime() - start).toSeconds() < timeout)) {
                reporter.update(progress.text);
                Thread.sleep(INTERVAL);
                progress = poll(api);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            reporter.clear();
        }
        return progress.exitCode == null
                ? report(FAILED, "The " + spec.name() + " continues: " + progress.text)
                : report(progress.exitCode, progress.text);
    }

    /** Any shard may restart in the meantime. */
    private Progress poll(HttpApiClient api) {
        try {
            return progress(api.get(path()));
        } catch (BrokerUnreachableException e) {
            return new Progress(String.valueOf(e.getMessage()), null);
        } catch (RequestFailedException e) {
            if (e.status() != 503) {
                throw e;
            }
            return new Progress(e.getMessage(), null);
        }
    }

    private int report(int exitCode, String text) {
        err().println(TerminalEscaper.escape(text));
        return exitCode;
    }

    @Command(
            name = "move",
            description = "Move a virtual host to another shard.",
            footer = {
                "",
                "Its clients are disconnected until the copy is complete. The move continues if the command stops.",
                "",
                "  sluicemq shard move shop b --dry-run",
                "  sluicemq shard move shop b",
                "  sluicemq shard move shop --cancel"
            })
    static final class Move extends ShardMoveCommand {

        @Parameters(index = "0", paramLabel = "VHOST", description = "The virtual host.")
        private String name;

        @Parameters(index = "1", arity = "0..1", paramLabel = "SHARD",
                description = "The target. Without one, the command follows the current move.")
        private @Nullable String target;

        @Override
        String path() {
            return HttpApiClient.path("vhosts", name, "move");
        }

        @Override
        @Nullable
        ObjectNode request() {
            return target == null ? null : JsonYamlCodec.object().put("to", target);
        }

        @Override
        Progress progress(JsonNode status) {
            String reason = status.path("reason").asString();
            String shard = status.path("shard").asString();
            String location = "Vhost '" + name + "' is on shard " + shard + ".";
            return switch (status.path("state").asString()) {
                case "moving" -> new Progress(status.path("total_bytes").asLong() == 0
                        ? reason
                        : reason + ", " + CellFormat.bytes("copied_bytes").apply(status) + " of "
                                + CellFormat.bytes("total_bytes").apply(status),
                        null);
                case "failed" -> new Progress(location + " The move failed: " + reason, FAILED);
                default -> new Progress(location, target == null || target.equals(shard) ? 0 : FAILED);
            };
        }
    }

    @Command(
            name = "drain",
            description = "Move all virtual hosts to the other shards.",
            footer = {
                "",
                "Exits with 0 once the shard holds nothing and can be removed. The drain continues if the command",
                "stops, and after a restart.",
                "",
                "  sluicemq shard drain c --dry-run",
                "  sluicemq shard drain c",
                "  sluicemq shard drain c --cancel"
            })
    static final class Drain extends ShardMoveCommand {

        @Parameters(paramLabel = "SHARD", description = "A name from shards.members.")
        private String shard;

        @Override
        String path() {
            return HttpApiClient.path("shards", shard, "drain");
        }

        @Override
        ObjectNode request() {
            return JsonYamlCodec.object();
        }

        @Override
        Progress progress(JsonNode status) {
            String remaining =
                    status.path("remaining").valueStream().map(JsonNode::asString).collect(Collectors.joining("; "));
            return switch (status.path("state").asString()) {
                case "drained" ->
                    new Progress("Shard " + shard + " is drained. Remove it from shards.members, reload"
                            + " the catalog shard, and then stop shard " + shard + ".", 0);
                case "none" -> new Progress("The drain of shard " + shard + " was cancelled.", FAILED);
                case "blocked" -> new Progress("The drain of shard " + shard + " is blocked: " + remaining, FAILED);
                default -> new Progress(remaining, null);
            };
        }
    }
}
