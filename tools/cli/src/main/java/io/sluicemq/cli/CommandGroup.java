package io.sluicemq.cli;

import java.util.List;
import picocli.CommandLine.Command;

/** A command that only groups subcommands. Running it without one is a usage error that lists them. */
@Command(synopsisSubcommandLabel = "COMMAND")
public abstract class CommandGroup extends CliCommand {

    @Override
    public final Integer call() {
        throw usageError(
                "missing command: " + UsageErrorHandler.alternatives(List.copyOf(spec.subcommands().keySet())));
    }
}
