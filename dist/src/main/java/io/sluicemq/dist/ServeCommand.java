package io.sluicemq.dist;

import io.sluicemq.server.StandaloneServer;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Spec;

/** {@code sluicemq serve}. Exit codes: 0 clean shutdown, 1 failure, 2 invalid option or configuration. */
@Command(
        name = "serve",
        mixinStandardHelpOptions = true,
        description = "Run a broker until Ctrl-C or SIGTERM.",
        footer = {
            "",
            "Prints one line when ready and logs to standard error.",
            "Options override environment variables (SLUICEMQ__LIMITS__HEARTBEAT=30s sets limits.heartbeat),",
            "which override the configuration file. For all keys see docs/reference/configuration.md or",
            "'sluicemq config explain KEY'.",
            "",
            "  sluicemq serve                             127.0.0.1:5672, data in ./data",
            "  sluicemq serve --port 0 --data /tmp/try    any free port",
            "  sluicemq serve --config /etc/sluicemq.yaml",
            "  sluicemq serve --set limits.message-memory=1GiB"
        })
final class ServeCommand implements Callable<Integer> {

    @Spec
    private CommandSpec spec;

    @Mixin
    private ConfigOptionsMixin selection;

    @Override
    public Integer call() {
        return StandaloneServer.run(
                selection.options(),
                spec.commandLine().getOut(),
                spec.commandLine().getErr());
    }
}
