package io.sluicemq.cli.admin;

import io.sluicemq.cli.http.BrokerConnectionOptions;
import io.sluicemq.cli.http.HttpApiClient;
import io.sluicemq.cli.text.JsonYamlCodec;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code sluicemq retry}: returns dead-lettered messages to their original queues. */
@Command(
        name = "retry",
        mixinStandardHelpOptions = true,
        sortOptions = false,
        description = "Return dead-lettered messages to their original queues.",
        footer = {
            "",
            "Messages that were never dead-lettered stay in the queue.",
            "",
            "  sluicemq retry orders.dead --count 10"
        })
public final class RetryDeadLettersCommand implements Callable<Integer> {

    @Spec
    private CommandSpec spec;

    @Parameters(paramLabel = "QUEUE", description = "Dead-letter queue.")
    private String queue;

    @Option(names = "--count", paramLabel = "N", description = "Maximum number of messages (default: all).")
    private Long count;

    @Mixin
    private OutputFormatOption output;

    @Mixin
    private BrokerConnectionOptions broker;

    @Override
    public Integer call() {
        if (count != null && count < 1) {
            throw new ParameterException(spec.commandLine(), "--count is " + count + ": expected at least 1");
        }
        return broker.run(api -> BatchedMessageMover.run(
                api, queue, HttpApiClient.path("queues", api.virtualHost(), queue, "retry"), JsonYamlCodec.object(),
                count == null ? Long.MAX_VALUE : count, new ProgressReporter(spec.commandLine().getErr()))
                .finish(spec, output, "retried"));
    }
}
