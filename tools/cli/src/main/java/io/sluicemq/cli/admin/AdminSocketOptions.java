package io.sluicemq.cli.admin;

import io.sluicemq.cli.http.BrokerConnectionOptions;
import io.sluicemq.cli.http.RequestFailedException;
import io.sluicemq.cli.text.JsonYamlCodec;
import io.sluicemq.cli.text.TerminalEscaper;
import io.sluicemq.management.AdminRequestFailedException;
import io.sluicemq.management.AdminSocket;
import io.sluicemq.management.AdminSocketClient;
import io.sluicemq.management.AdminSocketUnreachableException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.function.IntSupplier;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;
import picocli.CommandLine.Spec.Target;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** A picocli mixin for commands that can use the admin socket of a local broker. */
final class AdminSocketOptions {

    private static final Duration TIMEOUT = Duration.ofSeconds(40);

    @Spec(Target.MIXEE)
    private CommandSpec spec;

    @Option(names = "--data", paramLabel = "DIR", description = "Use the admin socket in this data directory.")
    private Path data;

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

    boolean socketExists() {
        return Files.exists(directory().resolve(AdminSocket.FILE));
    }

    /** @throws RequestFailedException if the broker is unreachable or rejects the command */
    JsonNode request(String command, Map<String, String> query) {
        ObjectNode request = JsonYamlCodec.object().put("command", command);
        query.forEach(request::put);
        try {
            return AdminSocketClient.request(directory(), request, TIMEOUT);
        } catch (AdminRequestFailedException e) {
            throw new RequestFailedException(400, e.getMessage());
        } catch (AdminSocketUnreachableException e) {
            throw new RequestFailedException(503, e.getMessage());
        }
    }

    /** Runs {@code work}, reports a failed request, and returns the exit code. */
    int run(IntSupplier work) {
        try {
            return work.getAsInt();
        } catch (RequestFailedException e) {
            spec.commandLine().getErr().println(spec.qualifiedName() + ": " + TerminalEscaper.escape(e.getMessage()));
            return BrokerConnectionOptions.EXIT_FAILED;
        } finally {
            spec.commandLine().getOut().flush();
            spec.commandLine().getErr().flush();
        }
    }
}
