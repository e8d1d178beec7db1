package io.sluicemq.cli.admin;

import io.sluicemq.cli.http.BrokerConnectionOptions;
import io.sluicemq.cli.http.HttpApiClient;
import io.sluicemq.cli.text.JsonYamlCodec;
import io.sluicemq.cli.text.TerminalEscaper;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code sluicemq pause}: suspends delivery from a queue. */
@Command(
        name = "pause",
        mixinStandardHelpOptions = true,
        sortOptions = false,
        description = "Pause delivery from a queue.",
        footer = {
            "",
            "Publishing continues. The pause lasts until 'sluicemq resume' or a broker restart.",
            "",
            "  sluicemq pause orders"
        })
public final class PauseCommand implements Callable<Integer> {

    @Spec
    private CommandSpec spec;

    @Parameters(paramLabel = "QUEUE", description = "Queue name.")
    private String queue;

    @Mixin
    private BrokerConnectionOptions broker;

    @Override
    public Integer call() {
        return broker.run(api -> {
            api.post(HttpApiClient.path("queues", api.virtualHost(), queue, "pause"), JsonYamlCodec.object());
            spec.commandLine().getErr().println(TerminalEscaper.escape("queue " + queue + " paused"));
            return 0;
        });
    }
}
