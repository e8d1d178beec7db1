package io.sluicemq.cli;

import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** A command that only groups subcommands. Running it without one is a usage error that lists them. */
@Command(mixinStandardHelpOptions = true, synopsisSubcommandLabel = "COMMAND")
public abstract class CommandGroup implements Runnable {

    @Spec
    protected CommandSpec spec;

    protected CommandGroup() {}

    @Override
    public final void run() {
        throw new ParameterException(spec.commandLine(),
                "missing command: " + UsageErrorHandler.alternatives(List.copyOf(spec.subcommands().keySet())));
    }
}
