package io.sluicemq.cli.admin;

import io.sluicemq.cli.http.RequestFailedException;
import io.sluicemq.cli.text.JsonYamlCodec;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.node.ObjectNode;

/** {@code sluicemq move}: moves messages to another queue or an exchange. */
@Command(
        name = "move",
        description = "Move a queue's ready messages to another queue or an exchange.",
        footer = {
            "",
            "Each message is moved atomically. Moves at most the number of messages that were ready at the start.",
            "Exits with 1 if the move stops early.",
            "",
            "  sluicemq move orders --to orders.old",
            "  sluicemq move orders --exchange events --key orders.again --count 100"
        })
public final class MoveCommand extends BrokerCommand {

    private static final int TIMEOUT = 503;

    @Parameters(paramLabel = "QUEUE", description = "Source queue.")
    private String queue;

    @Option(names = "--to", paramLabel = "QUEUE", description = "Destination queue.")
    private @Nullable String to;

    @Option(names = "--exchange", paramLabel = "EXCHANGE", description = "Destination exchange, instead of --to.")
    private @Nullable String exchange;

    @Option(names = "--key", paramLabel = "KEY", description = "Routing key for --exchange (default: empty).")
    private @Nullable String key;

    @Option(names = "--count", paramLabel = "N", description = "Maximum number of messages (default: all).")
    private @Nullable Long count;

    @Mixin
    private OutputFormatOption output;

    @Override
    public Integer call() {
        if ((to == null) == (exchange == null) || key != null && exchange == null) {
            throw usageError("expected either --to QUEUE, or --exchange EXCHANGE and --key KEY");
        }
        requirePositive("--count", count);
        if (queue.equals(to)) {
            throw usageError("source and destination are the same queue: " + to);
        }
        return broker.run(api -> {
            ObjectNode body = JsonYamlCodec.object();
            if (to != null) {
                api.get(api.pathInHost("queues", to)); // fails if the destination does not exist
                body.put("queue", to);
            } else {
                body.put("exchange", exchange).put("routing_key", key == null ? "" : key);
            }
            try (BlockedRequestMonitor monitor =
                    new BlockedRequestMonitor(api.config(), to, "", err(), BlockedRequestMonitor.NOTICE_DELAY)) {
                monitor.begin();
                BatchedMessageMover.Result moved = BatchedMessageMover.run(api, queue, "move", body, count, err());
                monitor.end();
                return moved.finish(spec, output, "moved");
            } catch (RequestFailedException e) {
                throw e.getMessage().contains(" capacity") || e.status() == TIMEOUT
                        ? new RequestFailedException(e.status(), e.getMessage()
                                + "; use --count N to move only as many messages as fit")
                        : e;
            }
        });
    }
}
