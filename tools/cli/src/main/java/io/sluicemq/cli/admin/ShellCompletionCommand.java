package io.sluicemq.cli.admin;

import io.sluicemq.cli.CliCommand;
import java.util.Locale;
import picocli.AutoComplete;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code sluicemq completion}: prints a shell completion script. */
@Command(
        name = "completion",
        description = "Print a completion script for bash or zsh.",
        footer = {
            "",
            "  . <(sluicemq completion bash)                   for this shell",
            "  sluicemq completion bash > /etc/bash_completion.d/sluicemq"
        })
public final class ShellCompletionCommand extends CliCommand {

    /** The same script works in both shells. */
    enum Shell {
        BASH, ZSH;

        @Override
        public String toString() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    @Parameters(paramLabel = "SHELL", description = "${COMPLETION-CANDIDATES}.")
    private Shell shell;

    @Override
    public Integer call() {
        CommandLine all = spec.root().commandLine();
        out().print(AutoComplete.bash(spec.root().name(), all));
        out().flush();
        return 0;
    }
}
