package io.sluicemq.cli.admin;

import io.sluicemq.cli.http.BrokerConnectionOptions;
import java.io.PrintWriter;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** A command that connects to a broker. */
@Command(mixinStandardHelpOptions = true)
abstract class BrokerCommand implements Callable<Integer> {

    @Spec
    CommandSpec spec;

    @Mixin
    BrokerConnectionOptions broker;

    final PrintWriter err() {
        return spec.commandLine().getErr();
    }

    final ParameterException usageError(String message) {
        return new ParameterException(spec.commandLine(), message);
    }

    /** Rejects a value below 1. A null value means that the option is absent. */
    final void requirePositive(String option, @Nullable Long value) {
        if (value != null && value < 1) {
            throw usageError(option + " is " + value + ": expected at least 1");
        }
    }
}
