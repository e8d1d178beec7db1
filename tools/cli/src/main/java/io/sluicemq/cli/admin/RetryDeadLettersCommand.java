package io.sluicemq.cli.admin;

import io.sluicemq.cli.text.JsonYamlCodec;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code sluicemq retry}: returns dead-lettered messages to their original queues. */
@Command(
        name = "retry",
        description = "Return dead-lettered messages to their original queues.",
        footer = {
            "",
            "Messages that were never dead-lettered stay in the queue.",
            "",
            "  sluicemq retry orders.dead --count 10"
        })
public final class RetryDeadLettersCommand extends BrokerCommand {

    @Parameters(paramLabel = "QUEUE", description = "Dead-letter queue.")
    private String queue;

    @Option(names = "--count", paramLabel = "N", description = "Maximum number of messages (default: all).")
    private @Nullable Long count;

    @Mixin
    private OutputFormatOption output;

    @Override
    public Integer call() {
        requirePositive("--count", count);
        return broker.run(api -> BatchedMessageMover.run(api, queue, "retry", JsonYamlCodec.object(), count, err())
                .finish(spec, output, "retried"));
    }
}
