package io.sluicemq.cli.admin;

import io.sluicemq.cli.CommandGroup;
import io.sluicemq.cli.http.BrokerConnectionOptions;
import io.sluicemq.cli.http.BrokerUnreachableException;
import io.sluicemq.cli.http.HttpApiClient;
import io.sluicemq.cli.http.RequestFailedException;
import io.sluicemq.cli.text.JsonYamlCodec;
import io.sluicemq.cli.text.TerminalEscaper;
import java.time.Duration;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;

/** {@code sluicemq shard}: shows and changes the state of shards. */
@Command(
        name = "shard",
        description = "Inspect or drain shards, or change their owner.",
        subcommands = {
            ShardCommand.Status.class, ShardCommand.Drain.class, ShardCommand.Owner.class, ShardCommand.Forget.class
        },
        footer = {
            "",
            "Uses the admin socket if --data is given or ./data contains one; otherwise uses HTTP.",
            "",
            "  sluicemq shard drain c"
        })
public final class ShardCommand extends CommandGroup {

    @Command(
            name = "status",
            description = "Show the state of each shard, as 'get shards' does.",
            footer = {"", "  sluicemq shard status -o wide"})
    static final class Status extends BrokerCommand {

        @Mixin
        private OutputFormatOption output;

        @Mixin
        private AdminSocketOptions socket;

        @Override
        public Integer call() {
            return socket.runIfAvailable(broker, api -> {
                JsonNode shards = api.get(ResourceKind.SHARDS.listPath());
                output.print(shards, JsonColumn.table(shards, output.isWide(), ResourceKind.SHARDS.columns()));
                return 0;
            });
        }
    }

    /** Requests the action that has the subcommand's name. */
    abstract static class Action extends BrokerCommand {

        @Parameters(paramLabel = "SHARD", description = "A name from shards.members.")
        String shard;

        @Mixin
        private AdminSocketOptions socket;

        @Override
        public Integer call() {
            return socket.runIfAvailable(broker, api -> execute(api, HttpApiClient.path("shards", shard, spec.name())));
        }

        abstract int execute(HttpApiClient api, String path);

        final int report(int exitCode, String text) {
            err().println(TerminalEscaper.escape("Shard " + shard + " " + text));
            return exitCode;
        }
    }

    @Command(
            name = "drain",
            description = "Move all clients and messages to the other shards.",
            footer = {
                "",
                "Exits with 0 once the shard holds nothing and can be removed. The drain continues if the command",
                "stops, and after a restart; run the command again to finish it.",
                "",
                "  sluicemq shard drain c",
                "  sluicemq shard drain c --cancel"
            })
    static final class Drain extends Action {

        private static final Duration INTERVAL = Duration.ofMillis(500);

        @Option(names = "--cancel", description = "End the drain, so that the shard accepts clients again.")
        private boolean cancel;

        @Option(names = "--timeout", paramLabel = "SECONDS",
                description = "Exit with 1 after this time (default: wait).")
        private @Nullable Long timeout;

        @Override
        int execute(HttpApiClient api, String path) {
            requirePositive("--timeout", timeout);
            if (cancel) {
                api.delete(path, Map.of(), Map.of());
                return report(0, "accepts clients and messages again.");
            }
            api.post(path, JsonYamlCodec.object());
            report(0, "is draining.");
            long start = System.nanoTime();
            ProgressReporter progress = new ProgressReporter(err());
            String remaining = remaining(api, path);
            try {
                while (!remaining.isEmpty()
                        && (timeout == null || Duration.ofNanos(System.nanoTime() - start).toSeconds() < timeout)) {
                    progress.update(remaining);
                    Thread.sleep(INTERVAL);
                    remaining = remaining(api, path);
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            } finally {
                progress.clear();
            }
            return remaining.isEmpty()
                    ? report(0, "is drained. Remove it from shards.members at the owner, reload, and then stop it.")
                    : report(BrokerConnectionOptions.EXIT_FAILED, "is still draining: " + remaining);
        }

        /** Returns what is left, or nothing once the shard is drained. Any shard may restart in the meantime. */
        private static String remaining(HttpApiClient api, String path) {
            try {
                return api.post(path + "/complete", JsonYamlCodec.object()).required("remaining").valueStream()
                        .map(JsonNode::asString).collect(Collectors.joining("; "));
            } catch (BrokerUnreachableException e) {
                return String.valueOf(e.getMessage());
            } catch (RequestFailedException e) {
                if (e.status() != 503) {
                    throw e;
                }
                return e.getMessage();
            }
        }
    }

    @Command(
            name = "owner",
            description = "Make a shard the owner of the definitions.",
            footer = {"", "  sluicemq shard owner b"})
    static final class Owner extends Action {

        @Override
        int execute(HttpApiClient api, String path) {
            api.post(path, JsonYamlCodec.object());
            return report(0, "now owns the definitions.");
        }
    }

    @Command(
            name = "forget",
            description = "Give up the data of a shard that is lost.",
            footer = {
                "",
                "The shard may then be removed, or return with an empty data directory. If it was the owner, the",
                "shard that runs this command becomes the owner.",
                "",
                "  sluicemq shard forget c"
            })
    static final class Forget extends Action {

        @Mixin
        private ConfirmationPrompt confirmation;

        @Override
        int execute(HttpApiClient api, String path) {
            confirmation.require("Give up all messages of shard " + shard);
            api.post(path, JsonYamlCodec.object());
            return report(0, "is forgotten.");
        }
    }
}
