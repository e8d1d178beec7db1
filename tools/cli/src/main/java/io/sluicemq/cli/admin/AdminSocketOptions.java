package io.sluicemq.cli.admin;

import io.sluicemq.cli.http.BrokerConnectionOptions;
import io.sluicemq.cli.http.HttpApiClient;
import io.sluicemq.management.AdminSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.ToIntFunction;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;
import picocli.CommandLine.Spec.Target;

/** A picocli mixin for commands that can use the admin socket of a local broker. */
final class AdminSocketOptions {

    @Spec(Target.MIXEE)
    private CommandSpec spec;

    @Option(names = "--data", paramLabel = "DIR", description = "Use the admin socket in this data directory.")
    private @Nullable Path data;

    private Path directory() {
        return data == null ? Path.of("data") : data;
    }

    /** Returns whether {@code --data} was given; it is a usage error to select an HTTP endpoint as well. */
    boolean isSelected(BrokerConnectionOptions http) {
        if (data != null && http.isSpecified()) {
            throw new ParameterException(spec.commandLine(), "--data cannot be combined with --url or --context");
        }
        return data != null;
    }

    /** Runs {@code work} on the admin socket, reports any failure, and returns the exit code. */
    int run(ToIntFunction<HttpApiClient> work) {
        return BrokerConnectionOptions.run(spec, new HttpApiClient(directory()), work);
    }

    /** Uses the admin socket if it is selected, or if {@code ./data} has one and no URL is selected. */
    int runIfAvailable(BrokerConnectionOptions http, ToIntFunction<HttpApiClient> work) {
        boolean local =
                isSelected(http) || (!http.isSpecified() && Files.exists(directory().resolve(AdminSocket.FILE)));
        return local ? run(work) : http.run(work);
    }
}
