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

/** {@code sluicemq resume}: resumes delivery from a paused queue. */
@Command(
        name = "resume",
        mixinStandardHelpOptions = true,
        sortOptions = false,
        description = "Resume delivery from a paused queue.",
        footer = {"", "Reverses 'sluicemq pause'.", "", "  sluicemq resume orders"})
public final class ResumeCommand implements Callable<Integer> {

    @Spec
    private CommandSpec spec;

    @Parameters(paramLabel = "QUEUE", description = "Queue name.")
    private String queue;

    @Mixin
    private BrokerConnectionOptions broker;

    @Override
    public Integer call() {
        return broker.run(api -> {
            api.post(HttpApiClient.path("queues", api.virtualHost(), queue, "resume"), JsonYamlCodec.object());
            spec.commandLine().getErr().println(TerminalEscaper.escape("queue " + queue + " resumed"));
            return 0;
        });
    }
}
