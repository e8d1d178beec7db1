package io.sluicemq.cli.admin;

import io.sluicemq.cli.CliCommand;
import io.sluicemq.cli.http.BrokerConnectionOptions;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;

/** A command that connects to a broker. */
abstract class BrokerCommand extends CliCommand {

    @Mixin
    BrokerConnectionOptions broker;

    /** Rejects a value outside inclusive bounds. A null value means that the option is absent. */
    final void requireRange(String option, @Nullable Integer value, int min, int max) {
        if (value != null && (value < min || value > max)) {
            throw usageError(option + " is " + value + ": expected " + min + " to " + max);
        }
    }

    /** Rejects a value below 1. A null value means that the option is absent. */
    final void requirePositive(String option, @Nullable Long value) {
        if (value != null && value < 1) {
            throw usageError(option + " is " + value + ": expected at least 1");
        }
    }
}
